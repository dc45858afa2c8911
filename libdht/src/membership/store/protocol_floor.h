// ProtocolFloor: keeps the protocol version of a node with an injected membership from falling, also across restarts.
// The version of a static list is part of its digest. The default membership does all this by itself.
//
// Thread rule: the node's constructor, and then the strand.
#pragma once

#include <string>
#include <utility>

#include <dht/cluster_map.h>
#include <dht/transport.h>

#include "membership/store/durable_record.h"

namespace dht::cluster {

inline constexpr StoredPartitionId kProtocolRecord{.partition = 5};

class ProtocolFloor {
 public:
  /// Writes nothing. Throws std::system_error with Errc::corrupt if the stored record is malformed.
  ProtocolFloor(Transport& transport, Storage& storage, Scheduler& strand);

  /// True if this node or an earlier process has raised the floor for `table`.
  bool is_raised_for(ClusterId table) const noexcept { return table == raised_table_; }
  /// True if `map` has gone back below kTransactionsProtocol.
  bool is_above(const ClusterMap& map) const noexcept {
    return is_raised_for(map.table()) && !map.has_cross_partition_transactions();
  }
  /// Call this before the node serves by `map`. If the map or its table is raised, raises the disk format and refuses
  /// older peers. Returns why the node must not serve, or an empty string.
  std::string follow(const ClusterMap& map);
  /// Only for a table without entries.
  void forget();
  /// Calls `then` when the next process would find the floor, perhaps before this function returns.
  void when_durable(Function<void()> then) { record_.when_durable(std::move(then)); }
  void stop() { record_.stop(); }

 private:
  void store(ClusterId raised_table);

  Transport& transport_;
  Storage& storage_;
  ClusterId raised_table_{};
  bool has_raised_format_ = false;
  bool refuses_older_peers_ = false;
  DurableRecord record_;
};

/// The error message for a map of which `ProtocolFloor::is_above` is true.
std::string describe_lowered_protocol(const ClusterMap& map);

}  // namespace dht::cluster
