#include "support/storm.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <memory>
#include <string_view>

#include <fmt/format.h>
#include <unistd.h>

#include "support/interrupt.h"
#include "support/storm_counters.h"
#include "support/storm_locks.h"
#include "support/storm_sessions.h"

namespace dht::integration {
namespace {

constexpr std::chrono::milliseconds kImpatient{400};
constexpr std::chrono::milliseconds kPatient{8000};  ///< more than the 5 s that the server gives a request
constexpr std::chrono::milliseconds kLongestCalm{1000};
constexpr std::size_t kShown = 10;
constexpr std::size_t kClientsPerWorkload = 3;

using Clients = std::vector<std::unique_ptr<StormClient>>;
using Workloads = std::array<StormWorkload*, 3>;

Clients start_clients(const StormSettings& settings, const StormClock& clock, HotKeys& keys, const Workloads& workloads,
                      ServingNodes& nodes) {
  Clients clients;
  const auto start = [&](std::size_t count, StormWorkload* workload) {
    for (std::size_t i = 0; i < count; ++i) {
      const StormClientSetup setup{.number = clients.size(),
                                   .seed = settings.seed * 1000 + clients.size(),
                                   .patience = i % 2 == 0 ? kImpatient : kPatient,
                                   .clock = clock,
                                   .workload = workload};
      clients.push_back(std::make_unique<StormClient>(setup, keys, nodes));
    }
  };
  start(settings.clients, nullptr);
  for (StormWorkload* workload : workloads)
    start(kClientsPerWorkload, workload);
  return clients;
}

/// Injects faults until the time is over, or until the cluster does not recover from one.
void rage(StormFaults& faults, const StormSettings& settings, const StormClock& clock, StormReport& report) {
  std::mt19937_64 random(settings.seed);
  const Instant end{settings.duration};
  while (clock.now() < end || faults.has_first_faults_left()) {
    let_pass(std::chrono::milliseconds(random() % static_cast<std::uint64_t>(kLongestCalm.count())));
    std::string trouble = faults.next();
    if (!trouble.empty()) return report.troubles.push_back(std::move(trouble));
  }
}

void collect(StormClient& client, StormJudge& judge, StormReport& report) {
  client.stop();
  judge.take(client);
  std::ranges::copy(client.troubles(), std::back_inserter(report.troubles));
  for (const auto& [kind, outcomes] : client.tally())
    for (const auto& [outcome, count] : outcomes)
      report.tally[kind][outcome] += count;
}

/// On a slow machine the clients may need more time than the faults took.
void await_required_events(const Workloads& workloads) {
  eventually([&] {
    throw_if_interrupted();
    return std::ranges::all_of(workloads, &StormWorkload::has_required_events);
  });
}

void collect(const StormWorkload& workload, StormReport& report) {
  WorkloadFindings findings = workload.findings();
  report.workloads.events.merge(findings.events);
  std::ranges::move(findings.violations, std::back_inserter(report.workloads.violations));
}

void print_some(std::string_view what, const std::vector<std::string>& lines) {
  fmt::print("{}: {}\n", what, lines.size());
  for (std::size_t i = 0; i < std::min(lines.size(), kShown); ++i)
    fmt::print("  {}\n", lines[i]);
}

/// Writes the explanation to a file. Returns its first and last lines and the name of the file.
std::string file_away(const std::string& explanation) {
  const char* folder = std::getenv("DHT_TEST_LOGS");
  const std::string name = fmt::format("violation-{}-{}.txt", getpid(), explanation.substr(0, explanation.find(':')));
  const auto path = std::filesystem::path(folder != nullptr ? folder : ".") / name;
  std::ofstream(path) << explanation;
  const std::size_t begin = explanation.size() - std::min<std::size_t>(explanation.size(), 2000);
  return fmt::format("{} (in full in {})\n...{}",
                     explanation.substr(0, explanation.find('\n', explanation.find('\n') + 1)), path.string(),
                     explanation.substr(begin));
}

}  // namespace

bool StormReport::is_good() const {
  return troubles.empty() && verdict.lost.empty() && verdict.wrong.empty() && verdict.violated.empty() &&
         workloads.violations.empty();
}

StormReport run_storm(const StormSettings& settings) {
  const InterruptGuard guard;
  StormReport report;
  StormNetwork network(settings.nodes);
  report.could_cut = network.can_cut();
  if (!report.could_cut)
    fmt::print("SKIPPED: no right to make network namespaces: over loopback, and no links are cut\n");
  WholeCluster cluster(settings.nodes, settings.replicas, network, settings.has_disks);
  if (!cluster.await_whole()) {
    report.troubles.push_back("the cluster does not become whole at the start:\n" + cluster.describe());
    return report;
  }
  const StormClock clock{SteadyClock::now()};
  fmt::print("{} the storm begins (0 s of the histories): {} nodes {}, {} copies, seed {}\n", time_of_day(),
             settings.nodes, settings.has_disks ? "with disks" : "in memory", settings.replicas, settings.seed);
  HotKeys keys;
  StormCounters counters;
  StormLocks locks;
  StormSessions sessions;
  const Workloads workloads{&counters, &locks, &sessions};
  Clients clients = start_clients(settings, clock, keys, workloads, cluster.serving());
  StormFaults faults(cluster, settings.seed, settings.first_faults);
  rage(faults, settings, clock, report);
  if (report.troubles.empty()) await_required_events(workloads);
  report.seconds = seconds_since(clock.start);
  report.faults = faults.counts();
  report.forgotten = faults.forgotten();
  report.slowest_healing = faults.slowest_healing();
  StormJudge judge(cluster, clock);
  for (const auto& client : clients)
    collect(*client, judge, report);
  if (cluster.await_whole()) {
    judge.read_all();
    for (StormWorkload* workload : workloads)
      workload->finish(cluster, clock);
  } else {
    report.troubles.push_back("at the end the cluster is not whole, and was not read:\n" + cluster.describe());
  }
  for (const StormWorkload* workload : workloads)
    collect(*workload, report);
  report.verdict = judge.judge();
  return report;
}

void print(const StormReport& report) {
  const StormVerdict& verdict = report.verdict;
  fmt::print("{:.1f} s; slowest healing {:.2f} s\noperations:\n", report.seconds, report.slowest_healing);
  for (const auto& [kind, outcomes] : report.tally) {
    fmt::print("  {:<15}", kind);
    for (const auto& [outcome, count] : outcomes)
      fmt::print(" {} {},", outcome, count);
    fmt::print("\n");
  }
  fmt::print("faults{}:\n", report.could_cut ? "" : " (without namespaces no links were cut)");
  for (const auto& [kind, count] : report.faults)
    fmt::print("  {:<20} {}\n", kind, count);
  fmt::print("  former incarnations, forgotten when all was whole: {}\n", report.forgotten);
  fmt::print("keys: {} hot (the longest history has {} operations), {} in the ledger\n", verdict.hot_keys,
             verdict.longest, verdict.ledger_keys);
  fmt::print("judged: {} operations, {} of them of unknown outcome; undecided histories: {}\n", verdict.operations,
             verdict.unknown, verdict.undecided);
  fmt::print("counters, locks and sessions:\n");
  for (const auto& [event, count] : report.workloads.events)
    fmt::print("  {:<40} {}\n", event, count);
  print_some("wrong in counters, locks and sessions", report.workloads.violations);
  print_some("keys lost", verdict.lost);
  print_some("wrong at the end", verdict.wrong);
  print_some("troubles meanwhile", report.troubles);
  fmt::print("histories violated: {}\n", verdict.violated.size());
  for (const std::string& explanation : verdict.violated)
    fmt::print("{}\n", file_away(explanation));
  std::fflush(stdout);
}

}  // namespace dht::integration
