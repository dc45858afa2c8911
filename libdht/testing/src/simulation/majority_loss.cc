#include "majority_loss.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/testing/cluster.h>

#include "dice.h"
#include "findings.h"
#include "properties/declared_loss.h"
#include "properties/one_owner.h"
#include "trace.h"

namespace dht::testing::simulation {
namespace {

class MajorityLossRun {
 public:
  explicit MajorityLossRun(const SimulationOptions& options)
      : dice_((options.seed * 3) + 2),
        count_(dice_.percent(50) ? 3 : dice_.between(4, 5)),
        losses_(options.partitioner),
        cluster_(
            {.nodes = 0,
             .seed = dice_.roll(),
             .network = {.latency_max = dice_.any_scale(std::chrono::milliseconds(1), std::chrono::milliseconds(60))},
             .partitioner = options.partitioner}),
        trace_(options.trace, cluster_.timeline()) {}

  SimulationReport run() {
    start_nodes();
    await_one_cluster();
    if (dice_.percent(25)) move_cut();
    for (std::size_t faults = dice_.between(1, 5); faults > 0 && findings_.empty(); --faults)
      inject_fault();
    isolate({});
    await_one_cluster();
    if (findings_.empty()) forget_ended_members();
    if (findings_.empty()) read_all();
    if (findings_.empty() && dice_.percent(15)) force_second_cluster();
    SimulationReport report = findings_.report();
    report.virtual_time = cluster_.timeline().now().since_start;
    report.operations = losses_.writes().size();
    return report;
  }

 private:
  using Nodes = std::set<std::size_t>;

  static constexpr Duration kLease = std::chrono::seconds(1);
  static constexpr Duration kWriteInterval = std::chrono::milliseconds(300);
  /// A connection that a cut has blocked breaks after two leases. An election and a first lease follow.
  static constexpr Duration kFailoverTime = 10 * kLease;
  /// A serving member looks for other clusters every ten seconds.
  static constexpr Duration kDetectionTime = std::chrono::seconds(15);
  /// A join that has lost its leader ends only after its timeout.
  static constexpr Duration kHealingTime = std::chrono::minutes(3);

  void start_nodes() {
    NodeOptions options{.expect = static_cast<std::uint32_t>(count_), .partitions = 8};
    std::vector<Address> addresses;
    for (std::size_t i = 0; i < count_; ++i) {
      addresses.push_back({fmt::format("node{}", i), 9876});
      options.join += to_string(addresses.back()) + ",";
    }
    cluster_.network().set_name({"table", 9876}, addresses);
    if (dice_.percent(50)) options.join = "table:9876";
    trace_.line("majority loss: {} nodes in memory join {}", count_, options.join);
    for (std::size_t i = 0; i < count_; ++i) {
      options.log = [this, trace = trace_, i](LogLevel, std::string_view line) {
        trace.line("node{}: {}", i, line);
        losses_.on_log_line(line);
        if (line.find("nothing is lost") != std::string_view::npos) denies_loss_.insert(i);
      };
      cluster_.add_node(options);
    }
  }

  // Faults

  void inject_fault() {
    switch (dice_.below(5)) {
      case 0:
        isolate(pick_nodes(dice_.below(count_)));
        break;
      case 1:
        restart(pick_nodes(1));
        break;
      case 2:
        restart(pick_nodes(dice_.between((count_ + 1) / 2, count_)));
        break;
      case 3:
        interrupt_recovery();
        break;
      default:
        strand_survivor();
    }
    pass(dice_.any_scale(kLease / 4, 8 * kLease));
  }

  Nodes pick_nodes(std::size_t count) {
    Nodes nodes;
    while (nodes.size() < count)
      nodes.insert(dice_.below(count_));
    return nodes;
  }

  /// Cuts `side` off from all other nodes, and ends earlier cuts.
  void isolate(const Nodes& side) {
    std::string names;
    cluster_.network().heal();
    for (const std::size_t inside : side) {
      names += fmt::format(" node{}", inside);
      for (std::size_t outside = 0; outside < count_; ++outside) {
        if (!side.contains(outside)) cluster_.network().cut(cluster_.address(inside), cluster_.address(outside));
      }
    }
    trace_.line("cut off from the others:{}", side.empty() ? " nobody" : names);
  }

