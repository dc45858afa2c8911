// GroupPolicy: decides whether the writes of one connection that have waited for an earlier write go as a group.
//
// In a cluster they always do, because each would otherwise wait for a round trip. On the only member a write usually
// completes at once, or is ordered at once (base::Flow::is_write_ordered), while a group needs two syncs in a row. So
// there a group is formed only if writes wait often, as for entries that are not in the cache.
//
// It also remembers that a request has waited in vain for an unserved partition, so that the next ones need not wait.
//
// Thread rule: a plain value.
#pragma once

#include <cstdint>
#include <optional>

#include <dht/cluster_map.h>

namespace dhtd::pipeline {

enum class GroupMode : std::uint8_t {
  none,    ///< the writes go singly
  once,    ///< one group; the write after it goes singly, because that write may be ordered at once
  always,  ///< later writes would have to wait, too
};

class GroupPolicy {
 public:
  /// Call this once for each wait. `request` is the number of the first waiting request in its connection.
  GroupMode after_wait(const dht::ClusterMap& map, std::uint64_t request) noexcept {
    const bool waits_often = request - last_request_ <= kFewRequests;
    last_request_ = request;
    if (map.nodes.size() != 1) return GroupMode::always;
    has_grouped_ = waits_often && !has_grouped_ && map.nodes[0].is_durable;
    return has_grouped_ ? GroupMode::once : GroupMode::none;
  }

  /// Call this when requests that may have been for unserved partitions have held up the connection for long.
  void note_timeout(const dht::ClusterMap& map) noexcept { timed_out_revision_ = map.revision; }
  bool has_timeout() const noexcept { return timed_out_revision_.has_value(); }
  /// False for any later map, because it may belong to a failover that ends soon.
  bool has_timed_out(const dht::ClusterMap& map) const noexcept { return timed_out_revision_ == map.revision; }

 private:
  static constexpr std::uint64_t kFewRequests = 32;

  std::uint64_t last_request_ = 0;
  bool has_grouped_ = false;
  std::optional<dht::Revision> timed_out_revision_;
};

}  // namespace dhtd::pipeline
