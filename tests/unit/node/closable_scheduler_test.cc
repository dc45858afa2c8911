#include "base/closable_scheduler.h"

#include <chrono>
#include <memory>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>

namespace dht::base {
namespace {

using namespace std::chrono_literals;

TEST_CASE("tasks run until the gate is closed, and never afterwards") {
  testing::ManualScheduler behind(1);
  ClosableScheduler gated(behind);
  int runs = 0;
  gated.post([&] { ++runs; });
  const auto timer = gated.call_later(10ms, [&] { ++runs; });
  behind.run_for(20ms);
  CHECK(runs == 2);
  gated.post([&] { ++runs; });
  const auto later = gated.call_later(10ms, [&] { ++runs; });
  gated.close();
  behind.run_for(20ms);
  CHECK(runs == 2);
}

TEST_CASE("a queued task may outlive its ClosableScheduler, and does not run then") {
  testing::ManualScheduler behind(1);
  int runs = 0;
  {
    ClosableScheduler gated(behind);
    gated.post([&] { ++runs; });
  }
  behind.run_for(1ms);
  CHECK(runs == 0);
}

TEST_CASE("a cancelled timer does not run") {
  testing::ManualScheduler behind(1);
  ClosableScheduler gated(behind);
  int runs = 0;
  auto timer = gated.call_later(10ms, [&] { ++runs; });
  timer.reset();
  behind.run_for(20ms);
  CHECK(runs == 0);
}

}  // namespace
}  // namespace dht::base
