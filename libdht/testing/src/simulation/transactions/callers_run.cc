#include "callers_run.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>

#include <fmt/format.h>

#include "../trees/sound_trees.h"
#include "../trees/tiny_pages.h"
#include "../trees/tree_client.h"
#include "callers.h"

namespace dht::testing::simulation {
namespace {

using namespace std::chrono_literals;

class CallersRun {
 public:
  explicit CallersRun(const SimulationOptions& options)
      : dice_(options.seed * 7 + 3),
        cluster_(draw_cluster(options)),
        trace_(options.trace, cluster_.timeline()),
        callers_(cluster_, findings_, trace_, habits_, dice_.roll()),
        planned_(cluster_.timeline()),
        senders_(cluster_, findings_, {.is_member = [](std::size_t) { return true; }}),
        trees_(senders_, findings_, tree_habits_, ~options.seed) {}

  SimulationReport run() {
    cluster_.run_for(kLease * 2);
    trace_.line("unrelated callers: {}{}", kStallNames.at(std::to_underlying(stall_)),
                habits_.has_shared_key ? ", a shared key" : "");
    burst_regularly();
    cluster_.run_for(dice_.between(500ms, 1s));
    if (stall_ != Stall::none) {
      stand_still();
    } else {
      cluster_.run_until([this] { return merged_calls() > 0; }, 10s);  // the first bursts may be too sparse
    }
    is_calling_ = false;
    trees_.stop();
    if (!cluster_.run_until([this] { return callers_.is_idle(); }, Callers::kPatience * 2))
      findings_.add({Ending::stall, "answered once", "a call has no answer", {}});
    cluster_.run_for(kLease * 2);
    if (findings_.empty()) callers_.check_entries(cluster_.table(kReader));
    if (findings_.empty()) judge_times();
    judge_trees();
    return report();
  }

 private:
  enum class Stall : std::uint8_t { none, paused_primary, hanging_disk, paused_sender };

  static constexpr std::array kStallNames{"no fault", "a paused primary", "a hanging disk", "a paused sender"};
  static constexpr std::size_t kNodes = 5;
  static constexpr std::size_t kSenders = 2;
  static constexpr std::size_t kReader = kSenders;
  static constexpr std::size_t kBurstsPerTreeBurst = 8;
  static constexpr std::chrono::milliseconds kLease = 2s;
  static constexpr Duration kStallTime = kLease * 4;
  /// Dozens of commits, and half of the quarter lease for which a transaction may wait for a shared key.
  static constexpr Duration kLongestCall = 250ms;
  /// A commit that begins just before the deadline gets this time.
  static constexpr Duration kLastCommit = 500ms;

  ClusterOptions draw_cluster(const SimulationOptions& options) {
    // With two copies, a member holds less than half of the partitions.
    ClusterOptions drawn{.nodes = kNodes, .seed = dice_.roll(), .node = {.partitions = 32, .replicas = 2}};
    drawn.node.lease = kLease;
    drawn.network.latency_max = dice_.any_scale(100us, 1ms);
    drawn.network.latency_min = drawn.network.latency_max / 4;
    drawn.durable = stall_ == Stall::hanging_disk || dice_.percent(50);
    drawn.sync_delay_max = dice_.any_scale(100us, 1ms);
    drawn.group_commit = dice_.percent(50);
    drawn.on_new_process = [this, sink = options.trace,
                            seed = options.seed](const NewProcess& process) -> std::shared_ptr<void> {
      use_tiny_pages(process, seed);
      storage_watch_.watch(process);
      process.options.log = [place = process.node, trace = Trace(sink, process.scheduler.timeline())](
                                LogLevel, std::string_view line) { trace.line("log of node{}: {}", place, line); };
      return nullptr;
    };
    return drawn;
  }

  void judge_trees() {
    senders_.await_answers(tree_habits_.deadline);
    if (findings_.empty()) trees_.finish();
    check_trees_at_rest(cluster_, storage_watch_, findings_, [this] { return senders_.usable_places(); });
    trees_.judge();
  }

  void burst_regularly() {
    if (!is_calling_) return;
    burst(dice_.below(kSenders));
    if (++bursts_ % kBurstsPerTreeBurst == 1) trees_.burst();
    planned_.after(dice_.any_scale(8ms, 300ms), [this] { burst_regularly(); });
  }

