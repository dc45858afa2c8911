// Settings of jemalloc, which reads `malloc_conf` before `main`. This file is compiled only if jemalloc is the
// allocator.
//
// By default jemalloc returns unused memory to the system only inside malloc and free. So an idle node would keep the
// memory of deleted entries. A background thread returns this memory within seconds.
//
// By default jemalloc does not cut a block out of an unused range that is more than 64 times as large. When many
// connections end together, their buffers merge into such a range, and the next connections would take new memory
// beside it. `lg_extent_max_active_fit` lifts this limit.
//
// jemalloc takes each block of 8 MiB or more from the system, and returns it after use. The first write to each page of
// a new block is a page fault: 16384 faults for a value of 64 MiB. These faults take longer than copying the value, on
// some virtual machines ten times as long, and the event loop waits for them. With huge pages there are only 32 faults.
// Smaller blocks get no huge pages, because these would enlarge an idle node without a measurable gain.

#include "jemalloc.h"

#include <cstddef>
#include <string>

#include <jemalloc/jemalloc.h>
#include <sys/mman.h>

extern "C" const char* malloc_conf;  // jemalloc looks for a variable with this name
const char* malloc_conf = "background_thread:true,lg_extent_max_active_fit:63";

namespace {

/// jemalloc puts blocks of this size or more into its arena for large blocks (option `oversize_threshold`).
constexpr std::size_t kLargeBlock = std::size_t{8} << 20;

extent_hooks_t* usual_hooks = nullptr;

void* allocate_huge_pages(extent_hooks_t*, void* at, std::size_t size, std::size_t alignment, bool* zero, bool* commit,
                          unsigned arena) {
  void* const memory = usual_hooks->alloc(usual_hooks, at, size, alignment, zero, commit, arena);
  // Ignore errors of madvise: if the system has no huge pages, the block has normal pages.
  if (memory != nullptr) static_cast<void>(::madvise(memory, size, MADV_HUGEPAGE));
  return memory;
}

/// Makes large blocks use huge pages. Returns false on failure: large blocks then have normal pages.
bool use_huge_pages() {
  static extent_hooks_t hooks;
  void* block = mallocx(kLargeBlock, 0);  // this call creates the arena for large blocks
  unsigned arena = 0;
  std::size_t size = sizeof arena;
  const bool is_found = block != nullptr && mallctl("arenas.lookup", &arena, &size, &block, sizeof block) == 0;
  if (block != nullptr) dallocx(block, 0);
  if (!is_found) return false;
  const std::string name = "arena." + std::to_string(arena) + ".extent_hooks";
  size = sizeof usual_hooks;
  if (mallctl(name.c_str(), &usual_hooks, &size, nullptr, 0) != 0) return false;
  hooks = *usual_hooks;
  hooks.alloc = allocate_huge_pages;
  extent_hooks_t* ours = &hooks;
  return mallctl(name.c_str(), nullptr, nullptr, &ours, sizeof ours) == 0;
}

[[maybe_unused]] const bool uses_huge_pages = use_huge_pages();

}  // namespace

void dhtd::return_memory_soon() {
  ssize_t decay_ms = 100;
  // For the arenas of later threads, and for that of the main thread. After an error the default stays.
  for (const char* name : {"arenas.dirty_decay_ms", "arena.0.dirty_decay_ms"})
    static_cast<void>(mallctl(name, nullptr, nullptr, &decay_ms, sizeof decay_ms));
}
