// The command line of `sim`.
//
// Thread rule: plain values.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/testing/simulation.h>

namespace sim {

/// The values of `--kind`, in alphabetical order.
inline constexpr std::array<std::pair<std::string_view, dht::testing::RunKind>, 14> kKinds{{
    {"callers", dht::testing::RunKind::callers},
    {"chaos", dht::testing::RunKind::chaos},
    {"damage", dht::testing::RunKind::damage},
    {"disks", dht::testing::RunKind::disks},
    {"failovers", dht::testing::RunKind::failovers},
    {"leavers", dht::testing::RunKind::leavers},
    {"liveness", dht::testing::RunKind::liveness},
    {"reads", dht::testing::RunKind::reads},
    {"requests", dht::testing::RunKind::requests},
    {"restarts", dht::testing::RunKind::restarts},
    {"rollouts", dht::testing::RunKind::rollouts},
    {"room", dht::testing::RunKind::room},
    {"skews", dht::testing::RunKind::skews},
    {"twins", dht::testing::RunKind::twins},
}};

struct Options {
  enum class Task { campaign, replay, list_faults, help };

  Task task = Task::campaign;
  std::uint64_t seed = 1;  ///< to replay, or the first of a campaign
  std::uint64_t runs = 1000;
  unsigned jobs = 1;
  std::size_t nodes = 0;       ///< see SimulationOptions
  bool until_failure = false;  ///< a campaign ends at the first seed that fails
  dht::testing::FaultSet faults = dht::testing::FaultSet::all();
  dht::testing::RunKind kind = dht::testing::RunKind::any;
  dht::testing::RunSizes sizes = dht::testing::RunSizes::any;
  std::optional<dht::testing::FrozenFault> frozen_fault{};

  dht::testing::SimulationOptions of_seed(std::uint64_t number) const {
    return {
        .seed = number, .faults = faults, .nodes = nodes, .kind = kind, .sizes = sizes, .frozen_fault = frozen_fault};
  }
};

struct Parsed {
  Options options{};
  std::string complaint{};  ///< what is wrong with the arguments; empty if nothing is
};

Parsed parse(const std::vector<std::string_view>& arguments);

extern const std::string_view kUsage;

}  // namespace sim
