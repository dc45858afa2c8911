// MapFollower: gives this node's replicas the roles that the cluster map names.
//
// Thread rule: on the strand.
#pragma once

#include <memory>
#include <set>
#include <string_view>

#include "node/session/replication/copy_sender.h"
#include "node/session/replication/retained_copies.h"
#include "node/session/replication/suspect_copies.h"
#include "node/session/routing/forwarder.h"

namespace dht::node {

class MapFollower {
 public:
  struct Parts {
    Forwarder& forwarder;
    CopySender& copies;
    RetainedCopies& retained;
    const SuspectCopies& suspects;
    Storage& storage;
    PartitionDropper& drops;
    Membership& membership;
    SessionHost& host;
    const LogSink& log;
  };

  MapFollower(PartitionTable& table, const Parts& parts) : table_(table), parts_(parts) {}

  /// Begins each partition that the map gives to this node, in a new term. It has no entries in a new cluster. With a
  /// static membership it keeps the stored ones.
  void begin_empty_table();
  /// Call this after a restart. Uses the stored copies that are usable, and drops the other stored copies.
  void restore();
  void adopt(const ClusterMapPtr& map);
  /// Begins the empty partitions that had to wait until their old data was dropped. Called regularly.
  void retry_beginnings();
  bool has_beginnings() const noexcept { return !to_begin_empty_.empty(); }

 private:
  void restore_partition(const StoredPartitionId& stored);
  /// The fast path for a partition that the new map does not affect. Returns false if `adopt_slot` is still needed.
  bool adopt_unchanged(PartitionId partition, Revision revision, bool nobody_joins);
  /// Applies `map` to one partition. `is_news` is true if the map may have changed for this partition.
  void adopt_slot(PartitionId partition, const ClusterMap& map, bool is_news, bool nobody_joins);
  // These two return a replica that must be closed and dropped, or null.
  std::unique_ptr<Replica> follow_record(PartitionId partition, PartitionSlot& slot, const ClusterMap& map,
                                         ReplicaActions& effects);
  std::unique_ptr<Replica> lead(PartitionId partition, PartitionSlot& slot, const ClusterMap& map,
                                ReplicaActions& effects);
  /// Logs that this node has no copy for its role in the map. Logs nothing without a lease: the map may be old.
  void log_missing_copy(PartitionId partition, std::string_view role) const;

  void log_lost_changes();

  PartitionTable& table_;
  const Parts parts_;
  std::set<PartitionId> to_begin_empty_;
  std::size_t dropped_backups_ahead_ = 0;
};

}  // namespace dht::node
