#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/testing/simulation.h>

#include "damage_run.h"
#include "disk_run.h"
#include "failover_run.h"
#include "fault_schedule.h"
#include "forced_recovery.h"
#include "founding.h"
#include "healing.h"
#include "leaver_run.h"
#include "liveness.h"
#include "log_watch.h"
#include "long_outage.h"
#include "mixed_versions.h"
#include "observer.h"
#include "protocol_raise.h"
#include "read_run.h"
#include "request_run.h"
#include "restart_run.h"
#include "rollout_run.h"
#include "room/room_run.h"
#include "tcp_backoff.h"
#include "transactions/callers_run.h"
#include "trees/eviction_run.h"
#include "trees/tiny_pages.h"
#include "twins/twin_run.h"
#include "verdict.h"

namespace dht::testing {
namespace simulation {
namespace {

constexpr unsigned kLivenessPercent = 20;
/// Of the seeds that would give a small chaos run.
constexpr unsigned kRoomPercent = 10;
constexpr unsigned kDamagePercent = 5;
constexpr unsigned kTwinsPercent = 6;
constexpr unsigned kLeaversPercent = 5;
constexpr unsigned kRequestsPercent = 3;
constexpr unsigned kDisksPercent = 6;
constexpr unsigned kFailoversPercent = 5;
constexpr unsigned kRolloutsPercent = 4;
constexpr unsigned kSkewsPercent = 3;
constexpr unsigned kReadsPercent = 5;
constexpr unsigned kDefaultSizesPercent = 1;
/// Of the runs with disks. In the others each partition loses its changes by itself, as dht/storage.h allows.
constexpr unsigned kGroupCommitPercent = 50;
constexpr unsigned kUpgradedPercent = 15;
/// Of the runs in memory. Such a cluster often stops early, so most runs keep the majority.
constexpr unsigned kLostMajorityPercent = 20;

/// Combines the user's hook with the watches.
ProcessHook hook_of(const SimulationOptions& options, StorageWatch& storage_watch, LogWatch& log_watch) {
  return [hook = options.on_new_process, &storage_watch, &log_watch, seed = options.seed](const NewProcess& process) {
    Dice dice(seed * 3);  // the same for all processes
    if (dice.percent(25)) process.options.write_record_bytes = dice.below(4000);
    auto versions = dice.percent(25) ? MixedVersions::install(process, 30) : nullptr;
    log_watch.watch(process);
    auto of_user = hook ? hook(process) : nullptr;
    storage_watch.watch(process);
    return std::make_shared<std::pair<std::shared_ptr<void>, std::shared_ptr<void>>>(versions, of_user);
  };
}

class Run {
 public:
  Run(const SimulationOptions& options, Dice& dice, const Setting& setting)
      : setting_(setting),
        log_watch_(options.trace, findings_),
        world_(setting, dice.roll(), hook_of(options, storage_watch_, log_watch_), options),
        trace_(options.trace, world_.timeline()),
        recorder_(world_, findings_),
        losses_(recorder_, storage_watch_, setting),
        workload_(recorder_, losses_, setting, dice.roll()),
        lifecycle_(recorder_, workload_, storage_watch_, trace_, setting, dice.roll()),
        operator_(recorder_, lifecycle_, losses_, trace_, *setting.node.lease, dice.roll()),
        observer_(world_, storage_watch_, setting, findings_, trace_, dice.roll()),
        faults_(world_, findings_, lifecycle_, operator_, observer_.crash_limits(), setting, trace_, dice.roll()),
        recovery_(world_, findings_, lifecycle_, operator_, trace_, dice.roll()),
        healing_(recorder_, workload_, lifecycle_, operator_, storage_watch_, setting, trace_, dice.roll()),
        outage_(world_, findings_, lifecycle_, trace_, dice.roll()),
        raise_(recorder_, trace_, dice.roll()) {}
  /// After an exception nodes still run. Their end calls handlers, which use the members behind `world_`.
  ~Run() {
    for (const std::size_t place : world_.running())
      world_.stop(place);
  }
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;

