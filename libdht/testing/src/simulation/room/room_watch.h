// RoomWatch checks "copies fit", "old copies stay" and "whole copies" (dht/testing/simulation.h).
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <set>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "../storage_watch.h"
#include "room_clients.h"

namespace dht::testing::simulation {

class RoomWatch {
 public:
  RoomWatch(World& world, const RoomPlan& plan, const StorageWatch& storage_watch, const RoomClients::Ballast& ballast,
            Findings& findings)
      : world_(world), plan_(plan), storage_watch_(storage_watch), ballast_(ballast), findings_(findings) {}

  void on_new_map(const ClusterMapPtr& map);
  /// Call this at least twice in a lease. Broken connections can make the leader exclude a member.
  void note_exclusions();
  void on_start(std::size_t place);
  // See StoreListeners.
  void on_growth(std::size_t place, const StoredPartitionId& name, std::span<const StorageChange> changes,
                 std::uint64_t bytes);
  void on_drop(std::size_t place, const StoredPartitionId& name, std::string_view state);

 private:
  /// The maps by which the node may have acted: its own, and those that were the newest within the last lease.
  std::vector<ClusterMapPtr> recent_maps(std::size_t place);
  void check_whole(std::size_t place, PartitionId partition, const ClusterMap& map);

  World& world_;
  const RoomPlan& plan_;
  const StorageWatch& storage_watch_;
  const RoomClients::Ballast& ballast_;
  Findings& findings_;
  std::deque<std::pair<Instant, ClusterMapPtr>> maps_;
  std::map<NodeId, Instant> excluded_at_;  ///< the members that a status has named as excluded within a lease
  std::set<std::pair<std::size_t, PartitionId>> dropped_;      ///< by place; each full copy begins with a drop
  std::set<std::pair<std::size_t, PartitionId>> begun_empty_;  ///< the copies that have grown after a drop
};

}  // namespace dht::testing::simulation
