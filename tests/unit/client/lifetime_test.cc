// Tables whose event loop does not run, and objects that outlive their table or were moved from.
#include <chrono>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/client.h>
#include <dht/lock.h>
#include <dht/mirror.h>
#include <dht/node.h>
#include <dht/prefixed_table.h>
#include <dht/subscription.h>
#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>
#include <dht/testing/memory_network.h>
#include <dht/watch.h>

namespace dht::lifetimes {
namespace {

using namespace std::chrono_literals;

/// Runs no task. Each look at its clock moves the time past any deadline, so no test has to wait.
class StuckScheduler final : public Scheduler {
 public:
  Instant now() const override { return now_ = now_ + step; }
  std::uint64_t wall_ms() const override { return testing::ManualScheduler::kStartOfWallClock; }
  void post(Function<void()> /*task*/) override {}
  std::unique_ptr<Timer> call_later(Duration /*delay*/, Function<void()> /*task*/) override {
    return std::make_unique<Timer>();
  }
  std::uint64_t random() override { return ++drawn_; }

  Duration step = 1min;

 private:
  mutable Instant now_{};
  std::uint64_t drawn_ = 0;
};

struct StuckParts {
  testing::Timeline timeline;
  testing::MemoryNetwork network{timeline, 1};
  std::unique_ptr<Transport> transport = network.make_transport({"here", 1});
  StuckScheduler scheduler;
};

void check_calls_end(Table& table) {
  const auto names_the_loop = doctest::Contains("event loop does not run");
  CHECK_THROWS_WITH(table.wait_for_change("key", 0, 1s), names_the_loop);
  CHECK_THROWS_WITH(table.get("key"), names_the_loop);
  CHECK_THROWS_WITH(table.multi_get({"a", "b"}), names_the_loop);
  CHECK_THROWS_WITH(table.increment("key"), names_the_loop);
  CHECK_THROWS_WITH(table.list(0), names_the_loop);
  CHECK_THROWS_WITH(static_cast<void>(Lock(table, "lock")), names_the_loop);
  CHECK_THROWS(Mirror(table, "a/"));
  CHECK_THROWS(Watch(table, {.prefix = "a/"}).next());
  std::error_code error;
  table.put("key", "value", error);
  CHECK(error == Errc::not_applied);
}

TEST_CASE("the blocking calls of a client end although its event loop does not run") {
  StuckParts parts;
  Client client{{}, {.scheduler = &parts.scheduler, .transport = parts.transport.get()}};
  CHECK_THROWS_WITH(client.wait_until_ready(1s), doctest::Contains("event loop does not run"));
  check_calls_end(client);
  CHECK_THROWS(client.publish("channel", "text"));
  CHECK_THROWS(Subscription(client, {.channels = {"channel"}}));
}

TEST_CASE("the blocking calls of a node end although its event loop does not run") {
  StuckParts parts;
  Node node{{.listen = "here:1"}, {.scheduler = &parts.scheduler, .transport = parts.transport.get()}};
  check_calls_end(node);
}

TEST_CASE("readiness is awaited with a handler, until a stop, the timeout or the end of the node") {
  testing::Timeline timeline;
  testing::ManualScheduler scheduler{timeline, 1};
  testing::MemoryNetwork network{timeline, 1};
  const auto transport = network.make_transport({"here", 1});
  std::optional<Node> node;
  node.emplace(NodeOptions{.listen = "here:1", .join = "absent:1"},
               NodeParts{.scheduler = &scheduler, .transport = transport.get()});
  std::vector<std::error_code> results;
  const auto note = [&](std::error_code error) { results.push_back(error); };
  std::stop_source stop;
  node->when_ready(1h, stop.get_token(), note);
  node->when_ready(1s, {}, note);
  node->when_ready(1h, {}, note);
  stop.request_stop();
  scheduler.run_for(2s);
  CHECK_FALSE(node->explain(results.back()).empty());
  node.reset();
  CHECK(results == std::vector<std::error_code>{Errc::cancelled, make_error_code(std::errc::timed_out), Errc::stopped});
}

TEST_CASE("a lock, watch, mirror and subscription may outlive their table") {
  std::optional<testing::Cluster> cluster{std::in_place, testing::ClusterOptions{.nodes = 1}};
  std::optional<testing::FakeTable> fake{std::in_place};
  Table* table = &*fake;
  SUBCASE("a fake") {}
  SUBCASE("a client") { table = &cluster->add_client(); }
  SUBCASE("a member") { table = &cluster->table(0); }
  PrefixedTable prefixed{*table, "p/"};
  prefixed.put("a/1", "one");
  int losses = 0;
  Lock lock{prefixed, "lock", {.on_lost = [&] { ++losses; }}};
  Mirror mirror{prefixed, "a/"};
  Subscription subscription{prefixed, {.channels = {"channel"}}};
  Watch watch{prefixed, {.prefix = "none/"}};
  CHECK(watch.next().kind == WatchEvent::Kind::synced);
  std::error_code waiting;
  watch.next([&](std::error_code error, const WatchEvent& /*event*/) { waiting = error; });

  fake.reset();
  cluster.reset();
  CHECK(losses == 1);
  CHECK_FALSE(lock.is_held());
  lock.release();
  CHECK(waiting == Errc::stopped);
  CHECK_THROWS_WITH(watch.next(), doctest::Contains("must outlive"));
  CHECK_THROWS_WITH(mirror.sync(), doctest::Contains("must outlive"));
  CHECK_THROWS_WITH(static_cast<void>(mirror.get("a/1")), doctest::Contains("must outlive"));
  CHECK_THROWS_AS(static_cast<void>(mirror.entries()), std::system_error);
  CHECK_THROWS_AS(static_cast<void>(mirror.size()), std::system_error);
  CHECK(mirror.status().code == Errc::stopped);
  CHECK_THROWS_WITH(subscription.next(), doctest::Contains("must outlive"));
}

TEST_CASE("a watch or mirror that was moved from says so") {
  testing::FakeTable table;
  table.put("key", "value");
  std::vector<Watch> watches;
  std::vector<Mirror> mirrors;
  const Watch watch = std::move(watches.emplace_back(table, WatchOptions{}));
  const Mirror mirror = std::move(mirrors.emplace_back(table, ""));
  watches[0].cancel();
  CHECK_THROWS_WITH(watches[0].next(), doctest::Contains("moved from"));
  CHECK_THROWS_WITH(mirrors[0].sync(), doctest::Contains("moved from"));
  CHECK_THROWS_WITH(static_cast<void>(mirrors[0].get("key")), doctest::Contains("moved from"));
  CHECK_THROWS_AS(static_cast<void>(Mirror().size()), std::system_error);
  CHECK(mirror.get("key"));
}

}  // namespace
}  // namespace dht::lifetimes
