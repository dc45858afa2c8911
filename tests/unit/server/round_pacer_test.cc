// RoundPacer: which loads make a worker pause, and for how long. The time is virtual.
#include "listener/round_pacer.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <vector>

#include <doctest/doctest.h>

using namespace std::chrono_literals;

namespace {

using dhtd::listener::RoundPacer;

struct PacedLoad {
  /// For 30 ms `clients` connections send by turns, with `gap` between two rounds. Returns the longest pause.
  std::chrono::nanoseconds run(std::size_t clients, std::chrono::nanoseconds gap) {
    std::vector<RoundPacer::ReadCount> connections(clients);
    std::chrono::nanoseconds longest{};
    const auto end = now + 30ms;
    for (std::size_t turn = 0; now < end; ++turn) {
      pacer.begin_round(now += gap);
      pacer.count_read(connections[turn % clients], turn % 100 >= unanswered_percent);
      if (in_every_round != nullptr) pacer.count_read(*in_every_round, true);
      longest = std::max(longest, pacer.pause(now));
    }
    return longest;
  }

  RoundPacer pacer{250us};
  RoundPacer::Clock::time_point now{1h};
  RoundPacer::ReadCount* in_every_round = nullptr;
  std::size_t unanswered_percent = 0;
};

}  // namespace

TEST_CASE("fewer than twelve connections cause no pause at any rate") {
  for (std::size_t clients = 1; clients < 12; ++clients) {
    for (const auto gap : {1us, 10us, 50us, 1000us})
      CHECK(PacedLoad().run(clients, gap) == 0us);
  }
}

TEST_CASE("many connections at a low rate cause no pause") { CHECK(PacedLoad().run(1000, 70us) == 0us); }

TEST_CASE("a pause is a third of the time between two requests of a connection") {
  CHECK(PacedLoad().run(50, 10us) == 500'000ns / 3);
}

TEST_CASE("a pause is not longer than its limit") {
  CHECK(PacedLoad().run(1000, 10us) == 250us);
  CHECK(PacedLoad{.pacer = RoundPacer(0us)}.run(1000, 10us) == 0us);
}

TEST_CASE("one fast connection among many slow ones ends the pauses") {
  PacedLoad load;
  REQUIRE(load.run(1000, 10us) > 0us);
  RoundPacer::ReadCount fast;
  load.in_every_round = &fast;
  load.run(1000, 10us);
  CHECK_FALSE(load.pacer.is_pacing());
}

TEST_CASE("there is no pause if many requests wait for another node") {
  CHECK(PacedLoad{.unanswered_percent = 10}.run(1000, 10us) == 250us);
  CHECK(PacedLoad{.unanswered_percent = 15}.run(1000, 10us) == 0us);
}

TEST_CASE("the work of a round shortens the pause") {
  PacedLoad load;
  load.run(1000, 10us);
  CHECK(load.pacer.pause(load.now + 100us) == 150us);
  CHECK(load.pacer.pause(load.now + 300us) == 0us);
}

TEST_CASE("there is no pause after an idle time") {
  PacedLoad load;
  REQUIRE(load.run(1000, 10us) > 0us);
  load.now += 100ms;
  CHECK(load.run(1, 10us) == 0us);
}
