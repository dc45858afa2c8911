#include "eviction_run.h"

#include <chrono>
#include <deque>
#include <set>
#include <string>

#include <fmt/format.h>

#include "../room/finite_store.h"
#include "../trace.h"
#include "model/tree/head.h"
#include "sound_trees.h"
#include "tree_client.h"

namespace dht::testing::simulation {
namespace {

class EvictionRun {
 public:
  explicit EvictionRun(const SimulationOptions& options)
      : dice_(options.seed * 13 + 1),
        cluster_(draw_cluster(options)),
        trace_(options.trace, cluster_.timeline()),
        senders_(cluster_, findings_, {.is_member = [this](std::size_t place) { return place != joiner_; }}),
        trees_(senders_, findings_, habits_, dice_.roll()) {}

  SimulationReport run() {
    trace_.line("eviction run");
    cluster_.run_for(kLease * 4);
    if (dice_.percent(50)) merge_trees();
    const std::size_t fault_at = dice_.below(kWaves + 1);
    for (std::size_t wave = 0; wave < kWaves && findings_.empty(); ++wave) {
      for (std::size_t bursts = dice_.between(1, 3); bursts > 0; --bursts) {
        trees_.burst();
        cluster_.run_for(kLease / 2);
      }
      dice_.percent(50) ? fill_beside_edits(wave == fault_at) : evict_idle_trees(wave == fault_at);
    }
    cluster_.run_for(kLease * 10);
    trees_.stop();
    senders_.await_answers(habits_.deadline);
    if (findings_.empty()) trees_.finish();
    check_trees_at_rest(cluster_, storage_watch_, findings_, [this] { return senders_.usable_places(); });
    trees_.judge();
    SimulationReport report = findings_.report();
    report.virtual_time = cluster_.timeline().now().since_start;
    trees_.add_counts(report);
    return report;
  }

 private:
  static constexpr std::chrono::milliseconds kLease{300};
  static constexpr std::size_t kWaves = 4;
  static constexpr std::uint64_t kLimitBytes = 600'000;
  static constexpr std::size_t kFillerBytes = 4000;

  ClusterOptions draw_cluster(const SimulationOptions& options) {
    ClusterOptions drawn{.seed = dice_.roll(), .node = {.partitions = 4, .when_full = WhenFull::evict}};
    drawn.node.lease = kLease;
    drawn.node.max_value_bytes = 2 * kFillerBytes;
    drawn.partitioner = options.partitioner;
    drawn.on_new_process = [this, options](const NewProcess& process) {
      process.options.log = [place = process.node, trace = Trace(options.trace, process.scheduler.timeline())](
                                LogLevel, std::string_view line) { trace.line("log of node{}: {}", place, line); };
      auto kept = options.on_new_process ? options.on_new_process(process) : nullptr;
      use_finite_store(process, stores_.emplace_back(FiniteStore{.limit_bytes = kLimitBytes}),
                       {.on_growth = [](const auto&...) {}, .on_drop = [](const auto&...) {}});
      storage_watch_.watch(process);
      return kept;
    };
    return drawn;
  }

  void fill_beside_edits(bool has_fault) {
    for (std::size_t part = 0; part < 4; ++part) {
      trees_.burst();
      fill(kLimitBytes / 2, has_fault && part == 2);
    }
  }

  void evict_idle_trees(bool has_fault) {
    trees_.stop();
    senders_.await_answers(habits_.deadline);
    const std::set<std::string> before = lasting_trees();
    fill(kLimitBytes * 2, false);
    const std::set<std::string> after = lasting_trees();
    for (const std::string& key : before)
      findings_.trees().evicted_trees += after.contains(key) ? 0 : 1;
    fill(kLimitBytes, has_fault);
  }

  /// The keys of the heads without a TTL.
  std::set<std::string> lasting_trees() {
    std::set<std::string> keys;
    for (const std::size_t place : senders_.usable_places()) {
      for (const auto& [name, entries] : storage_watch_.room(place)) {
        for (const auto& [key, entry] : entries) {
          if (base::head_in(entry) && entry.expires_at_ms == 0) keys.insert(key);
        }
      }
    }
    return keys;
  }

  /// A put may fail, because eviction can fall behind.
  void fill(std::size_t bytes, bool has_fault) {
    const std::size_t puts = bytes / kFillerBytes;
    for (std::size_t i = 0; i < puts; ++i) {
      if (has_fault && i == puts / 2) inject_fault();
      if (const std::optional<Sender> node = senders_.draw_node(dice_)) {
        node->table->put(fmt::format("filler{}", ++fillers_), std::string(kFillerBytes, 'f'), {},
                         [](std::error_code, WriteResult) {});
      }
      cluster_.run_for(std::chrono::milliseconds(2));
    }
  }

  void inject_fault() {
    if (dice_.percent(50)) {
      const std::size_t place = dice_.below(cluster_.size());
      trace_.line("fault: node{} crashes", place);
      return cluster_.crash(place);
    }
    join(cluster_.add_node());
  }

  void join(std::size_t place) {
    trace_.line("fault: node{} joins", place);
    joiner_ = place;
    const PendingStatus joined = cluster_.join(place, to_string(cluster_.address(0)), JoinGoal::one_peer_by_force);
    cluster_.run_until([&] { return joined.is_done(); }, std::chrono::minutes(5));
    if (!joined.is_done() || joined.status())
      findings_.add(
          {Ending::stall, "progress", "a join fails: " + (joined.is_done() ? joined.status().message : ""), {}});
    joiner_ = kRemote;
  }

  /// The cluster and a joining node each have a tree under one key. The newer one must win as a whole.
  void merge_trees() {
    const std::size_t place = cluster_.add_node();
    cluster_.run_for(kLease * 4);
    const bool is_joiner_newer = dice_.percent(70);
    std::set<std::string> members;
    for (const std::size_t writer : {is_joiner_newer ? 0 : place, is_joiner_newer ? place : 0}) {
      members.clear();
      for (std::size_t left = dice_.between(10, 60); left > 0; --left) {
        const std::string& member = *members.insert(fmt::format("member{}", dice_.below(100))).first;
        Set(cluster_.table(writer), "contested").add(member);
      }
      cluster_.run_for(kLease);
    }
    join(place);
    if (findings_.empty() && Set(cluster_.table(0), "contested").members() != members)
      findings_.add("exact collections", "after a forced join a set does not have the members of its newer side");
  }

  Dice dice_;
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  std::deque<FiniteStore> stores_;
  std::size_t joiner_ = kRemote;
  std::size_t fillers_ = 0;
  TransactionHabits habits_{.may_lack_room = true, .may_evict = true};
  Cluster cluster_;
  const Trace trace_;
  Senders senders_;
  TreeClient trees_;
};

}  // namespace

SimulationReport simulate_eviction(const SimulationOptions& options) { return EvictionRun(options).run(); }

}  // namespace dht::testing::simulation
