#include "leader/moves/move_meter.h"

#include <chrono>
#include <cstdint>

#include <doctest/doctest.h>

namespace dht::cluster {
namespace {

struct MeteredMove {
  /// In each second, node 1 sends `sent` bytes, of which `useful` bytes need not be sent again.
  MoveProgress run(int seconds, std::uint64_t sent, std::uint64_t useful) {
    for (int second = 0; second < seconds; ++second) {
      now = now + std::chrono::seconds(1);
      sample.sent_bytes[NodeId{1}] += sent;
      sample.remaining_bytes -= useful;
      meter.add(now, sample);
    }
    return meter.progress(now).value_or(MoveProgress{});
  }

  MoveMeter meter{std::chrono::seconds(1)};
  MoveSample sample{.sent_bytes = {{NodeId{1}, 777'000}}, .remaining_bytes = 10'000};
  Instant now{};
};

TEST_CASE_FIXTURE(MeteredMove, "a move has a rate after two seconds, which follows the last ten") {
  CHECK(run(2, 100, 100) == MoveProgress{9800});
  CHECK(run(1, 100, 100) == MoveProgress{9700, 100, 97});
  CHECK(run(10, 500, 500) == MoveProgress{4700, 500, 10});
  meter.reset();
  CHECK(run(3, 100, 100) == MoveProgress{4400, 100, 44});
}

TEST_CASE_FIXTURE(MeteredMove, "a stalled move has no remaining time") {
  run(10, 100, 100);
  CHECK(run(5, 0, 0) == MoveProgress{9000, 0});
  CHECK(run(10, 100, 100) == MoveProgress{8000, 100, 80});
}

TEST_CASE_FIXTURE(MeteredMove, "copies that are sent in vain have no remaining time") {
  CHECK(run(5, 100, 0) == MoveProgress{10'000, 100});
}

TEST_CASE_FIXTURE(MeteredMove, "a move that has grown gets a remaining time as soon as it advances") {
  run(3, 100, 100);
  sample.remaining_bytes = 50'000;
  CHECK(run(2, 100, 100) == MoveProgress{49'800, 100, 498});
}

TEST_CASE_FIXTURE(MeteredMove, "catch-ups have no remaining time") {
  sample.has_catch_ups = true;
  CHECK(run(5, 100, 100) == MoveProgress{9500, 100});
  CHECK(run(1, 100, 9500) == MoveProgress{0, 100});
}

TEST_CASE_FIXTURE(MeteredMove, "a sender that restarts, comes or goes does not distort the rate") {
  run(3, 100, 100);
  sample.sent_bytes = {{NodeId{1}, 0}, {NodeId{2}, 5'000'000}};
  CHECK(run(1, 100, 100).bytes_per_s == 100);
  sample.sent_bytes.erase(NodeId{2});
  CHECK(run(1, 100, 100).bytes_per_s == 100);
}

TEST_CASE_FIXTURE(MeteredMove, "old samples and empty partitions give no estimate") {
  run(3, 100, 100);
  CHECK_FALSE(meter.progress(now + std::chrono::seconds(5)));
  sample.remaining_bytes = 0;
  run(20, 0, 0);
  CHECK_FALSE(meter.progress(now));
}

}  // namespace
}  // namespace dht::cluster
