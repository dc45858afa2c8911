// Observer looks at all running nodes, at random moments and shortly after each control message, and checks what must
// always hold. Some runs are observed less closely (see `looks_rarely_`).
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <map>

#include <dht/function.h>

#include "crash_limits.h"
#include "dice.h"
#include "findings.h"
#include "planned_tasks.h"
#include "properties/grace.h"
#include "properties/map_chain.h"
#include "properties/no_lease_while_down.h"
#include "properties/one_owner.h"
#include "storage_watch.h"
#include "trace.h"
#include "world.h"

namespace dht::testing::simulation {

class Observer {
 public:
  Observer(World& world, const StorageWatch& storage_watch, const Setting& setting, Findings& findings,
           const Trace& trace, std::uint64_t seed);

  void start();
  /// `listener` gets each map of the home cluster that is newer than all before.
  void on_new_map(Function<void(const ClusterMapPtr&)> listener) { on_new_map_ = std::move(listener); }
  /// `listener` gets each member that is not in the home cluster any more.
  void on_cast_out(Function<void(std::size_t)> listener) { on_cast_out_ = std::move(listener); }
  /// `listener` gets each node that has come into the home cluster unasked.
  void on_return(Function<void(std::size_t)> listener) { on_return_ = std::move(listener); }
  /// `listener` gets each node that is in a cluster with others, but not in the home cluster.
  void on_guest(Function<void(std::size_t)> listener) { on_guest_ = std::move(listener); }
  /// For a fault that may fork the chain of maps. At the fork, `listener` gets the revision and the observer stops.
  void on_fork(Function<void(Revision)> listener) { on_fork_ = std::move(listener); }
  /// The observer uses the network's filter, and passes each frame on to this one.
  void set_filter(MemoryNetwork::FrameFilter filter) { filter_ = std::move(filter); }
  void look();
  const CrashLimits& crash_limits() const noexcept { return crash_limits_; }

 private:
  void look_again();
  void look_soon();
  void look_at_maps();
  void look_at(std::size_t place, NodeId node, const ClusterMapPtr& map);
  void look_at_lock(std::size_t place, const NodeStatus& status);
  void note_map(NodeId node, const ClusterMapPtr& map);

  World& world_;
  const StorageWatch& storage_watch_;
  /// False if the storages complete later. An operation may then end an entry by a time from before the grace. Also
  /// false if the observer looks rarely.
  const bool checks_grace_;
  /// After a message the observer of a large cluster checks only the voters' maps.
  const bool is_large_;
  /// `look` is slow with many nodes or partitions, and a liveness run is long. Then `look` runs rarely, and after a
  /// message the observer checks only maps.
  const bool looks_rarely_;
  const Duration interval_;  ///< between two looks, on average
  Findings& findings_;
  const Trace& trace_;
  Dice dice_;
  PlannedTasks planned_;
  MapChain chain_;
  DownNodes down_;
  Owners owners_;
  CrashLimits crash_limits_;
  std::map<std::size_t, ClusterMapPtr> seen_;     ///< by place, the last map
  std::map<std::size_t, unsigned> incarnations_;  ///< by place
  std::map<std::size_t, GraceWatch> graces_;      ///< by place
  ClusterMapPtr newest_{};                        ///< of the home cluster
  bool looks_soon_ = false;
  Function<void(const ClusterMapPtr&)> on_new_map_;
  Function<void(std::size_t)> on_cast_out_;
  Function<void(std::size_t)> on_return_ = [](std::size_t) {};
  Function<void(std::size_t)> on_guest_;
  Function<void(Revision)> on_fork_;
  bool has_forked_ = false;
  MemoryNetwork::FrameFilter filter_;
};

}  // namespace dht::testing::simulation
