// StopLimit: when a stop counts as hanging.
#include "lifecycle/stop_limit.h"

#include <chrono>
#include <optional>

#include <doctest/doctest.h>

namespace dhtd::testing::stop_limit {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::milliseconds kNever = 1h;

/// The loop answers until `hang`, and the abort comes at `abort`.
std::chrono::milliseconds time_to_exceed(StopLimit limit, std::chrono::milliseconds hang,
                                         std::chrono::milliseconds abort = kNever) {
  std::chrono::milliseconds time{0};
  while (!limit.is_exceeded() && time < kNever) {
    time += StopLimit::kTick;
    limit.on_tick(time <= hang, time > abort);
  }
  return time;
}

TEST_CASE("a loop that answers ends its stop by itself, however long that takes") {
  CHECK(time_to_exceed(StopLimit(std::nullopt), kNever) == kNever);
  CHECK(time_to_exceed(StopLimit(5s), kNever) == kNever);
}

TEST_CASE("without a timeout, a stop hangs after a minute of silence") {
  CHECK(time_to_exceed(StopLimit(std::nullopt), 0s) == 60s);
  CHECK(time_to_exceed(StopLimit(std::nullopt), 10min) == 11min);
}

TEST_CASE("with a timeout, a silent loop gets all of it, and at least the grace period") {
  CHECK(time_to_exceed(StopLimit(120s), 0s) == 120s);
  CHECK(time_to_exceed(StopLimit(1ms), 0s) == StopLimit::kGrace);
  CHECK(time_to_exceed(StopLimit(5s), 4s) == 4s + StopLimit::kGrace);
}

TEST_CASE("an abort must end the server within the grace period") {
  CHECK(time_to_exceed(StopLimit(std::nullopt), kNever, 10s) == 10s + StopLimit::kGrace);
}

}  // namespace
}  // namespace dhtd::testing::stop_limit
