// World: all nodes of a simulation, and the standing of each. A *place* is the number of a node. It stays the same when
// the node's process ends and another one starts. The *home* cluster is the cluster that the first node founded, also
// after a forced recovery. Nodes outside of it stand alone.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <dht/testing/cluster.h>
#include <dht/testing/simulation.h>

#include "clock_limits.h"
#include "key_partitions.h"
#include "lagging_loops.h"
#include "setting.h"

namespace dht::testing::simulation {

enum class Standing : std::uint8_t {
  alone,      ///< in a cluster of its own
  joining,    ///< its join is not answered yet
  member,     ///< of the home cluster
  leaving,    ///< its leave is not answered yet; no client uses it any more
  gone,       ///< no process
  duplicate,  ///< a second process of a member; not counted as a node
};

class World {
 public:
  /// A member has got back a directory that is too recent to be recognized as old.
  struct Rollback {
    NodeId node{};
    Instant at{};
  };

  /// Starts the first members. Throws std::system_error if one cannot join.
  World(const Setting& setting, std::uint64_t seed, ProcessHook hook, const SimulationOptions& options);

  Cluster& cluster() noexcept { return cluster_; }
  LaggingLoops& loops() noexcept { return loops_; }
  const KeyPartitions& partitions() const noexcept { return partitions_; }
  Timeline& timeline() noexcept { return cluster_.timeline(); }
  std::size_t size() const noexcept { return cluster_.size(); }
  std::string name(std::size_t i) const { return "node" + std::to_string(i); }

  /// The earliest moment at which `time`, from now on, may be over for a member.
  Instant earliest_end(Duration time) { return clock_limits_.earliest_end(timeline().now(), time, newest_map()); }

  Standing standing(std::size_t i) const { return places_[i].standing; }
  void set_standing(std::size_t i, Standing standing) { places_[i].standing = standing; }
  /// Counts the processes at this place, so that tasks for one process do not touch the next.
  unsigned incarnation(std::size_t i) const { return places_[i].incarnation; }
  bool has_ended_a_process() const;
  bool is_running(std::size_t i) const { return cluster_.is_running(i) && standing(i) != Standing::duplicate; }
  std::vector<std::size_t> all(Standing standing) const;
  std::vector<std::size_t> running() const;
  /// The members that are active in the newest map. A member that was given up may not know that yet.
  std::vector<std::size_t> active_members();

  std::set<NodeId> running_ids();

  /// By the node's own map. The node must be running.
  ClusterId cluster_of(std::size_t i) { return cluster_.node(i).map()->cluster; }
  bool is_at_home(std::size_t i) { return is_home(*cluster_.node(i).map()); }
  bool is_home(const ClusterMap& map) const noexcept { return map.is_or_was(home_); }
  /// True if the process may refuse operations with Errc::no_cluster.
  bool is_outside(std::size_t i) { return !is_running(i) || !is_at_home(i) || cluster_.node(i).has_left(); }
  /// True if a node that has left answers from its own table.
  bool do_leavers_serve() const noexcept { return do_leavers_serve_; }
  /// The home cluster's first id, under which its entries are stored.
  ClusterId home() const noexcept { return home_; }
  /// The id of the node that runs at the place, or ran there last.
  NodeId id(std::size_t i) { return is_running(i) ? cluster_.node(i).id() : places_[i].id; }
  /// Notes that the node got an old directory back.
  void note_old_directory(std::size_t i) { places_[i].has_forgotten = id(i); }
  void note_rollback(std::size_t i) { last_rollback_ = Rollback{.node = id(i), .at = timeline().now()}; }
  const std::optional<Rollback>& last_rollback() const noexcept { return last_rollback_; }
  /// True until the node recognizes that its directory is old. Then the node gets another id.
  bool has_old_directory(std::size_t i) { return places_[i].has_forgotten == id(i); }
  /// True if the member has its entries: it runs in the home cluster, or its disk is as it has left it.
  bool has_data(NodeId member);
  /// The newest map of the home cluster that a running node has; null if no node has one.
  ClusterMapPtr newest_map();
  /// The place of the leader in the newest map, if the leader runs.
  std::optional<std::size_t> leader();

  /// `listener` gets each node that cannot go on with its storage. The call comes from inside the node.
  void on_unusable(Function<void(std::size_t)> listener) { on_unusable_ = std::move(listener); }

  /// `listener` gets each node whose process is about to end.
  void on_end(Function<void(std::size_t)> listener) { on_end_ = std::move(listener); }

  // Processes that come and go.

  std::size_t add();
  void crash(std::size_t i, MemoryNetwork::Crash kind);
  void stop(std::size_t i);
  void restart(std::size_t i);
  /// Gives the next process another address.
  void move(std::size_t i) { places_[i].moves = true; }

  /// Starts another process with a copy of the directory of member `i`, at a place of its own.
  std::size_t start_duplicate(std::size_t i);
  void end_duplicate(std::size_t place);
  /// True if the process cannot go on with its directory.
  bool is_unusable(std::size_t i) const { return places_[i].is_unusable; }

 private:
  struct Place {
    Standing standing = Standing::alone;
    unsigned incarnation = 0;
    NodeId id{};                            ///< of the last process that has ended
    std::optional<NodeId> has_forgotten{};  ///< the node that has an old directory
    bool is_unusable = false;
    bool moves = false;
  };

  void end(std::size_t i);
  ProcessHook listening(const Setting& setting, ProcessHook hook);
  void join_together(std::size_t members);
  void restart_founder();
  void await_success(const PendingStatus& request, const std::string& otherwise);
  void set_minimum(std::uint32_t minimum);

  Function<void(std::size_t)> on_unusable_ = [](std::size_t) {};
  Function<void(std::size_t)> on_end_ = [](std::size_t) {};
  const ClockLimits clock_limits_;
  const bool is_durable_;
  const bool do_leavers_serve_;
  bool keeps_protocol_;  ///< for the next process
  LaggingLoops loops_;
  KeyPartitions partitions_;
  std::vector<Place> places_;  ///< nodes may fail while `cluster_` is made or destroyed
  Cluster cluster_;
  ClusterId home_;
  std::optional<Rollback> last_rollback_;
  std::uint16_t addresses_ = 0;  ///< how many addresses nodes have moved to
};

/// Whether `map` is newer than `than`, a map of the same cluster. After a forced recovery a map is newer, whatever its
/// revision.
bool is_later(const ClusterMap& map, const ClusterMap& than);

}  // namespace dht::testing::simulation