  void restart(const Nodes& nodes) {
    for (const std::size_t i : nodes) {
      trace_.line("node{} crashes", i);
      if (std::exchange(has_crashed_, true)) {
        findings_.record(Cause::lost_majority);
        findings_.record(Cause::lost_copies);
      }
      cluster_.crash(i, dice_.percent(50) ? MemoryNetwork::Crash::process : MemoryNetwork::Crash::machine);
    }
    for (const std::size_t i : nodes) {
      if (dice_.percent(20)) pass(dice_.between(Duration{0}, 5 * kLease));
      trace_.line("node{} starts again", i);
      owners_.note_restart(i);
      cluster_.restart(i);
    }
  }

  /// Cuts off one node after the other, mostly the leader. The others must serve each time.
  void move_cut() {
    std::size_t isolated = dice_.below(count_);
    for (int cuts = 0; cuts < 3 && findings_.empty(); ++cuts) {
      isolate({isolated});
      pass(3 * kLease);
      const auto majority_serves = [&] { return serving().size() == count_ - 1 && !serves(isolated); };
      await(majority_serves, kFailoverTime, "the connected majority does not serve");
      pass(kLease);
      isolated = dice_.percent(70) ? leader_known_to((isolated + 1) % count_) : dice_.below(count_);
    }
  }

  /// The cluster goes on without one member. Then that member sees only restarted nodes in place of those it knows.
  void strand_survivor() {
    const Nodes absent = pick_nodes(dice_.percent(70) ? (count_ - 1) / 2 : 0);
    isolate(absent);
    pass(3 * kLease);
    const std::size_t survivor = dice_.below(count_);
    Nodes side{survivor};
    isolate(side);
    pass(dice_.between(3 * kLease, 6 * kLease));
    for (std::size_t i = 0; i < count_; ++i) {
      if (i == survivor || absent.contains(i) || dice_.percent(15)) continue;
      if (dice_.percent(85)) side.insert(i);
      restart({i});
      isolate(side);
      pass(dice_.between(kLease, 4 * kLease));
    }
    pass(6 * kLease);
  }

  /// Restarts a majority, and injects the next fault just after a survivor has recovered the cluster.
  void interrupt_recovery() {
    isolate({});
    const Nodes restarted = pick_nodes((count_ / 2) + 1);
    restart(restarted);
    pass(2 * kLease);
    run_until([this] { return !serving().empty(); }, kFailoverTime);
    pass(dice_.any_scale(std::chrono::milliseconds(1), 2 * kLease));
    const Nodes victims = pick_nodes(dice_.between(1, count_ - 1));
    dice_.percent(50) ? restart(victims) : isolate(victims);
  }

  void force_second_cluster() {
    const std::size_t forced = dice_.below(count_);
    isolate({forced});
    pass(4 * kLease);
    trace_.line("an operator recovers the cluster by force, at node{}", forced);
    findings_.record(Cause::forced_recovery);
    findings_.excuse(Excuse::second_cluster);
    cluster_.recover(forced);
    await([this] { return serving().size() == count_; }, kFailoverTime, "not both sides of a forced recovery serve");
    isolate({});
    await([this] { return serving().empty(); }, kDetectionTime, "two clusters of one origin go on serving");
    restart({forced});
    await_one_cluster();
  }

  // Observations

  bool serves(std::size_t i) { return cluster_.is_running(i) && cluster_.node(i).is_ready(); }

  std::vector<std::size_t> serving() {
    std::vector<std::size_t> nodes;
    for (std::size_t i = 0; i < count_; ++i) {
      if (serves(i)) nodes.push_back(i);
    }
    return nodes;
  }

  std::size_t leader_known_to(std::size_t member) {
    const NodeId leader = cluster_.node(member).map()->leader;
    for (std::size_t i = 0; i < count_; ++i) {
      if (cluster_.node(i).id() == leader) return i;
    }
    return member;
  }

  bool two_clusters_serve() {
    ClusterId seen{};
    for (std::size_t i = 0; i < count_; ++i) {
      if (!serves(i)) continue;
      const ClusterId cluster = cluster_.node(i).map()->cluster;
      if (seen && seen != cluster) return true;
      seen = cluster;
    }
    return false;
  }

  std::string describe() {
    std::string text;
    for (std::size_t i = 0; i < count_; ++i) {
      text += fmt::format("{}node{} ", i == 0 ? "" : ", ", i);
      if (!cluster_.is_running(i) || !cluster_.node(i).has_cluster()) {
        text += "none";
      } else {
        text += to_string(cluster_.node(i).map()->cluster) + (serves(i) ? " ready" : "");
      }
    }
    return text;
  }

