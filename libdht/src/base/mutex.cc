#include "base/mutex.h"

#ifdef DHT_USES_FUTEX

#include <cerrno>

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace dht::base {
namespace {

/// Keeps `errno`, as std::mutex does. The callers need no result, because they check the state again.
void call_futex(const void* address, int operation, std::uint32_t value) noexcept {
  const int before = errno;
  syscall(SYS_futex, address, operation, value, nullptr);
  errno = before;
}

}  // namespace

void PlainMutex::wait_and_lock() noexcept {
  while (state_.exchange(kContended, std::memory_order_acquire) != kFree)
    call_futex(&state_, FUTEX_WAIT_PRIVATE, kContended);
}

void PlainMutex::wake_one(const void* address) noexcept { call_futex(address, FUTEX_WAKE_PRIVATE, 1); }

}  // namespace dht::base

#endif
