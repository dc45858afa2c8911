// StoredPartitions: what a durable storage holds at the start of a node, and whether that fits an injected membership.
//
// Thread rule: in the node's constructor, before it opens a partition.
#pragma once

#include <map>
#include <optional>
#include <set>

#include <dht/log.h>
#include <dht/membership.h>
#include <dht/storage.h>

#include "membership/store/static_record.h"

namespace dht::node {

struct StoredPartitions {
  std::map<PartitionId, Epoch> terms{};  ///< the last term of each stored partition of the map's cluster
  std::set<PartitionId> with_entries{};  ///< those of `terms` that have entries
  bool may_have_ttls = false;
  ClusterId other_cluster{};  ///< set if another cluster has entries here
  bool has_node_record = false;
};

/// Changes nothing. The result is empty if the storage is not durable.
StoredPartitions read_stored_partitions(Storage& storage, const ClusterMap& map, NodeId self);

/// For a static membership. Throws std::invalid_argument if the stored entries were written with another map.
void check_static_fit(const StoredPartitions& stored, const std::optional<cluster::StaticRecord>& record,
                      const ClusterMap& map, NodeId self, const LogSink& log);

/// For other injected memberships. Throws std::invalid_argument if the node would use a term again, or drop its table.
void check_stored_partitions(Storage& storage, const Membership& membership, NodeId self, const LogSink& log);

}  // namespace dht::node
