#include "base/assert.h"

#include <cstdio>
#include <cstdlib>

#include <poll.h>
#include <unistd.h>

namespace dht::base {

void assertion_failed(const char* condition, const char* file, int line) noexcept {
  // If stderr is a full pipe that nobody reads, print no message: the process would wait and not stop.
  pollfd log{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (poll(&log, 1, 0) == 1) {
    std::fprintf(stderr, "libdht: invariant broken: %s (%s:%d). The process stops so that it cannot answer wrongly.\n",
                 condition, file, line);
  }
  std::abort();
}

void rule_broken(const char* rule) noexcept {
  pollfd log{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (poll(&log, 1, 0) == 1) std::fprintf(stderr, "libdht: %s. The process stops.\n", rule);
  std::abort();
}

}  // namespace dht::base
