// Request runs reach each pair of state and request.

#include "simulation/request_run.h"

#include <cstddef>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

namespace {

void check_tour(std::uint64_t seed, std::size_t states) {
  const auto tour = dht::testing::simulation::tour_requests({.seed = seed, .nodes = 3});
  REQUIRE_MESSAGE(tour.report.ending == dht::testing::Ending::clean, tour.report.reason);
  CHECK(tour.kinds_by_state.size() == states);
  for (const auto& visited : tour.kinds_by_state) {
    const std::string state(visited.first);
    CAPTURE(state);
    // A bootstrapping node gets no recovery, because it would bootstrap a second cluster.
    const std::size_t kinds = state == "bootstrapping" ? 6 : 7;
    CHECK(visited.second == kinds);
  }
}

TEST_CASE("each request reaches a node in memory in each state") { check_tour(3, 10); }

TEST_CASE("each request reaches a node with a disk in each state") { check_tour(5, 13); }

}  // namespace
