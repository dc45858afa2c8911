// Outcome: the result of one seed. The process that ran the seed sends it to the main process as a line of text.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <dht/testing/simulation.h>

namespace sim {

enum ExitCode { kClean = 0, kWrongAnswer = 1, kBadUsage = 2, kStall = 3, kCrash = 4 };

/// How often each case has occurred that a campaign must reach. A name is one word.
using Coverage = std::map<std::string, std::uint64_t>;

struct Report : dht::testing::SimulationReport {
  Report(SimulationReport report) : SimulationReport(std::move(report)) {}

  Coverage coverage;
};
using Simulator = std::function<Report(const dht::testing::SimulationOptions&)>;

struct Outcome {
  std::uint64_t seed = 0;
  ExitCode code = kClean;
  std::string reason{};  ///< one line; empty if clean
  std::uint64_t operations = 0;
  std::uint64_t undecided = 0;
  std::uint64_t virtual_us = 0;
  std::uint64_t fingerprint = 0;
  dht::testing::FaultCounts faults{};
  Coverage coverage{};
  std::set<std::string> excuses{};
};

ExitCode exit_code_of(dht::testing::Ending ending) noexcept;
Outcome outcome_of(std::uint64_t seed, const Report& report);

/// Without a line feed.
std::string to_line(const Outcome& outcome);
/// nullopt if the line is no outcome.
std::optional<Outcome> from_line(std::string_view line);

}  // namespace sim
