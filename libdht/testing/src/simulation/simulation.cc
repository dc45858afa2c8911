#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/testing/linearizability.h>
#include <dht/testing/simulation.h>

#include "fault_schedule.h"
#include "forced_recovery.h"
#include "founding.h"
#include "healing.h"
#include "observer.h"

namespace dht::testing {
namespace simulation {
namespace {

/// Half a second of search, or ten seconds in a history with hundreds of writes of unknown outcome. Such a history
/// stays undecided.
constexpr std::size_t kMaxConfigurations = 200'000;

/// Combines the user's hook with the StorageWatch. The watch is destroyed first, since it may use the user's storage.
ProcessHook hook_of(const SimulationOptions& options, StorageWatch& storage_watch) {
  return [hook = options.on_new_process, &storage_watch](const NewProcess& process) {
    using Kept = std::pair<std::shared_ptr<void>, std::shared_ptr<void>>;
    auto of_user = hook ? hook(process) : nullptr;
    return std::make_shared<Kept>(std::move(of_user), storage_watch.watch(process));
  };
}

/// Log lines that complain of a malformed message or an impossible role are findings: correct nodes never cause them.
Setting listening(Setting setting, Findings& findings) {
  setting.node.log = [&findings](LogLevel, std::string_view line) {
    for (const std::string_view complaint : {"it sent a malformed", "dropped a malformed", "but it has no copy"}) {
      if (line.find(complaint) == std::string_view::npos) continue;
      findings.add({Ending::wrong_answer, "sound messages", std::string(line), {}});
    }
  };
  return setting;
}

class Run {
 public:
  Run(const SimulationOptions& options, Dice& dice, const Setting& setting)
      : setting_(setting),
        world_(listening(setting, findings_), dice.roll(), hook_of(options, storage_watch_)),
        trace_(options.trace, world_.timeline()),
        recorder_(world_, findings_),
        losses_(recorder_, storage_watch_, setting.durable),
        workload_(recorder_, losses_, setting, dice.roll()),
        lifecycle_(recorder_, workload_, storage_watch_, trace_, setting, dice.roll()),
        operator_(recorder_, lifecycle_, losses_, trace_, *setting.node.lease, dice.roll()),
        observer_(world_, storage_watch_, setting, findings_, trace_, dice.roll()),
        faults_(world_, findings_, lifecycle_, operator_, observer_.crash_limits(), setting, trace_, dice.roll()),
        recovery_(world_, findings_, lifecycle_, operator_, trace_, dice.roll()),
        healing_(recorder_, workload_, lifecycle_, operator_, storage_watch_, setting, trace_, dice.roll()) {}

  SimulationReport run() {
    observer_.on_new_map([this](const ClusterMapPtr& map) {
      operator_.learn(*map);
      losses_.follow(map, workload_.home_keys(), workload_.arriving_keys());
      faults_.on_new_map();
    });
    observer_.on_cast_out([this](std::size_t place) { lifecycle_.cast_out(place); });
    observer_.on_guest([this](std::size_t place) { lifecycle_.end_host(place); });
    observer_.start();
    workload_.start();
    faults_.start();
    world_.cluster().run_until([this] { return !findings_.empty(); }, setting_.duration);
    faults_.heal();
    if (setting_.faults.contains(Fault::forced_recovery) && recovery_.run()) ++faults_.counts()[Fault::forced_recovery];
    const bool is_healed = findings_.empty() && healing_.run();
    if (is_healed && setting_.faults.contains(Fault::lost_zone) && healing_.lose_zone())
      ++faults_.counts()[Fault::lost_zone];
    observer_.look();
    end_processes();
    judge_histories();
    workload_.judge();  // last: a history explains more
    return report();
  }

 private:
  /// Ends all processes, which must answer every operation that is under way.
  void end_processes() {
    for (const std::size_t place : world_.running())
      lifecycle_.stop(place);
    world_.cluster().run_for(std::chrono::milliseconds(1));
    if (auto unanswered = recorder_.answers().unanswered())
      findings_.add({Ending::stall, "answered once", std::move(*unanswered), {}});
  }

  void judge_histories() {
    for (const auto& [key, history] : recorder_.ledger().histories()) {
      if (!findings_.empty() && !findings_.has_stall_only()) return;
      Judgement judgement = check_linearizability(
          history, {.max_configurations = kMaxConfigurations, .one_clock = !Workload::is_luggage(key)});
      if (judgement.verdict == Verdict::undecided) ++undecided_;
      if (judgement.verdict != Verdict::violated) continue;
      findings_.add({Ending::wrong_answer, "linearizable", fmt::format("the history of {} is not linearizable", key),
                     std::move(judgement.explanation)});
    }
  }

  SimulationReport report() {
    SimulationReport report;
    if (const auto& finding = findings_.first()) {
      report.ending = finding->ending;
      report.property = finding->property;
      report.reason = finding->reason;
      report.detail = finding->detail;
    }
    report.virtual_time = world_.timeline().now().since_start;
    report.operations = recorder_.asked();
    report.undecided = undecided_;
    report.faults = faults_.counts();
    report.fingerprint = recorder_.ledger().fingerprint();
    return report;
  }

  const Setting setting_;
  Findings findings_;
  StorageWatch storage_watch_;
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
  std::size_t undecided_ = 0;
};

}  // namespace
}  // namespace simulation

SimulationReport simulate(const SimulationOptions& options) {
  if (const SimulationReport founding = simulation::simulate_founding(options); founding.ending != Ending::clean)
    return founding;
  simulation::Dice dice(options.seed);
  const simulation::Setting setting = simulation::draw_setting(dice, options.faults, options.nodes);
  if (options.trace) options.trace(describe(setting));
  try {
    return simulation::Run(options, dice, setting).run();
  } catch (const std::system_error& error) {
    SimulationReport report;
    report.ending = Ending::stall;
    report.property = "progress";
    report.reason = error.what();
    return report;
  }
}

}  // namespace dht::testing
