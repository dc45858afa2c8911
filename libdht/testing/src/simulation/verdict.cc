#include "verdict.h"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include <dht/testing/linearizability.h>

namespace dht::testing::simulation {
namespace {

/// Half a second of search, or ten seconds in a history with hundreds of writes of unknown outcome. Such a history
/// stays undecided.
constexpr std::size_t kMaxConfigurations = 200'000;

}  // namespace

void judge_answers(OperationRecorder& recorder) {
  recorder.world().cluster().run_for(std::chrono::milliseconds(1));
  if (auto unanswered = recorder.answers().unanswered())
    recorder.findings().add({Ending::stall, "answered once", std::move(*unanswered), {}});
}

void judge_syncs(World& world, Findings& findings) {
  for (std::size_t place = 0; place < world.size(); ++place) {
    if (const std::uint64_t count = world.cluster().disk(place).premature_syncs()) {
      findings.add("durable syncs", fmt::format("{} syncs of {} have completed before their batch was durable", count,
                                                world.name(place)));
    }
  }
}

std::size_t judge_histories(const Ledger& ledger, Findings& findings, Function<bool(std::string_view key)> is_exempt) {
  std::size_t undecided = 0;
  for (const auto& [key, history] : ledger.histories()) {
    if (!findings.empty() && !findings.has_stall_only()) break;
    if (is_exempt && is_exempt(key)) continue;
    Judgement judgement = check_linearizability(history, {.max_configurations = kMaxConfigurations});
    if (judgement.verdict == Verdict::undecided) ++undecided;
    if (judgement.verdict != Verdict::violated) continue;
    findings.add({Ending::wrong_answer, "linearizable", fmt::format("the history of {} is not linearizable", key),
                  std::move(judgement.explanation)});
  }
  return undecided;
}

SimulationReport report_of(OperationRecorder& recorder, std::size_t undecided, const FaultCounts& faults) {
  SimulationReport report = recorder.findings().report();
  report.virtual_time = recorder.world().timeline().now().since_start;
  report.operations = recorder.asked();
  report.undecided = undecided;
  report.faults = faults;
  report.backup_reads = recorder.world().cluster().backup_reads();
  report.fingerprint = recorder.ledger().fingerprint();
  return report;
}

SimulationReport report_of(OperationRecorder& recorder, std::size_t undecided, TransactionClient& transactions,
                           const FaultCounts& faults) {
  transactions.judge();
  SimulationReport report = report_of(recorder, undecided, faults);
  transactions.add_counts(report);
  return report;
}

}  // namespace dht::testing::simulation
