// Turns the steps of a history into a request to a table, and its answer into what the steps have seen.
//
// Thread rule: that of the table.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <system_error>
#include <vector>

#include <dht/table.h>

#include "rounds.h"

namespace dht::testing::simulation {

struct StepRequestOptions {
  std::chrono::milliseconds deadline{0};
  std::chrono::milliseconds ttl{0};  ///< of the puts that have one
};

struct StepAnswer {
  std::error_code error{};
  std::vector<StepSight> sights{};  ///< one for each step; empty after an error
  std::optional<std::size_t> failed_step{};
};

/// Sends one step alone as a plain get, put or erase, if these can express it.
OperationId send_steps(Table& table, const Round& round, const SerialSteps& steps, const StepRequestOptions& options,
                       Function<void(StepAnswer)> handler);

/// What a get or a listing tells by this entry.
StepSight sight_of(const std::optional<Entry>& entry);

}  // namespace dht::testing::simulation
