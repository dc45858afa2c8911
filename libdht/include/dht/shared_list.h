// SharedList: a list whose copies share their elements. The cluster map keeps its records in such lists.
//
// The elements are stored in small blocks. A copy of the list copies only pointers to the blocks. A shared block is
// copied before it is changed (copy-on-write). A comparison skips the blocks that both lists share.
//
// Thread rule: several threads may read and copy a list. While one thread changes a copy, the original must stay alive,
// because the test for a shared block does not synchronize with other threads.
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

namespace dht {

template <typename T>
class SharedList {
 public:
  class Iterator {
   public:
    using iterator_category = std::random_access_iterator_tag;
    using value_type = T;
    using difference_type = std::ptrdiff_t;
    using pointer = const T*;
    using reference = const T&;

    Iterator() = default;
    Iterator(const SharedList* list, difference_type index) noexcept : index_(index), list_(list) {}

    reference operator*() const noexcept { return (*list_)[static_cast<std::size_t>(index_)]; }
    pointer operator->() const noexcept { return &**this; }
    reference operator[](difference_type n) const noexcept { return *(*this + n); }
    Iterator operator+(difference_type n) const noexcept { return {list_, index_ + n}; }
    Iterator operator-(difference_type n) const noexcept { return {list_, index_ - n}; }
    friend Iterator operator+(difference_type n, Iterator at) noexcept { return at + n; }
    difference_type operator-(Iterator other) const noexcept { return index_ - other.index_; }
    Iterator& operator+=(difference_type n) noexcept { return *this = *this + n; }
    Iterator& operator-=(difference_type n) noexcept { return *this = *this - n; }
    Iterator& operator++() noexcept { return *this += 1; }
    Iterator& operator--() noexcept { return *this -= 1; }
    Iterator operator++(int) noexcept { return std::exchange(*this, *this + 1); }
    Iterator operator--(int) noexcept { return std::exchange(*this, *this - 1); }
    auto operator<=>(const Iterator&) const = default;

   private:
    difference_type index_ = 0;
    const SharedList* list_ = nullptr;
  };

  SharedList() = default;
  SharedList(std::initializer_list<T> elements) : SharedList(std::vector<T>(elements)) {}
  SharedList(std::vector<T> elements) {
    for (T& element : elements)
      push_back(std::move(element));
  }

  std::size_t size() const noexcept { return empty() ? 0 : (blocks_.size() - 1) * kBlockSize + blocks_.back()->size(); }
  bool empty() const noexcept { return blocks_.empty(); }
  Iterator begin() const noexcept { return {this, 0}; }
  Iterator end() const noexcept { return {this, static_cast<std::ptrdiff_t>(size())}; }
  /// After a change of the list, the reference may be invalid or may show the old value.
  const T& operator[](std::size_t index) const noexcept { return (*blocks_[index / kBlockSize])[index % kBlockSize]; }
  /// Throws std::out_of_range if there is no such element.
  const T& at(std::size_t index) const { return blocks_.at(index / kBlockSize)->at(index % kBlockSize); }
  const T& front() const noexcept { return blocks_.front()->front(); }
  const T& back() const noexcept { return blocks_.back()->back(); }

  /// Returns a writable element. Do not use the reference after the list was copied, or its size has changed.
  T& edit(std::size_t index) { return own(blocks_[index / kBlockSize])[index % kBlockSize]; }

  void push_back(T element) {
    if (size() % kBlockSize == 0) blocks_.emplace_back(std::make_shared<Block>())->reserve(kBlockSize);
    own(blocks_.back()).push_back(std::move(element));
  }

  /// Shifts all later elements, so their blocks are no longer shared.
  void insert(std::size_t index, T element) {
    for (; index < size(); ++index)
      std::swap(element, edit(index));
    push_back(std::move(element));
  }

  /// Shifts all later elements, so their blocks are no longer shared.
  void erase(std::size_t index) {
    for (; index + 1 < size(); ++index)
      edit(index) = std::move(edit(index + 1));
    own(blocks_.back()).pop_back();
    if (blocks_.back()->empty()) blocks_.pop_back();
  }

  /// Returns the indices at which this list and `other` differ, in ascending order. The lists must have the same size.
  std::vector<std::size_t> differing_indices(const SharedList& other) const {
    std::vector<std::size_t> indices;
    for (std::size_t block = 0; block < blocks_.size(); ++block) {
      if (blocks_[block] == other.blocks_[block]) continue;
      for (std::size_t i = 0; i < blocks_[block]->size(); ++i) {
        if ((*blocks_[block])[i] != (*other.blocks_[block])[i]) indices.push_back(block * kBlockSize + i);
      }
    }
    return indices;
  }

  bool operator==(const SharedList& other) const {
    return std::ranges::equal(blocks_, other.blocks_, [](const auto& a, const auto& b) { return a == b || *a == *b; });
  }

 private:
  static constexpr std::size_t kBlockSize = 16;
  using Block = std::vector<T>;

  static Block& own(std::shared_ptr<Block>& block) {
    if (block.use_count() > 1) block = std::make_shared<Block>(*block);
    return *block;
  }

  std::vector<std::shared_ptr<Block>> blocks_;  ///< all but the last are full, and none is empty
};

}  // namespace dht
