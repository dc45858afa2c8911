// RingQueue: a queue in one block of memory. When the queue becomes empty, it keeps a small block. So a steady stream
// of items needs no allocations and stays in the processor's caches.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <memory>
#include <new>
#include <type_traits>
#include <utility>

#include "base/assert.h"
#include "base/fetch.h"

namespace dht::base {

template <typename Item>
class RingQueue {
  static_assert(std::is_nothrow_move_constructible_v<Item>);

 public:
  RingQueue() noexcept = default;
  RingQueue(RingQueue&& other) noexcept { swap(other); }
  RingQueue& operator=(RingQueue&& other) noexcept {
    RingQueue taken(std::move(other));
    swap(taken);
    return *this;
  }
  RingQueue(const RingQueue&) = delete;
  RingQueue& operator=(const RingQueue&) = delete;
  ~RingQueue() {
    clear();
    release();
  }

  bool empty() const noexcept { return size_ == 0; }
  std::size_t size() const noexcept { return size_; }
  /// It doubles when a full queue gets another item.
  std::size_t capacity() const noexcept { return capacity_; }
  Item& operator[](std::size_t index) noexcept { return *place(index); }
  const Item& operator[](std::size_t index) const noexcept { return *place(index); }
  Item& front() noexcept { return *place(0); }
  const Item& front() const noexcept { return *place(0); }
  Item& back() noexcept { return *place(size_ - 1); }
  const Item& back() const noexcept { return *place(size_ - 1); }

  void push_back(Item item) { emplace_back(std::move(item)); }
  /// The arguments must not refer to items of this queue.
  template <typename... Arguments>
  Item& emplace_back(Arguments&&... arguments) {
    if (size_ == capacity_) move_to(capacity_ == 0 ? kLeastCapacity : 2 * capacity_);
    Item* const item = ::new (static_cast<void*>(place(size_))) Item(std::forward<Arguments>(arguments)...);
    ++size_;
    return *item;
  }
  void pop_front() noexcept {
    DHT_ASSERT(size_ != 0);
    place(0)->~Item();
    begin_ = (begin_ + 1) & (capacity_ - 1);
    --size_;
    if (size_ == 0 && capacity_ > kMostKept) release();
  }
  void pop_back() noexcept {
    DHT_ASSERT(size_ != 0);
    place(--size_)->~Item();
  }
  /// Loads both ends of the queue into the caches.
  [[gnu::always_inline]] void fetch_ahead() const noexcept {
    if (items_ == nullptr) return;
    fetch_object(*place(0));
    fetch_object(*place(size_));
  }
  void clear() noexcept {
    while (size_ != 0)
      pop_back();
  }
  /// Frees most of the block if at most a quarter of it is used. For a long queue that may never become empty.
  void shrink() {
    if (capacity_ > kMostKept && size_ <= capacity_ / 4) move_to(std::bit_ceil(std::max(2 * size_, kMostKept)));
  }

 private:
  static constexpr std::size_t kLeastCapacity = 2;
  /// When a queue becomes empty, it frees its memory if there is room for more items than this.
  static constexpr std::size_t kMostKept = 32;
  using Memory = std::allocator<Item>;

  Item* place(std::size_t index) const noexcept { return items_ + ((begin_ + index) & (capacity_ - 1)); }

  [[gnu::noinline]] void move_to(std::size_t capacity) {
    Item* const items = Memory().allocate(capacity);
    for (std::size_t i = 0; i < size_; ++i) {
      ::new (static_cast<void*>(items + i)) Item(std::move(*place(i)));
      place(i)->~Item();
    }
    release();
    items_ = items;
    capacity_ = capacity;
  }
  /// Frees the memory. All items must be destroyed or moved away before.
  void release() noexcept {
    if (items_ != nullptr) Memory().deallocate(items_, capacity_);
    items_ = nullptr;
    capacity_ = begin_ = 0;
  }
  void swap(RingQueue& other) noexcept {
    std::swap(items_, other.items_);
    std::swap(capacity_, other.capacity_);
    std::swap(begin_, other.begin_);
    std::swap(size_, other.size_);
  }

  Item* items_ = nullptr;
  std::size_t capacity_ = 0;  ///< zero or a power of two
  std::size_t begin_ = 0;     ///< index of the first item
  std::size_t size_ = 0;
};

}  // namespace dht::base
