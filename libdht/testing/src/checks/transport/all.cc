// All transport checks, and the default of TransportSubject.
#include "tester.h"

namespace dht::testing {

bool TransportSubject::run_until(const std::function<bool()>& condition) { return checks::poll_until(condition); }

std::span<const TransportCheck> transport_checks() {
  static const std::vector<TransportCheck> all = [] {
    using namespace checks::transport;
    std::vector<TransportCheck> made;
    for (const std::span<const TransportCheck> part : {frame_checks(), connection_checks(), limit_checks()})
      made.insert(made.end(), part.begin(), part.end());
    return made;
  }();
  return all;
}

}  // namespace dht::testing
