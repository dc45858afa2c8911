// server_sim: runs simulations of servers and their clients (server_run.h) from the command line.

#include <cstdio>
#include <string_view>
#include <vector>

#include "../campaign.h"
#include "../replay.h"
#include "fleet.h"
#include "server_run.h"

namespace {

constexpr std::string_view kServerUsage =
    "Simulates servers with HTTP and Redis clients on virtual time, from a seed, and judges the replies.\n"
    "\n"
    "  server_sim [--runs K] [--first N] [--jobs J]   a campaign: seeds N to N + K - 1 (1 to 1000), in J processes "
    "(1)\n"
    "  server_sim --seed N                            replays one, with a trace\n"
    "  server_sim --list-faults                       the faults by name\n"
    "\n"
    "--until-failure, --nodes, --only and --without are as in sim.\n"
    "Exit codes: 0 clean, 1 a wrong answer, 2 bad usage, 3 a stall or a case that no seed has reached, 4 a crash.\n";

}  // namespace

int main(int argc, char** argv) {
  auto [options, complaint] = sim::parse(std::vector<std::string_view>(argv + 1, argv + argc));
  if (options.kind != dht::testing::RunKind::any || options.sizes != dht::testing::RunSizes::any ||
      options.frozen_fault)
    complaint = "only sim has --kind, --sizes and --frozen";
  if (!complaint.empty()) {
    fmt::print(stderr, "server_sim: {}\n\n{}", complaint, kServerUsage);
    return sim::kBadUsage;
  }
  switch (options.task) {
    case sim::Options::Task::help:
      fmt::print("{}", kServerUsage);
      break;
    case sim::Options::Task::list_faults:
      for (const auto& [fault, name, what] : dht::testing::fault_descriptions()) {
        if (sim::server::fleet_faults().contains(fault)) fmt::print("{:<16} {}\n", name, what);
      }
      break;
    case sim::Options::Task::replay:
      return sim::replay(options, sim::server::simulate);
    case sim::Options::Task::campaign:
      return sim::run_campaign(options, sim::server::simulate);
  }
  return sim::kClean;
}
