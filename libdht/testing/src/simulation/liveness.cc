#include "liveness.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "frozen_fault.h"
#include "liveness_plan.h"
#include "liveness_watch.h"
#include "log_watch.h"
#include "observer.h"
#include "probes.h"
#include "properties/copies.h"
#include "properties/rest.h"
#include "verdict.h"

namespace dht::testing::simulation {
namespace {

constexpr int kLooksPerLease = 16;
/// The time for the copies themselves, after the failover and `return_patience`.
constexpr int kCopyLeases = 10;
/// Of so many leases after the copies are restored, at most `kMostLeasesWithMaps` may bring a new map. That leaves room
/// for one return of an excluded member, and its relapse.
constexpr int kQuietLeases = 18;
constexpr int kMostLeasesWithMaps = 6;
/// An excluded member stays out for up to 64 leases.
constexpr int kHealingLeases = 100;

class LivenessRun {
 public:
  LivenessRun(const SimulationOptions& options, Dice& dice, const LivenessPlan& plan)
      : plan_(plan),
        dice_(dice),
        log_watch_(options.trace, findings_),
        world_(plan.setting, dice.roll(), hook(options), options),
        trace_(options.trace, world_.timeline()),
        recorder_(world_, findings_),
        observer_(world_, storage_watch_, plan.setting, findings_, trace_, dice.roll()),
        probes_(recorder_, plan.lease(), plan.fault != FrozenFault::all_disks_slow, trace_, dice.roll()),
        watch_(world_, plan, probes_, findings_),
        transactions_(world_.cluster(), findings_, members_of(recorder_),
                      {.rest = plan.lease() * 5, .deadline = *plan.setting.node.lease * 10}, dice.roll()) {}

  SimulationReport run() {
    observer_.on_new_map([this](const ClusterMapPtr& map) {
      if (is_watching_) watch_.on_new_map(map);
    });
    observer_.start();
    world_.loops().set_longest_lags(plan_.longest_lag(), plan_.longest_lag());
    if (come_to_rest() && endure_fault() && heal()) check_data();
    is_watching_ = false;
    probes_.stop();
    transactions_.stop();
    for (const std::size_t place : world_.running())
      world_.stop(place);
    judge_answers(recorder_);
    const std::size_t undecided = judge_histories(recorder_.ledger(), findings_);
    return report_of(recorder_, undecided, transactions_);
  }

 private:
  ProcessHook hook(const SimulationOptions& options) {
    return [this, of_user = options.on_new_process](const NewProcess& process) {
      log_watch_.watch(process);
      std::shared_ptr<Storage> memory = plan_.in_memory.contains(process.node) ? make_memory_storage() : nullptr;
      if (memory) process.parts.storage = memory.get();
      // The second is destroyed first, and may use the storage.
      using Kept = std::pair<std::shared_ptr<void>, std::shared_ptr<void>>;
      auto kept = std::make_shared<Kept>(memory, of_user ? of_user(process) : nullptr);
      storage_watch_.watch(process);
      return kept;
    };
  }

  Instant now() { return world_.timeline().now(); }

  /// Like all steps below, returns false after a finding.
  bool run_for(Duration duration) {
    for (const Instant end = now() + duration; now() < end && findings_.empty();) {
      world_.cluster().run_for(std::min(plan_.lease() / kLooksPerLease, end - now()));
      if (is_watching_) watch_.look();
    }
    return findings_.empty();
  }

  /// Runs until `obstacle` names none. If `limit` passes first, `property` is violated.
  bool await(const char* property, Duration limit, Function<std::optional<std::string>()> obstacle) {
    const Instant end = now() + limit;
    while (const auto reason = obstacle()) {
      if (now() >= end) watch_.fail(property, *reason);
      if (!run_for(plan_.lease() / 2)) return false;
    }
    return findings_.empty();
  }

