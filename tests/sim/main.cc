// sim: runs simulations of whole clusters (dht/testing/simulation.h) from the command line.

#include <cstdio>
#include <exception>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "campaign.h"
#include "options.h"
#include "replay.h"

namespace {

sim::Report simulate_and_count(const dht::testing::SimulationOptions& options) {
  sim::Report report = dht::testing::simulate(options);
  // These runs have only plain puts and gets.
  if (options.kind == dht::testing::RunKind::restarts) return report;
  report.coverage["grouped_transactions"] = report.transactions.grouped;
  if (options.kind == dht::testing::RunKind::callers) return report;
  report.coverage["backup_reads"] = report.backup_reads;
  report.coverage["cross_partition_commits"] = report.transactions.commits;
  report.coverage["wounds"] = report.transactions.wounds;
  return report;
}

}  // namespace

int main(int argc, char** argv) {
  const sim::Parsed parsed = sim::parse(std::vector<std::string_view>(argv + 1, argv + argc));
  if (!parsed.complaint.empty()) {
    fmt::print(stderr, "sim: {}\n\n{}", parsed.complaint, sim::kUsage);
    return sim::kBadUsage;
  }
  try {
    switch (parsed.options.task) {
      case sim::Options::Task::help:
        fmt::print("{}", sim::kUsage);
        return sim::kClean;
      case sim::Options::Task::list_faults:
        for (const auto& description : dht::testing::fault_descriptions())
          fmt::print("{:<16} {}\n", description.name, description.what);
        fmt::print("\nFor --frozen:\n");
        for (const auto& description : dht::testing::frozen_fault_descriptions())
          fmt::print("{:<20} {}\n", description.name, description.what);
        return sim::kClean;
      case sim::Options::Task::replay:
        return sim::replay(parsed.options, dht::testing::simulate);
      case sim::Options::Task::campaign:
        return sim::run_campaign(parsed.options, simulate_and_count);
    }
  } catch (const std::exception& error) {
    fmt::print(stderr, "sim: {}\n", error.what());
  }
  return sim::kCrash;
}