  SimulationReport run() {
    if (world_.do_leavers_serve()) findings_.record(Cause::leavers_serve);
    if (setting_.faults.contains(Fault::unsynced)) findings_.record(Cause::no_syncs);
    observer_.on_new_map([this](const ClusterMapPtr& map) {
      operator_.learn(*map);
      losses_.follow(map, workload_.home_keys(), workload_.arriving_keys());
      faults_.on_new_map();
    });
    losses_.on_loss([this](const Losses::Loss& loss) { workload_.excuse(loss); });
    observer_.on_cast_out([this](std::size_t place) { lifecycle_.cast_out(place); });
    observer_.on_return([this](std::size_t place) { lifecycle_.welcome_back(place); });
    observer_.on_guest([this](std::size_t place) { lifecycle_.end_host(place); });
    observer_.set_filter([this](const Address& from, const Address& to, Lane lane, Frame frame) {
      lifecycle_.see(from, lane, frame);
      faults_.see(from, to, lane, frame);
      return true;
    });
    faults_.on_trap([this] { workload_.transactions().burst(); });
    observer_.start();
    if (setting_.is_upgraded) raise_.start(setting_.duration);
    workload_.start();
    if (!setting_.faults.empty()) log_watch_.expect_faults();
    const Duration lease = *setting_.node.lease;
    if (!setting_.faults.empty()) world_.loops().set_longest_lags(lease / 4, lease / 16);
    world_.loops().lag_after_pauses_of(lease);
    faults_.start();
    world_.cluster().run_until([this] { return !findings_.empty(); }, setting_.duration);
    world_.loops().set_longest_lags(lease / 1000, lease / 1000);
    faults_.heal();
    raise_.stop();
    if (setting_.faults.contains(Fault::forced_recovery) && recovery_.run()) ++faults_.counts()[Fault::forced_recovery];
    const bool is_healed = findings_.empty() && healing_.run();
    if (is_healed && setting_.faults.contains(Fault::lost_zone) && healing_.lose_zone())
      ++faults_.counts()[Fault::lost_zone];
    else if (is_healed && findings_.empty())
      outage_.run(setting_);
    observer_.look();
    for (const std::size_t place : world_.running())
      lifecycle_.stop(place);
    judge_answers(recorder_);
    if (setting_.group_commit) judge_syncs(world_, findings_);
    const std::size_t undecided = judge_histories(recorder_.ledger(), findings_);
    workload_.trace_transactions(trace_);
    workload_.judge();  // last: a history explains more
    SimulationReport report = report_of(recorder_, undecided, faults_.counts());
    workload_.add_counts(report);
    return report;
  }

