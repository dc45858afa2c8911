// Cluster: a whole cluster inside one test, on virtual time. The nodes are real; only clock, network and disks are
// simulated. The same seed always gives the same run.
//
//   dht::testing::Cluster cluster{{.nodes = 3, .seed = 7}};
//   SessionStore store{cluster.table(0)};
//   ...
//   cluster.crash(1);
//   cluster.run_for(3s);
//
// Nodes send and answer only while time runs. Time runs inside `run_for`, `run_until`, the methods that wait, and
// blocking calls on a node's table. Otherwise it stands still.
//
// Thread rule: one thread only. `race` lets several blocking callers meet.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/client.h>
#include <dht/node.h>
#include <dht/testing/manual_scheduler.h>
#include <dht/testing/memory_network.h>
#include <dht/testing/race.h>
#include <dht/testing/simulated_disk.h>
#include <dht/testing/timeline.h>

namespace dht::testing {

struct NewProcess {
  std::size_t node;  ///< the node's number
  ManualScheduler& scheduler;
  NodeOptions& options;
  NodeParts& parts;           ///< scheduler, transport and storage; the node makes each part that is null
  const SimulatedDisk* disk;  ///< the disk of the storage; null without `ClusterOptions::durable`
};

/// Called for each new process before its node starts, to change its options or to wrap its parts. The object that it
/// returns is destroyed after the node and before the parts.
using ProcessHook = Function<std::shared_ptr<void>(const NewProcess&)>;

struct ClusterOptions {
  std::size_t nodes = 3;
  std::uint64_t seed = 1;
  /// The options of every node. Each node gets its own name and address. Few partitions keep tests fast.
  NodeOptions node{.partitions = 64};
  MemoryNetworkOptions network{};
  /// Each storage call takes a random time between these two. Without `storage_delay_max` a call takes up to twice
  /// `storage_delay`, or with `durable` exactly `storage_delay`.
  Duration storage_delay{0};
  Duration storage_delay_max{0};
  /// Each node has a SimulatedDisk, on which a restarted node finds its data again.
  bool durable = false;
  /// How long a sync of the disk takes: a random time between these two.
  Duration sync_delay{0};
  Duration sync_delay_max{0};
  /// Each new process gets a random clock: at most `clock_offset_max` ahead of true time, and at most `clock_drift_max`
  /// millionths too fast or too slow.
  Duration clock_offset_max{0};
  std::int64_t clock_drift_max = 0;
  ProcessHook on_new_process{};
  /// With `durable`: see `DiskTimes::group_commit`.
  bool group_commit = false;
  /// With `durable`: see `DiskTimes::syncs_answers`.
  bool syncs_answers = true;
  /// The partitioner of every node, or null for the default. It must outlive the cluster.
  const Partitioner* partitioner = nullptr;
  /// With `durable`: a storage of your own on each disk.
  DiskStorage disk_storage{};
};

/// A request that a method of Cluster has started. Copies refer to the same request.
class PendingStatus {
 public:
  explicit PendingStatus(std::shared_ptr<const std::optional<Status>> status) noexcept : status_(std::move(status)) {}

  bool is_done() const noexcept { return status_->has_value(); }
  /// Call this only if `is_done()`.
  const Status& status() const { return status_->value(); }

 private:
  std::shared_ptr<const std::optional<Status>> status_;  ///< shared with the handler
};

class Cluster {
 public:
  /// Founds the cluster with node 0 and lets the others join it, one after the other. Throws std::system_error if a
  /// join fails.
  explicit Cluster(ClusterOptions options = {});
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // Nodes are numbered from 0 in the order in which they were added, and keep their number when they end.

  std::size_t size() const noexcept { return members_.size(); }
  bool is_running(std::size_t i) const;
  bool is_paused(std::size_t i) const;
  /// The node's table, valid as long as the cluster. Blocking calls run virtual time. While the node does not run,
  /// calls fail with `stopped`.
  Table& table(std::size_t i);
  /// The node must be running. The reference is valid until its process ends.
  Node& node(std::size_t i);
  /// The node's network address, also while the node does not run.
  const Address& address(std::size_t i) const;
  /// The node's scheduler, for example to change its clocks. Valid until the node's process ends.
  ManualScheduler& scheduler(std::size_t i);

