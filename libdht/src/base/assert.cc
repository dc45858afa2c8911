#include "base/assert.h"

#include <cstdio>
#include <cstdlib>

#include <poll.h>
#include <unistd.h>

namespace dht::base {
namespace {

/// If stderr is a full pipe that nobody reads, print no message: the process would wait and not stop.
bool may_print() noexcept {
  pollfd log{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  return poll(&log, 1, 0) == 1;
}

}  // namespace

void assertion_failed(const char* condition, const char* file, int line) noexcept {
  if (may_print()) {
    std::fprintf(stderr, "libdht: invariant broken: %s (%s:%d). The process stops so that it cannot answer wrongly.\n",
                 condition, file, line);
  }
  std::abort();
}

void rule_broken(const char* rule) noexcept {
  if (may_print()) std::fprintf(stderr, "libdht: %s. The process stops.\n", rule);
  std::abort();
}

}  // namespace dht::base
