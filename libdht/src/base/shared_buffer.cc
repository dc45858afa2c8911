#include <algorithm>
#include <atomic>
#include <cstddef>
#include <initializer_list>
#include <new>
#include <string_view>
#include <utility>

#include <dht/detail/shared_buffer.h>

namespace dht::detail {

/// The bytes follow this header in the same allocation.
struct SharedBuffer::Block {
  std::atomic<std::size_t> references = 1;
};

SharedBuffer SharedBuffer::copy_and_repoint(std::initializer_list<std::string_view*> views) {
  std::size_t size = 0;
  for (const std::string_view* view : views)
    size += view->size();
  SharedBuffer buffer;
  char* next = nullptr;
  if (size != 0) {
    char* const memory = static_cast<char*>(::operator new(sizeof(Block) + size));
    buffer.block_ = ::new (memory) Block;
    next = memory + sizeof(Block);
  }
  for (std::string_view* view : views) {
    std::ranges::copy(*view, next);
    *view = std::string_view(next, view->size());
    next += view->size();
  }
  return buffer;
}

void SharedBuffer::retain(Block* block) noexcept { block->references.fetch_add(1, std::memory_order_relaxed); }

void SharedBuffer::release(Block* block) noexcept {
  if (block->references.fetch_sub(1, std::memory_order_acq_rel) == 1) ::operator delete(block);
}

void SharedBuffer::assign(Block* block) noexcept {
  if (block != nullptr) retain(block);
  Block* const old = std::exchange(block_, block);
  if (old != nullptr) release(old);
}

}  // namespace dht::detail
