// HandOverProgress: tells whether the hand-over of a stopping node still gets anywhere. describe_remains: says what a
// node that ends now takes with it.
//
// Thread rule: use an object from one thread at a time. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>

#include <dht/node.h>
#include <dht/scheduler.h>

namespace dhtd {

class HandOverProgress {
 public:
  /// True if the node has fewer or more roles than at any earlier call, or has sent more of its entries. Also true if
  /// other leaving members advance, because a leader lets them go first, and while other primaries make the copies that
  /// the minimum needs. `copied_bytes` is `NodeMetrics::copied_bytes`.
  bool has_advanced(const dht::NodeStatus& status, std::uint64_t copied_bytes, dht::Instant now);

 private:
  std::uint64_t most_roles_ = 0;
  std::uint64_t fewest_roles_ = std::numeric_limits<std::uint64_t>::max();
  std::size_t fewest_short_partitions_ = std::numeric_limits<std::size_t>::max();
  dht::Instant last_decrease_{};  ///< of one of the two numbers above
  std::uint64_t roles_of_others_ = 0;
  std::uint64_t copied_bytes_ = 0;
  std::uint64_t copied_bytes_limit_ = 0;  ///< copies that fail again and again are no progress
};

/// `comes_back` is true if the entries are on disk, and the node will be started again.
std::string describe_remains(const dht::NodeStatus& status, bool comes_back);

}  // namespace dhtd