  /// Adds a dht::Client at the network address "clientN:9876", where N counts from 0. If `options.servers` is empty or
  /// the default, the client gets the addresses of all present nodes. The nodes ask for no token. The table is valid as
  /// long as the cluster, and its blocking calls run virtual time.
  Table& add_client(ClientOptions options = {});

  /// Adds a node that is a cluster of one. It gets an address of its own. If `options` has no name, it also gets a
  /// name, and if they have no address to advertise, it advertises its own.
  std::size_t add_node();
  std::size_t add_node(NodeOptions options);

  /// Starts a join of node `i` to the cluster of node `host`, or of the first of `peers` that answers.
  PendingStatus join(std::size_t i, std::size_t host);
  PendingStatus join(std::size_t i, std::string_view peers, JoinGoal goal = JoinGoal::one_peer);
  PendingStatus leave(std::size_t i);
  PendingStatus leave_for_good(std::size_t i);
  PendingStatus step_aside(std::size_t i);
  /// Asks node `i` to forget the member called `name`, which must be down.
  PendingStatus forget(std::size_t i, std::string_view name);
  PendingStatus force_forget(std::size_t i, std::string_view name);
  PendingStatus recover(std::size_t i);
  PendingStatus set_copies(std::size_t i, CopyCounts counts);
  /// Runs virtual time until the join or leave is done. Ends the test's process if that takes a virtual hour.
  Status join_and_wait(std::size_t i, std::size_t host);
  Status leave_and_wait(std::size_t i);

  // A paused process may also be stopped or crashed.

  /// Pauses the node's process as SIGSTOP does. Its clocks go on, and messages to the node wait (see
  /// MemoryNetwork::pause). Calls on its table, joins and leaves begin after `resume`, and cannot be cancelled before.
  /// While a blocking call waits, a task must call `resume`.
  void pause(std::size_t i);
  void resume(std::size_t i);
  /// Ends the node's process normally, but without leaving the cluster. Its peers see its connections end.
  void stop(std::size_t i);
  /// Crashes the node's process. Its disk keeps what was synced, and perhaps more. Operations under way on its table
  /// fail as soon as time runs.
  void crash(std::size_t i, MemoryNetwork::Crash kind = MemoryNetwork::Crash::process);
  /// Starts a new process with the name and address of node `i`, whose process must have ended. With a disk it is the
  /// same node again. Without one it is a new node, which joins again if a member greets it.
  void restart(std::size_t i);
  /// Like `restart`, but at another address.
  void restart_at(std::size_t i, const Address& address);
  /// The disk of node `i`, which outlives the node's processes. Only with `ClusterOptions::durable`.
  SimulatedDisk& disk(std::size_t i);

  /// The sum of `NodeMetrics::backup_reads` over all processes, also those that have ended.
  std::uint64_t backup_reads();

  // See Timeline.

  void run_for(Duration duration) { timeline_.run_for(duration); }
  bool run_until(Function<bool()> predicate, Duration limit = std::chrono::hours{1}) {
    return timeline_.run_until(std::move(predicate), limit);
  }
  /// Runs blocking callers side by side, in an order that the cluster's seed decides: see dht/testing/race.h. A caller
  /// may also use the methods of this class, for example to crash a node while the others are inside their calls.
  void race(const std::vector<std::function<void()>>& callers) { testing::race(timeline_, seeds_(), callers); }

  MemoryNetwork& network() noexcept { return network_; }
  Timeline& timeline() noexcept { return timeline_; }

 private:
  class ClientProcess;
  class Member;
  class Process;

  Member& member(std::size_t i) const;
  void launch(std::size_t i, bool is_restart = true);
  PendingStatus begin(std::size_t i, Function<void(Node&, StatusHandler)> start);
  Status wait_for(const PendingStatus& pending);

  ClusterOptions options_;
  Timeline timeline_;
  MemoryNetwork network_;
  std::mt19937_64 seeds_;
  std::vector<std::unique_ptr<Member>> members_;
  /// Crashed processes. `undertaker_` destroys them later, because a process may crash inside one of its own tasks.
  std::deque<std::unique_ptr<Process>> crashed_;
  ManualScheduler undertaker_;
  std::vector<std::unique_ptr<Table>> clients_;
  std::uint64_t former_backup_reads_ = 0;
};

}  // namespace dht::testing
