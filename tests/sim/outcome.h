// Outcome: the result of one seed. The process that ran the seed sends it to the main process as a line of text.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <dht/testing/simulation.h>

namespace sim {

enum ExitCode { kClean = 0, kWrongAnswer = 1, kBadUsage = 2, kStall = 3, kCrash = 4 };

struct Outcome {
  std::uint64_t seed = 0;
  ExitCode code = kClean;
  std::string reason{};  ///< one line; empty if clean
  std::uint64_t operations = 0;
  std::uint64_t undecided = 0;
  std::uint64_t virtual_us = 0;
  std::uint64_t fingerprint = 0;
  dht::testing::FaultCounts faults{};
};

ExitCode exit_code_of(dht::testing::Ending ending) noexcept;
Outcome outcome_of(std::uint64_t seed, const dht::testing::SimulationReport& report);

/// Without a line feed.
std::string to_line(const Outcome& outcome);
/// nullopt if the line is no outcome.
std::optional<Outcome> from_line(std::string_view line);

}  // namespace sim
