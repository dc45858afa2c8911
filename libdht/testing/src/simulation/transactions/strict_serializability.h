// Strict serializability: one serial order of all operations explains every answer, and an operation that has returned
// comes before each operation that is invoked later.
//
// The check searches such an order depth first, as that of Wing and Gong does for linearizability. A dependency graph
// could not tell which erase a reader of an absent key has seen, or why a condition has failed. The search is exact,
// and takes about one step for each operation if the answers tell the former values. Each unknown outcome may double
// its cost.
//
// Thread rule: a pure function.
#pragma once

#include <cstddef>
#include <string>

#include "serial_history.h"

namespace dht::testing::simulation {

struct SerialJudgement {
  bool is_violated = false;
  bool is_undecided = false;  ///< the search has reached its limit
  std::string explanation{};  ///< of a violation: the longest valid order, and the operations that cannot follow it
};

SerialJudgement check_strict_serializability(const SerialHistory& history, std::size_t max_configurations = 100'000);

}  // namespace dht::testing::simulation