 private:
  const Setting setting_;
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  LogWatch log_watch_;
  World world_;
  Trace trace_;
  OperationRecorder recorder_;
  Losses losses_;
  Workload workload_;
  Lifecycle lifecycle_;
  Operator operator_;
  Observer observer_;
  FaultSchedule faults_;
  ForcedRecovery recovery_;
  Healing healing_;
  LongOutage outage_;
  ProtocolRaise raise_;
};

SimulationReport simulate_chaos(const SimulationOptions& options, bool has_default_sizes) {
  SimulationReport founding = simulate_founding(options);
  if (founding.ending != Ending::clean) return founding;
  Dice dice(options.seed);
  Setting setting = draw_setting(dice, options.faults, options.nodes, has_default_sizes);
  setting.group_commit = setting.durable && Dice(options.seed ^ (std::uint64_t{1} << 63U)).percent(kGroupCommitPercent);
  setting.may_lose_majority =
      !setting.durable && Dice(options.seed ^ (std::uint64_t{1} << 62U)).percent(kLostMajorityPercent);
  setting.has_two_loops = LaggingLoops::dice_of(options.seed).percent(LaggingLoops::kPercent);
  setting.has_tcp_backoff = draws_tcp_backoff(options.seed);
  setting.is_upgraded = dice.percent(kUpgradedPercent);
  if (options.trace) options.trace(describe(setting));
  SimulationReport report = Run(options, dice, setting).run();
  report.excuses.merge(founding.excuses);
  return report;
}

/// The user's hook comes last, so that it may choose another size.
SimulationOptions with_tiny_pages(SimulationOptions options) {
  options.on_new_process = [hook = std::move(options.on_new_process), seed = options.seed](const NewProcess& process) {
    use_tiny_pages(process, seed);
    return hook ? hook(process) : nullptr;
  };
  return options;
}

/// An eviction run is short, so it follows some room runs.
SimulationReport simulate_room_and_eviction(const SimulationOptions& options) {
  constexpr std::uint64_t kSeedsPerEvictionRun = 3;
  SimulationReport room = simulate_room(options);
  if (room.ending != Ending::clean || options.seed % kSeedsPerEvictionRun != 1) return room;
  SimulationReport eviction = simulate_eviction(options);
  room.tree_cases["evicted_trees"] += eviction.tree_cases["evicted_trees"];
  return eviction.ending == Ending::clean ? room : eviction;
}

SimulationReport simulate_any_kind(const SimulationOptions& asked) {
  const SimulationOptions options = with_tiny_pages(asked);
  // Dice of their own, so that a seed gives the same run if the options ask for the kind that it would draw.
  Dice dice(~options.seed);
  const bool may_draw = options.faults == FaultSet::all() && options.nodes == 0;
  const bool draws_liveness = dice.percent(kLivenessPercent) && may_draw && options.kind == RunKind::any;
  const bool draws_defaults = dice.percent(kDefaultSizesPercent) && may_draw && options.sizes == RunSizes::any;
  const bool has_default_sizes = draws_defaults || options.sizes == RunSizes::defaults;
  const bool is_liveness = draws_liveness || options.kind == RunKind::liveness || options.frozen_fault;
  if (is_liveness) return simulate_liveness(options, has_default_sizes);
  // These runs cannot use every storage that a user's hook may bring.
  const bool may_draw_small = may_draw && options.kind == RunKind::any && !has_default_sizes && !asked.on_new_process;
  const auto is_of = [&](RunKind kind, unsigned percent) {
    return (dice.percent(percent) && may_draw_small) || options.kind == kind;
  };
  if (is_of(RunKind::room, kRoomPercent)) return simulate_room_and_eviction(options);
  if (is_of(RunKind::damage, kDamagePercent)) return simulate_damage(options);
  if (is_of(RunKind::twins, kTwinsPercent)) return simulate_twins(options);
  if (is_of(RunKind::leavers, kLeaversPercent)) return simulate_leavers(options);
  if (is_of(RunKind::requests, kRequestsPercent)) return simulate_requests(options);
  if (is_of(RunKind::disks, kDisksPercent)) return simulate_disks(options);
  if (is_of(RunKind::failovers, kFailoversPercent)) return simulate_failovers(options);
  if (is_of(RunKind::rollouts, kRolloutsPercent)) return simulate_rollouts(options);
  if (is_of(RunKind::skews, kSkewsPercent)) return simulate_skews(options);
  if (is_of(RunKind::reads, kReadsPercent)) return simulate_reads(options);
  return simulate_chaos(options, has_default_sizes);
}

bool is_plain_mix(const SimulationOptions& options) {
  return options.kind == RunKind::any && options.faults == FaultSet::all() && options.nodes == 0;
}

/// A restart run is short, so it precedes the run that the seed draws instead of replacing it.
SimulationReport simulate_with_restarts(const SimulationOptions& options) {
  constexpr std::uint64_t kSeedsPerRestartRun = 3;
  if (options.kind == RunKind::restarts) return simulate_restarts(options);
  if (!is_plain_mix(options) || options.seed % kSeedsPerRestartRun != 0) return simulate_any_kind(options);
  SimulationReport restarts = simulate_restarts(options);
  if (restarts.ending != Ending::clean) return restarts;
  SimulationReport report = simulate_any_kind(options);
  report.excuses.merge(restarts.excuses);
  return report;
}

/// A caller run is short, too, so it follows the run that the seed draws.
SimulationReport simulate_seed(const SimulationOptions& options) {
  constexpr std::uint64_t kSeedsPerCallerRun = 16;
  if (options.kind == RunKind::callers) return simulate_callers(options);
  SimulationReport report = simulate_with_restarts(options);
  if (report.ending != Ending::clean || !is_plain_mix(options) || options.seed % kSeedsPerCallerRun != 0) return report;
  SimulationReport callers = simulate_callers(options);
  return callers.ending == Ending::clean ? report : callers;
}

}  // namespace
}  // namespace simulation

SimulationReport simulate(const SimulationOptions& options) {
  std::string violation;
  SimulationOptions watched = options;
  watched.disk_storage.on_violation = [&](const std::string& description) {
    if (violation.empty()) violation = description;
    if (options.trace) options.trace("storage contract: " + description);
    if (options.disk_storage.on_violation) options.disk_storage.on_violation(description);
  };
  SimulationReport report;
  try {
    report = simulation::simulate_seed(watched);
  } catch (const std::system_error& error) {
    report = {.ending = Ending::stall, .property = "progress", .reason = error.what()};
  }
  if (violation.empty()) return report;
  report.ending = Ending::wrong_answer;
  report.property = "storage contract";
  report.reason = violation;
  report.detail.clear();
  return report;
}

}  // namespace dht::testing
