// MemberContext: what every part of a membership may read: the node's options, its newest map, its strand and its log.
//
// Thread rule: the membership's strand; `map` from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/log.h>
#include <dht/metrics.h>
#include <dht/scheduler.h>
#include <dht/storage.h>

#include "base/task.h"
#include "membership/store/member_file.h"
#include "membership/store/membership_store.h"
#include "wire/control.h"

namespace dht::cluster {

using base::Task;

class FencedTransport;

struct MemberOptions {
  NodeId id{};
  std::string name{};
  Address address{};
  std::string zone{};
  std::string metadata{};
  /// True if other nodes can connect to `address`. If false, the node stays a cluster of one.
  bool is_reachable = true;
  wire::RequestedSettings requested{};
  Duration step_timeout{};  ///< the time limit for one step of a join or leave
  std::optional<std::uint32_t> max_moves_per_node{};
  Duration return_patience{};  ///< see LeaderOptions
  LogSink log{};
  /// Stores the membership, so that it survives a restart. If null, nothing is stored. Must outlive the LocalMember.
  Storage* storage = nullptr;
  /// The membership that an earlier process of the node has stored in `storage`, or nullopt.
  std::optional<StoredMembership> past{};
  /// The addresses at which a new node looks for its cluster. If there are none, it founds a cluster of one at once.
  std::vector<NamedAddress> join{};
  std::uint32_t expect = 0;  ///< see NodeOptions::expect
  /// The node's votes on a founding, stored by an earlier process that had no cluster.
  agreement::FoundingVoterState founding{};
  /// The lease of a cluster that this node founds, if `requested` has none.
  std::optional<std::chrono::milliseconds> default_lease{};
  bool keeps_protocol = false;  ///< see NodeOptions::keep_protocol
  bool refuses_after_leave = false;
  bool forwards_after_last_leave = false;
  bool stop_waits_for_members = false;
  bool balances_bytes = true;
  /// The node's strand, if it is not that of the membership.
  Scheduler* data_strand = nullptr;
  std::vector<Scheduler*> watched_loops{};            ///< see LoopWatchdog
  DurationHistogram* loop_delays = nullptr;           ///< see NodeMetrics::loop_delay
  FencedTransport* data_lanes = nullptr;              ///< see Confinement
  bool discovers_seeds = false;                       ///< the names of `join` can be resolved, but not connected to
  const std::atomic<bool>* keeps_table = nullptr;     ///< see detail::OwnTable
  std::shared_ptr<detail::MemberFile> member_file{};  ///< may be null

  /// The highest `least_protocol` of a cluster that this node bootstraps.
  std::uint16_t allowed_protocol() const noexcept { return keeps_protocol ? kTransactionsProtocol : kNewestProtocol; }
};

/// In a cluster of up to this size, each node greets all other nodes and stores their counts of claims. In a larger
/// cluster a node greets a sample of about this size, and only the voters store all claims.
inline constexpr std::size_t kSmallCluster = 16;

class MemberContext {
 public:
  /// Begins with the stored map, or else with a new cluster of one.
  MemberContext(MemberOptions options, Scheduler& scheduler);

  const MemberOptions& options() const noexcept { return options_; }
  NodeId id() const noexcept { return options_.id; }
  /// A random number, never zero, that identifies this process of the node.
  std::uint64_t boot() const noexcept { return boot_; }
  bool is_durable() const noexcept { return options_.storage != nullptr && options_.storage->is_durable(); }
  bool skips_syncs() const noexcept { return is_durable() && !options_.storage->syncs_answers(); }
  ReplacementStatus replacement() const noexcept {
    return options_.storage != nullptr ? options_.storage->replacement() : ReplacementStatus{};
  }
  /// True if an earlier process of the node has stored a membership.
  bool has_past() const noexcept { return options_.past.has_value(); }
  /// True if `map` names this node as the leader, but means an earlier process of the node. This process must first be
  /// elected itself.
  bool names_former_process(const ClusterMap& map) const;

  ClusterMapPtr map() const;
  Duration lease() const;
  /// Returns a call with this node's record filled in.
  wire::Call make_call(wire::CallKind kind) const;
  /// Tells the wall clock only if the node `brings_entries`, whose versions then compete with those of the cluster.
  wire::Call make_join_call(bool brings_entries) const;

  Scheduler& scheduler() const noexcept { return scheduler_; }
  /// A random duration from 0.5 to 1.5 times `about`.
  Duration jittered(Duration about);
  /// Runs `task` after `delay`, unless this object is destroyed or stopped first.
  void later(Duration delay, Function<void()> task);
  /// Ends after `time`, unless this object is stopped first.
  Task<> sleep(Duration time);
  Task<> sleep_about(Duration time) { return sleep(jittered(time)); }
  /// A task that waits when the membership stops never continues.
  base::TaskScope& tasks() noexcept { return tasks_; }
  void log(LogLevel level, std::string_view line) const;

 protected:
  void set_map(ClusterMapPtr map);
  void drop_delayed_tasks() { delayed_.clear(); }

 private:
  const MemberOptions options_;
  Scheduler& scheduler_;
  const std::uint64_t boot_ = scheduler_.random() | 1;
  std::uint64_t last_task_ = 0;
  std::map<std::uint64_t, std::unique_ptr<Scheduler::Timer>> delayed_;
  base::TaskScope tasks_;
  mutable std::mutex map_mutex_;
  ClusterMapPtr map_;
};

}  // namespace dht::cluster
