// GroupPolicy: decides whether the requests of one connection that have waited for an earlier one go as a group.
//
// In a cluster they always do, because each would otherwise wait for a round trip. On the only member a write usually
// completes at once, or is ordered at once (base::Flow::is_write_ordered), while a group needs two syncs in a row. So
// there a group is formed only if writes wait often, as for entries that are not in the cache.
//
// Reads that wait for an earlier read go as a group only if that happens often, because most reads complete at once,
// and a group needs two rounds.
//
// It also remembers that a request has waited in vain for an unserved partition, so that the next ones need not wait.
//
// Thread rule: a plain value.
#pragma once

#include <cstdint>
#include <optional>

#include <dht/cluster_map.h>

#include "admin/key_locator.h"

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
    const bool is_due = writes_.note_wait(request, map.nodes.size() == 1 && map.nodes[0].is_durable);
    if (map.nodes.size() != 1) return GroupMode::always;
    return is_due ? GroupMode::once : GroupMode::none;
  }
  /// The same for a read that waits for a read. Returns true if it begins a group of reads.
  bool after_wait_for_read(std::uint64_t request) noexcept { return reads_.note_wait(request, true); }

  /// Call this when requests that may have been for unserved partitions have held up the connection for long.
  void note_timeout(const dht::ClusterMap& map) noexcept { timed_out_revision_ = map.revision; }
  bool has_timeout() const noexcept { return timed_out_revision_.has_value(); }
  /// False for any later map, because it may belong to a failover that ends soon.
  bool has_timed_out(const dht::ClusterMap& map) const noexcept { return timed_out_revision_ == map.revision; }
  /// True if a request for these keys would wait in vain, as an earlier one has.
  bool fails_at_once(KeyGroup keys, bool writes, const ClusterAdmin& admin) const {
    const dht::ClusterMapPtr map = admin.map();
    if (!has_timed_out(*map)) return false;
    if (!admin.is_ready()) return true;  // without a majority, no map can show who is down
    return !(writes ? has_serving_primary(keys, admin, *map) : has_primary(partition_of(keys, admin, *map), *map));
  }

 private:
  class Waits {
   public:
    /// Returns true if a group is due. The wait for a group tells nothing, so no group follows it.
    bool note_wait(std::uint64_t request, bool may_group) noexcept {
      has_grouped_ = may_group && !has_grouped_ && request - last_request_ <= kFewRequests;
      last_request_ = request;
      return has_grouped_;
    }

   private:
    static constexpr std::uint64_t kFewRequests = 32;

    std::uint64_t last_request_ = 0;
    bool has_grouped_ = false;
  };

  Waits writes_;
  Waits reads_;
  std::optional<dht::Revision> timed_out_revision_;
};

}  // namespace dhtd::pipeline
