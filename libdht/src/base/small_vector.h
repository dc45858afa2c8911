// SmallVector: a vector that needs no allocation for its first `kInline` items, and does not initialize their memory.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <new>
#include <type_traits>
#include <utility>

namespace dht::base {

template <typename Item, std::size_t kInline>
class SmallVector {
 public:
  /// Not defaulted, because `SmallVector{}` would then clear the memory of the items.
  SmallVector() noexcept {}  // NOLINT(modernize-use-equals-default)
  SmallVector(SmallVector&& other) noexcept { *this = std::move(other); }
  SmallVector& operator=(SmallVector&& other) noexcept {
    if (this == &other) return *this;
    release();
    size_ = std::exchange(other.size_, 0);
    capacity_ = std::exchange(other.capacity_, kInline);
    items_ = capacity_ == kInline ? inline_items() : std::exchange(other.items_, other.inline_items());
    if (capacity_ == kInline) relocate(other.items_, items_);
    return *this;
  }
  ~SmallVector() { release(); }

  bool empty() const noexcept { return size_ == 0; }
  std::size_t size() const noexcept { return size_; }
  Item* begin() noexcept { return items_; }
  Item* end() noexcept { return items_ + size_; }
  const Item* begin() const noexcept { return items_; }
  const Item* end() const noexcept { return items_ + size_; }
  Item& front() noexcept { return *items_; }
  Item& back() noexcept { return items_[size_ - 1]; }

  /// `item` must not be in this vector.
  void push_back(Item&& item) {
    if (size_ == capacity_) grow();
    ::new (static_cast<void*>(end())) Item(std::move(item));
    ++size_;
  }
  void pop_back() noexcept { std::destroy_at(items_ + --size_); }
  void clear() noexcept {
    if (size_ != 0) std::destroy_n(items_, std::exchange(size_, 0));
  }

 private:
  Item* inline_items() noexcept { return reinterpret_cast<Item*>(&space_); }
  void relocate(Item* from, Item* to) const noexcept {
    static_assert(std::is_nothrow_move_constructible_v<Item>);
    std::uninitialized_move_n(from, size_, to);
    std::destroy_n(from, size_);
  }
  void deallocate() noexcept {
    if (capacity_ != kInline) std::allocator<Item>().deallocate(items_, capacity_);
  }
  void release() noexcept {
    clear();
    deallocate();
  }
  [[gnu::noinline]] void grow() {
    Item* const items = std::allocator<Item>().allocate(2 * capacity_);
    relocate(items_, items);
    deallocate();
    items_ = items;
    capacity_ *= 2;
  }

  Item* items_ = inline_items();
  std::size_t size_ = 0;
  std::size_t capacity_ = kInline;
  alignas(Item) std::array<std::byte, kInline * sizeof(Item)> space_;
};

}  // namespace dht::base
