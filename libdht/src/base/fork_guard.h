// ForkGuard: tells an object that it was made by the parent of this process.
//
// The child of a `fork` has none of the parent's threads, so their mutexes may stay locked for ever. It shares the
// parent's sockets, epoll registrations and files. So an inherited object must touch nothing, also in its destructor.
//
// Thread rule: a plain value, small enough for a std::atomic without a lock.
#pragma once

#include <atomic>
#include <cstdint>
#include <new>
#include <utility>

#include <dht/scheduler.h>

namespace dht::base {

inline constexpr const char* kInheritedText =
    "this process has inherited the table through fork(), and only the parent can use it. Make a new one in the child";

class alignas(std::uint64_t) ForkGuard {
 public:
  ForkGuard() noexcept;
  /// Guards nothing on virtual time.
  explicit ForkGuard(const Scheduler* scheduler) noexcept : ForkGuard() {
    is_active_ = scheduler == nullptr || !scheduler->is_virtual();
  }

  bool is_inherited() const noexcept { return depth_ != process_depth.load(std::memory_order_relaxed) && is_active_; }

 private:
  /// The number of forks that have led to this process. It stands in for `getpid`, which is a system call.
  static inline constinit std::atomic<unsigned> process_depth = 0;

  unsigned depth_ = process_depth.load(std::memory_order_relaxed);
  bool is_active_ = true;
};

/// Takes what `owner` owns, and never destroys it.
template <typename Owner>
void abandon(Owner& owner) noexcept {
  union Keeper {
    Owner kept;
    ~Keeper() {}  // NOLINT(modernize-use-equals-default): that would delete the destructor
  };
  [[maybe_unused]] const Keeper keeper{std::move(owner)};
}

/// A base of the final class `Self`, whose objects the program deletes. `delete` does nothing to an inherited object.
template <typename Self>
class KeptAfterFork {
 public:
  static void* operator new(std::size_t bytes) { return ::operator new (bytes, std::align_val_t{alignof(Self)}); }
  /// Called only if the constructor throws.
  static void operator delete(void* memory) noexcept { ::operator delete (memory, std::align_val_t{alignof(Self)}); }
  /// Always inlined, because otherwise GCC without optimization warns that `object` is not the start of the memory.
  [[gnu::always_inline]] static void operator delete(KeptAfterFork* object, std::destroying_delete_t /*tag*/) noexcept {
    if (object->is_inherited()) return;
    Self* const self = static_cast<Self*>(object);
    self->~Self();
    operator delete(static_cast<void*>(self));
  }

 protected:
  bool is_inherited() const noexcept { return fork_.is_inherited(); }

 private:
  ForkGuard fork_;
};

}  // namespace dht::base