  void burst(std::size_t place) {
    for (std::size_t left = dice_.between(2, 10); left > 0; --left)
      call_soon(place);
  }

  /// Without a fault most callers come back, so that the flights of a node follow each other without a gap.
  void call_soon(std::size_t place) {
    planned_.after(dice_.any_scale(1us, 500us), [this, place] {
      if (!is_calling_ || cluster_.is_paused(place)) return;
      callers_.call(place, [this, place] {
        if (dice_.percent(stall_ == Stall::none ? 90 : 30)) call_soon(place);
      });
    });
  }

  void stand_still() {
    burst(kSenders - 1);
    burst(kSenders - 1);
    cluster_.run_for(dice_.any_scale(100us, 4ms));
    map_at_stall_ = cluster_.node(kReader).map();
    stalled_at_ = cluster_.timeline().now();
    trace_.line("fault: node{} stands still", victim_);
    if (stall_ == Stall::hanging_disk) {
      cluster_.disk(victim_).hang(dice_.percent(50) ? DiskCalls::syncs : DiskCalls::all);
      cluster_.run_for(kStallTime);
      cluster_.disk(victim_).resume();
      return;
    }
    cluster_.pause(victim_);
    cluster_.run_for(kStallTime);
    callers_.abandon(victim_, kStallTime, cluster_.table(kReader));
    cluster_.resume(victim_);
  }

  /// True if the stalled member may delay the call.
  bool meets_stall(const Callers::Call& call) {
    if (!map_at_stall_ || *call.answered < stalled_at_) return false;
    const NodeId victim = cluster_.node(victim_).id();
    return std::ranges::any_of(call.partitions, [&](PartitionId partition) {
      return map_at_stall_->partitions[partition].is_held_by(victim);
    });
  }

  void judge_times() {
    for (const Callers::Call& call : callers_.calls()) {
      const bool is_after_stall = map_at_stall_ && *call.answered >= stalled_at_;
      if (is_after_stall && call.place == victim_) continue;
      const Duration time = *call.answered - call.began;
      const char* property = nullptr;
      if (time > kLongestCall && !meets_stall(call)) property = is_after_stall ? "confined stalls" : "no starvation";
      if (time > call.deadline + kLastCommit + kLongestCall) property = "own deadlines";
      if (property == nullptr) continue;
      return findings_.add(
          {Ending::stall, property, fmt::format("{} takes {} ms", Callers::name_of(call), time / 1ms), {}});
    }
  }

  std::uint64_t merged_calls() {
    std::uint64_t grouped = 0;
    for (std::size_t place = 0; place < kSenders; ++place)
      grouped += cluster_.node(place).metrics().transactions.grouped;
    return grouped;
  }

  SimulationReport report() {
    const std::uint64_t grouped = merged_calls();
    trace_.line("{} calls, of which {} were merged", callers_.calls().size(), grouped);
    if (grouped == 0 && stall_ == Stall::none)
      findings_.add({Ending::stall, "merged callers", "no node has merged any transactions", {}});
    SimulationReport made = findings_.report();
    made.virtual_time = cluster_.timeline().now().since_start;
    made.operations = callers_.calls().size();
    made.transactions.grouped = grouped;
    for (const Callers::Call& call : callers_.calls()) {
      if (!call.error) ++made.transactions.commits;
      made.fingerprint = made.fingerprint * 31 + static_cast<std::uint64_t>(call.began.since_start.count());
    }
    return made;
  }

  Dice dice_;
  const Stall stall_ = static_cast<Stall>(dice_.below(kStallNames.size()));
  const std::size_t victim_ = stall_ == Stall::paused_sender ? kSenders - 1 : dice_.between(kReader + 1, kNodes - 1);
  const Callers::Habits habits_{.has_large_calls = dice_.percent(30),
                                .has_shared_key = stall_ == Stall::none && dice_.percent(40)};
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  Cluster cluster_;
  const Trace trace_;
  Callers callers_;
  PlannedTasks planned_;
  TransactionHabits tree_habits_;
  Senders senders_;
  TreeClient trees_;
  std::size_t bursts_ = 0;
  bool is_calling_ = true;
  ClusterMapPtr map_at_stall_;  ///< null before the stall
  Instant stalled_at_;
};

}  // namespace

SimulationReport simulate_callers(const SimulationOptions& options) { return CallersRun(options).run(); }

}  // namespace dht::testing::simulation