  bool endure_fault() {
    is_watching_ = true;
    const ClusterMapPtr map = world_.newest_map();
    watch_.on_new_map(map);
    probes_.start(*map);
    transactions_.start();
    if (!run_for(dice_.between(plan_.lease() * 2, plan_.lease() * 3))) return false;
    if (plan_.has_busy_past && !endure_busy_disks()) return false;

    transactions_.burst();
    if (!run_for(dice_.any_scale(plan_.lease() / 1000, plan_.lease() / 20))) return false;
    const ClusterMapPtr before = world_.newest_map();
    InjectedFault fault = inject_frozen_fault(world_, plan_, dice_);
    trace_.line("fault: {}", fault.text);
    if (plan_.fault != FrozenFault::none) log_watch_.expect_faults();
    watch_.on_fault(std::move(fault), *before);
    // Only a link with traffic is probed.
    if (has_only_idle_links(*before, watch_.sickness())) probes_.add_publisher(place_of(watch_.sickness().hub));
    // A leader that resumes early meets the copies that its absence has started.
    if (plan_.fault == FrozenFault::paused_leader && dice_.percent(40))
      return run_for(dice_.between(plan_.lease(), plan_.lease() * 5));
    // If a link is sick, it is not known yet which end the cluster gives up. So neither may crash early.
    const bool crashes_early = plan_.crash == LaterCrash::sick_member && watch_.sickness().suspects.size() == 1;
    if (crashes_early) {
      if (!run_for(dice_.between(plan_.lease(), plan_.lease() * 8))) return false;
      crash(place_of(*watch_.sickness().suspects.begin()));
    }
    if (!await_copies() || !stay_quiet()) return false;
    const auto victim = crashes_early ? std::nullopt : draw_victim();
    if (!victim) return true;
    crash(*victim);
    return await_copies();
  }

  bool endure_busy_disks() {
    const Duration sync_delay = dice_.between(plan_.lease() / 4, plan_.lease() * 4 / 5);
    trace_.line("fault: for a while a sync of any member takes {} s", in_seconds(Instant{sync_delay}));
    is_watching_ = false;
    for (const std::size_t place : world_.running())
      world_.cluster().disk(place).slow_down(sync_delay);
    if (!run_for(plan_.lease() * 4)) return false;
    heal_frozen_fault(world_, plan_);
    if (!run_for(dice_.between(sync_delay, plan_.lease() * 2))) return false;
    is_watching_ = true;
    return true;
  }

  bool await_copies() {
    const Duration patience = plan_.setting.durable ? plan_.setting.node.return_patience : Duration{0};
    const Duration for_maps = watch_.map_change_delay() * 2 * *plan_.setting.node.partitions;
    return run_for(watch_.outage_limit() + plan_.lease() * 2) &&
           await("copies restored", patience * 11 / 10 + plan_.allowance(kCopyLeases) + for_maps,
                 [this] { return missing_copy(*world_.newest_map(), watch_.sickness()); });
  }

  bool stay_quiet() {
    const Instant begin = now();
    const Revision first = world_.newest_map()->revision;
    int with_maps = 0;
    for (int i = 0; i < kQuietLeases; ++i) {
      const Revision before = world_.newest_map()->revision;
      if (!run_for(plan_.lease())) return false;
      if (world_.newest_map()->revision != before) ++with_maps;
    }
    if (with_maps <= kMostLeasesWithMaps) return true;
    watch_.fail("no flapping",
                fmt::format("the map has changed in {} of the {} leases since {}, from revision {} to {}", with_maps,
                            kQuietLeases, in_seconds(begin), first, world_.newest_map()->revision));
    return false;
  }

  std::size_t place_of(NodeId node) {
    std::size_t place = 0;
    while (world_.id(place) != node)
      ++place;
    return place;
  }

