// What lies between the membership's strand and the node's: DataPlane and LoopWatchdog.
#include "membership/data_plane/data_plane.h"

#include <chrono>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>

#include "membership/data_plane/loop_watchdog.h"

namespace dht::cluster::data_plane_test {
namespace {

using namespace std::chrono_literals;

struct CountingNode final : MembershipCallbacks {
  void on_map(ClusterMapPtr /*map*/) override { ++maps; }
  void on_hand_over(PartitionId /*partition*/, Epoch /*epoch*/) override {}
  NodeReport report() const override { return {}; }
  void copy_into(ClusterMapPtr /*target*/, const JoinCopyOptions& /*options*/, StatusHandler /*done*/) override {}
  void on_target_map(ClusterMapPtr /*map*/) override {}
  void finish_copy(StatusHandler /*done*/) override {}
  void switch_to(ClusterMapPtr /*map*/) override {}
  void abandon_join(Function<void()> /*done*/) override {}
  void stand_alone(ClusterMapPtr /*alone*/, StatusHandler /*done*/) override {}
  void on_lease() override {}

  int maps = 0;
};

struct TwoStrands {
  TwoStrands() { plane.attach(node); }
  void apply_map() {
    plane.apply([](MembershipCallbacks& callbacks) { callbacks.on_map(nullptr); });
  }

  testing::ManualScheduler control;
  testing::ManualScheduler data;
  CountingNode node;
  DataPlane plane{control, &data};
};

TEST_CASE_FIXTURE(TwoStrands, "DataPlane: a waiter runs on the membership's strand, after the calls before it") {
  std::vector<int> seen;
  apply_map();
  plane.when_applied([&] { seen.push_back(node.maps); });
  control.run_until_idle();
  data.run_until_idle();
  CHECK(seen.empty());
  apply_map();
  control.run_until_idle();
  CHECK(seen == std::vector{1});
  CHECK_FALSE(plane.has_applied_all());
}

TEST_CASE_FIXTURE(TwoStrands, "DataPlane: a user's handler runs once, on the node's strand or in stop") {
  int calls = 0;
  plane.for_user(Function<void(int)>([&calls](int count) { calls += count; }))(1);
  control.run_until_idle();
  CHECK(calls == 0);
  SUBCASE("the node runs") { data.run_until_idle(); }
  SUBCASE("the node stands still") { plane.stop(); }
  CHECK(calls == 1);
  plane.stop();
  CHECK(calls == 1);
}

TEST_CASE_FIXTURE(TwoStrands, "DataPlane: a silent membership gets no result, with one strand or two") {
  DataPlane on_one_strand(control, nullptr);
  for (DataPlane* tested : {&plane, &on_one_strand}) {
    std::vector<int> results;
    const auto note = [&results](int result) { results.push_back(result); };
    auto late = tested->on_control(note);
    tested->on_control(note)(1);
    control.run_until_idle();
    tested->fall_silent();
    late(2);
    control.run_until_idle();
    CHECK(results == std::vector{1});
  }
}

struct WatchedLoop {
  static constexpr Duration kLease = 1s;

  void tick_for(Duration time, bool does_loop_run) {
    for (const Instant end = now + time; now < end; now = now + 50ms) {
      watchdog.on_tick(now, kLease);
      if (does_loop_run) loop.run_until_idle();
    }
  }

  testing::ManualScheduler loop;
  Instant now = loop.now();
  std::string log;
  LoopWatchdog watchdog{{&loop}, nullptr, [this](LogLevel, std::string_view line) { log += line; }};
};

TEST_CASE_FIXTURE(WatchedLoop, "LoopWatchdog: a loop stands still after two leases, and is forgiven when it runs") {
  tick_for(10s, true);
  CHECK_FALSE(watchdog.is_behind());
  tick_for(1900ms, false);
  CHECK(watchdog.is_behind());
  CHECK_FALSE(watchdog.is_stalled());
  tick_for(500ms, false);
  CHECK(watchdog.is_stalled());
  CHECK(log.starts_with("event loop 0 has stood still for 2000 ms"));
  tick_for(100ms, true);
  CHECK_FALSE(watchdog.is_stalled());
  CHECK(log.ends_with("event loop 0 runs again"));
}

TEST_CASE_FIXTURE(WatchedLoop, "LoopWatchdog: a pause of the whole process is no stall") {
  tick_for(50ms, false);
  now = now + 1min;
  tick_for(50ms, false);
  CHECK_FALSE(watchdog.is_stalled());
}

}  // namespace
}  // namespace dht::cluster::data_plane_test