  /// Runs after every task.
  void check_safety() {
    if (!findings_.has(Cause::forced_recovery) && two_clusters_serve())
      findings_.add("one cluster", "two clusters serve: " + describe());
    findings_.add("one owner", owners_.look_at(cluster_));
    for (const std::size_t i : denies_loss_) {
      if (!cluster_.is_running(i) || cluster_.node(i).map()->former.empty()) continue;
      findings_.add("declared loss", fmt::format("node{} says that nothing is lost after a recovery", i));
    }
    denies_loss_.clear();
  }

  // Time and clients

  /// Runs and writes until `is_done` holds or there is a finding. Returns false if `limit` passes first.
  template <typename Predicate>
  bool run_until(const Predicate& is_done, Duration limit) {
    const Instant end = cluster_.timeline().now() + limit;
    const auto ends = [&] {
      check_safety();
      return !findings_.empty() || is_done();
    };
    while (cluster_.timeline().now() < end) {
      if (cluster_.run_until(ends, std::min(kWriteInterval, end - cluster_.timeline().now()))) return true;
      write();
    }
    return false;
  }

  void pass(Duration time) {
    run_until([] { return false; }, time);
  }

  template <typename Predicate>
  void await(const Predicate& is_done, Duration limit, std::string_view otherwise) {
    if (run_until(is_done, limit)) return;
    findings_.add({Ending::stall, "progress", fmt::format("{}: {}", otherwise, describe()), {}});
  }

  void await_one_cluster() {
    const auto all_serve = [this] { return serving().size() == count_ && !two_clusters_serve(); };
    await(all_serve, kHealingTime, "the nodes do not serve in one cluster");
    // A node may have served by the last lease of a cluster that has lost its majority.
    pass(2 * kLease);
    await(all_serve, kHealingTime, "the nodes do not serve in one cluster");
  }

  void write() {
    const std::size_t i = dice_.below(count_);
    if (!serves(i)) return;
    DeclaredLoss::Write write{.key = fmt::format("key{}", ++key_count_), .map = cluster_.node(i).map()};
    cluster_.node(i).put(write.key, "v", [this, i, write](std::error_code error, WriteResult) mutable {
      if (error) return;
      if (write.map->copies.minimum == 1) findings_.record(Cause::minimum_of_one);
      write.acknowledged_ms = cluster_.scheduler(i).wall_ms();
      losses_.on_acknowledged(std::move(write));
    });
  }

  /// If all copies of a partition have ended while a majority survived, only an operator may accept the loss.
  void forget_ended_members() {
    const auto names_of_down = [this] {
      const ClusterMapPtr map = cluster_.node(0).map();
      std::string names;
      for (const NodeRecord& node : map->nodes) {
        if (node.state == NodeState::down) names += (names.empty() ? "" : ",") + node.name;
      }
      return names;
    };
    for (int attempt = 0; attempt < 3 && !names_of_down().empty(); ++attempt) {
      trace_.line("an operator forgets {}", names_of_down());
      findings_.record(Cause::forced_forget);
      const PendingStatus forget = cluster_.force_forget(0, names_of_down());
      await([&] { return forget.is_done(); }, kHealingTime, "a forget is not answered");
    }
  }

  void read_all() {
    for (std::size_t n = 0; n < losses_.writes().size() && findings_.empty(); ++n) {
      const std::string key = losses_.writes()[n].key;
      std::error_code error;
      const bool is_present = cluster_.table(n % count_).get(key, error).has_value();
      if (error) {
        findings_.add({Ending::stall, "progress", fmt::format("{} is not served: {}", key, error.message()), {}});
      } else if (!is_present && !losses_.covers(n, *cluster_.node(n % count_).map())) {
        findings_.add("declared loss", key + " was acknowledged and is absent, but nobody has declared its loss");
      } else if (!is_present) {
        const bool is_recovered = !cluster_.node(n % count_).map()->former.empty();
        findings_.excuse(is_recovered || !findings_.has(Cause::forced_forget) ? Excuse::loss_after_recovery
                                                                              : Excuse::loss_after_forget);
      }
    }
  }

  Dice dice_;
  std::size_t count_;
  // Handlers in `cluster_` use the next three.
  Findings findings_;
  DeclaredLoss losses_;
  Nodes denies_loss_;  ///< the nodes that have just logged that nothing is lost
  Cluster cluster_;
  Trace trace_;
  Owners owners_;
  std::size_t key_count_ = 0;
  bool has_crashed_ = false;
};

}  // namespace

SimulationReport simulate_majority_loss(const SimulationOptions& options) { return MajorityLossRun(options).run(); }

}  // namespace dht::testing::simulation