  /// A member whose crash the plan asks for, and which the cluster must survive.
  std::optional<std::size_t> draw_victim() {
    if (plan_.crash == LaterCrash::none) return std::nullopt;
    const Sickness& sickness = watch_.sickness();
    std::vector<std::size_t> places = world_.running();
    std::erase_if(places, [&](std::size_t place) {
      const NodeId id = world_.id(place);
      const bool is_sick = sickness.suspects.contains(id) || sickness.slow_disks.contains(id);
      return is_sick != (plan_.crash == LaterCrash::sick_member) || !survives_crash(*world_.newest_map(), sickness, id);
    });
    return places.empty() ? std::nullopt : std::optional(dice_.pick(places));
  }

  void crash(std::size_t place) {
    const bool is_silent = dice_.percent(50);
    trace_.line("fault: the {} of {} crashes", is_silent ? "machine" : "process", world_.name(place));
    watch_.on_crash(place);
    world_.crash(place, is_silent ? MemoryNetwork::Crash::machine : MemoryNetwork::Crash::process);
  }

  bool heal() {
    is_watching_ = false;
    heal_frozen_fault(world_, plan_);
    trace_.line("everything is healed");
    if (!run_for(plan_.lease() * 2)) return false;
    probes_.stop();
    transactions_.stop();
    return come_to_rest();
  }

  bool come_to_rest() {
    const Duration limit = plan_.allowance(kHealingLeases) + plan_.setting.node.return_patience;
    if (!await("progress", limit, [this] {
          join_restarted_nodes();
          const auto reason = restlessness();
          return reason ? std::optional("the faults are over, but " + *reason) : std::nullopt;
        }))
      return false;
    trace_.line("the cluster is at rest");
    return true;
  }

  /// A node in memory restarts as a cluster of one. Every other member must return by itself.
  void join_restarted_nodes() {
    for (const std::size_t place : world_.all(Standing::alone)) {
      const auto join = joins_.find(place);
      if (join != joins_.end() && !join->second.is_done()) continue;
      if (world_.is_at_home(place)) {
        world_.set_standing(place, Standing::member);
      } else {
        joins_.insert_or_assign(place, world_.cluster().join(place, dice_.pick(world_.all(Standing::member))));
      }
    }
  }

  std::optional<std::string> restlessness() {
    std::vector<NodeStatus> members;
    for (const std::size_t place : world_.running()) {
      if (world_.standing(place) != Standing::member) return world_.name(place) + " has not joined again";
      members.push_back(world_.cluster().node(place).status());
    }
    if (auto reason = unrest(members)) return reason;
    if (auto reason = lack_of_service(members)) return reason;
    // Members in memory need not get their share beside members with disks.
    const bool is_mixed = plan_.setting.durable && !plan_.in_memory.empty();
    if (auto reason = is_mixed ? std::nullopt : unevenness(members)) return reason;
    return recorder_.answers().unanswered();
  }

  void check_data() {
    transactions_.finish();
    probes_.read_all_keys();
    if (!await("answered once", plan_.allowance(kHealingLeases), [this] { return recorder_.answers().unanswered(); }))
      return;
    transactions_.await_end(storage_watch_);
    findings_.add("equal copies", difference_of_copies(world_, storage_watch_));
  }

  const LivenessPlan& plan_;
  Dice& dice_;
  Findings findings_;
  StorageWatch storage_watch_{findings_.trees()};
  LogWatch log_watch_;
  World world_;
  Trace trace_;
  OperationRecorder recorder_;
  Observer observer_;
  Probes probes_;
  LivenessWatch watch_;
  TransactionClient transactions_;
  bool is_watching_ = false;
  std::map<std::size_t, PendingStatus> joins_;  ///< by place, the last one
};

}  // namespace

SimulationReport simulate_liveness(const SimulationOptions& options, bool has_default_sizes) {
  Dice dice(options.seed);
  const LivenessPlan plan = draw_liveness_plan(dice, options, has_default_sizes);
  if (options.trace) options.trace(describe(plan));
  return LivenessRun(options, dice, plan).run();
}

}  // namespace dht::testing::simulation
