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

using dht::testing::RunKind;

/// Adds the cases that the runs of this kind must reach.
void count_trees(const dht::testing::SimulationOptions& options, sim::Report& report) {
  const auto require = [&report](const char* name) { report.coverage[name] = report.tree_cases[name]; };
  const auto is_of = [&options](RunKind kind) {
    const bool is_narrowed = options.faults != dht::testing::FaultSet::all() || options.nodes != 0 ||
                             options.frozen_fault || options.sizes != dht::testing::RunSizes::any;
    return !is_narrowed && (options.kind == kind || options.kind == RunKind::any);
  };
  require("deep_trees");
  require("flattened_trees");
  require("inner_sweeps");
  require("paged_intents");
  if (is_of(RunKind::chaos) || is_of(RunKind::failovers)) {
    require("late_page_reads");
    require("watched_summaries");
  }
  if (is_of(RunKind::chaos)) require("joined_trees");
  if (is_of(RunKind::chaos)) require("marked_trees");
  // A short mix has too few eviction runs.
  if (options.kind == RunKind::room) require("evicted_trees");
}

sim::Report simulate_and_count(const dht::testing::SimulationOptions& options) {
  sim::Report report = dht::testing::simulate(options);
  // These runs have only single writes and gets.
  if (options.kind == RunKind::restarts) return report;
  count_trees(options, report);
  report.coverage["grouped_transactions"] = report.transactions.grouped;
  if (options.kind == RunKind::callers) return report;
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
