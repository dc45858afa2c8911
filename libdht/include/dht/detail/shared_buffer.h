// SharedBuffer: owns the bytes that the views of a step, a condition or a SharedString refer to. Not for direct use.
//
// The bytes never move or change, and all copies of a buffer share them. So a struct with a buffer and views of it can
// be copied member by member. An empty buffer is one null pointer, and costs no allocation and no reference count.
//
// Thread rule: a plain value. Its copies may be used on different threads.
#pragma once

#include <initializer_list>
#include <string_view>

namespace dht::detail {

class SharedBuffer {
 public:
  constexpr SharedBuffer() noexcept = default;
  /// Copies the bytes of all `views` into one new buffer, and points the views at the copies.
  [[nodiscard]] static SharedBuffer copy_and_repoint(std::initializer_list<std::string_view*> views);

  // A move is a copy, because a struct that was moved from still has its views.

  constexpr SharedBuffer(const SharedBuffer& other) noexcept : block_(other.block_) {
    if (block_ != nullptr) [[unlikely]]
      retain(block_);
  }
  constexpr SharedBuffer& operator=(const SharedBuffer& other) noexcept {  // NOLINT(bugprone-unhandled-self-assignment)
    if (block_ != other.block_) [[unlikely]]
      assign(other.block_);
    return *this;
  }
  constexpr ~SharedBuffer() {
    if (block_ != nullptr) [[unlikely]]
      release(block_);
  }

 private:
  struct Block;

  static void retain(Block* block) noexcept;
  static void release(Block* block) noexcept;
  void assign(Block* block) noexcept;

  Block* block_ = nullptr;
};

}  // namespace dht::detail
