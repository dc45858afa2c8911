// Lifecycle starts and ends nodes, and lets them join and leave. It also handles their clients and the entries that
// they bring.
//
// Thread rule: that of the timeline; only `see` is called from inside a node's handlers.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "join_entries.h"
#include "planned_tasks.h"
#include "trace.h"
#include "workload.h"

namespace dht::testing::simulation {

class Lifecycle {
 public:
  Lifecycle(OperationRecorder& recorder, Workload& workload, const StorageWatch& storage_watch, const Trace& trace,
            const Setting& setting, std::uint64_t seed);

  /// Starts a new node, which stands alone.
  std::size_t add();
  /// Lets a node that stands alone join the member `host`, as soon as its earlier operations are answered.
  void join(std::size_t place, std::size_t host);
  /// A member has lost the home cluster: an operator tells it where another member is.
  void guide(std::size_t place, std::size_t host);
  /// Notes the joins that have found their host in the home cluster. They must not end in another cluster.
  void see(const Address& from, Lane lane, Frame frame);
  /// Lets a member leave when its operations are answered. `for_good`: its process then ends.
  void leave(std::size_t place, bool for_good);
  void crash(std::size_t place, MemoryNetwork::Crash kind);
  /// Ends the process of a member, if it runs, and empties its disk.
  void lose_disk(std::size_t place);
  /// Ends the process normally, but without leaving the cluster.
  void stop(std::size_t place);
  /// Starts a new process at `place`. If nodes have disks, it goes on as the same node.
  void restart(std::size_t place);
  /// Lets a member that has a disk step aside and end, and starts it again after `downtime`.
  void restart_in_order(std::size_t place, Duration downtime);
  /// Cancels the restarts, joins and leaves that are planned for later.
  void cancel_plans();
  /// Whether a node is still stepping aside, or has yet to start again after that.
  bool awaits_orderly_end() const;
  /// A member was given up, and stands alone from now on.
  void cast_out(std::size_t place);
  /// A restarted node has joined the home cluster by itself.
  void welcome_back(std::size_t place);
  /// Ends a node outside of the home cluster that another node has joined, because the join first reached it there.
  /// Both would be in the way of later joins.
  void end_host(std::size_t place);
  /// True if the home cluster was without a member that knew its time.
  bool has_lost_time() const noexcept { return has_lost_time_; }
  /// Whether the last member has left for good: the home cluster has ended, and nobody can join it.
  bool has_home_ended() const noexcept { return has_home_ended_; }

 private:
  struct Host {
    std::size_t place = 0;
    NodeId id{};
    bool was_found_at_home = false;
  };

  /// Runs `task` when the present process is not paused and has no operation under way. Drops `task` if the process
  /// ends first.
  void when_idle(std::size_t place, Function<void()> task);
  void when_idle(std::size_t place, unsigned incarnation, Function<void()> task);
  void pack(std::size_t place, std::size_t host);
  void ask_to_join(std::size_t place, std::size_t host);
  void on_joined(std::size_t place, const Status& status);
  bool has_followed_leaver(std::size_t place);
  /// Ends a process that cannot go on with its directory, as a supervisor would. Starts it again if that helps.
  void end_unusable(std::size_t place);
  /// Begins a new stay (see Workload): the node stands alone, in another cluster than before.
  void begin_anew(std::size_t place);
  void begin_stay(std::size_t place);
  void settle(std::size_t place);
  /// True if the process began without entries at the address of a former one, so that members may greet it.
  bool may_return(std::size_t place) const;
  void pack_up(std::size_t place);
  void note_lost_time(std::size_t place);
  void ask_to_leave(std::size_t place, bool for_good);
  void on_left(std::size_t place, bool for_good, const Status& status);
  void end_home(std::size_t last);
  /// Makes a handler for a join, a leave or the like. It calls `then` in a task of its own, unless the process has
  /// ended.
  StatusHandler handler(std::size_t place, const std::string& what, Function<void(const Status&)> then);

  OperationRecorder& recorder_;
  World& world_;
  Workload& workload_;
  const Trace& trace_;
  const std::chrono::milliseconds deadline_;
  const bool is_durable_;
  const bool skips_syncs_;
  const Duration lease_;
  const bool steps_wall_clocks_;
  JoinEntries join_entries_;
  std::map<std::size_t, Host> hosts_;            ///< by place of the joining node, from its request on
  std::map<std::size_t, unsigned> going_aside_;  ///< by place: the incarnation that steps aside
  std::map<std::size_t, unsigned> returning_;    ///< by place: see `may_return`
  std::set<std::size_t> conflicting_;            ///< the places whose next join is forced
  /// By place: the incarnation that was guided, and to which host.
  std::map<std::size_t, std::pair<unsigned, std::size_t>> guided_;
  /// The place and incarnation of each such request in flight. It lets a node join that learns of its removal.
  std::multiset<std::pair<std::size_t, unsigned>> open_guides_;
  std::size_t restarts_due_ = 0;  ///< of nodes that have stepped aside
  bool has_home_ended_ = false;
  bool has_lost_time_ = false;
  PlannedTasks planned_;
};

}  // namespace dht::testing::simulation
