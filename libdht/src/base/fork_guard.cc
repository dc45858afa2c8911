#include "base/fork_guard.h"

#include <pthread.h>

namespace dht::base {

ForkGuard::ForkGuard() noexcept {
  [[maybe_unused]] static const int kRegistered = ::pthread_atfork(nullptr, nullptr, [] { ++process_depth; });
}

}  // namespace dht::base
