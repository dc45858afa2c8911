// Watches and mirrors of a whole cluster on virtual time: what they deliver, also through failovers and moves.
#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/mirror.h>
#include <dht/table_decorator.h>
#include <dht/testing/cluster.h>

#include "support/cluster_checks.h"
#include "support/watcher.h"
#include "wire/message_type.h"

namespace scenario::watches {
namespace {

using namespace std::chrono_literals;
using dht::ChangeCause;
using dht::Errc;
using dht::testing::Cluster;
using Kind = dht::WatchEvent::Kind;
using Values = std::vector<std::string>;

TEST_CASE("a watch delivers the present entries, and then each change with its cause") {
  Cluster cluster;
  dht::Table& table = cluster.table(0);
  const dht::Version version = table.put("config/a", "1").version;
  table.put("other", "x");
  dht::Table* watched = &cluster.table(1);
  SUBCASE("at a node") {}
  SUBCASE("at a client") { watched = &cluster.add_client(); }
  dht::Watch watch{*watched, {.prefix = "config/"}};
  const auto next = [&] {
    dht::WatchEvent event = watch.next();
    while (event.kind == Kind::progress)
      event = watch.next();
    return std::string(to_string(event.kind)) + " " + event.key + " " + std::string(to_string(event.cause));
  };
  const dht::WatchEvent listed = watch.next();
  CHECK(listed.entry == dht::Entry{.value = dht::Value("1"), .version = version});
  CHECK(listed.cause == ChangeCause::listing);
  CHECK(watch.next().kind == Kind::synced);
  table.put("other", "y");
  table.erase("config/a");
  CHECK(next() == "erase config/a client");
  table.put("config/b", "2", {.ttl = 3s});
  CHECK(next() == "put config/b client");
  CHECK(next() == "erase config/b expiry");
}

TEST_CASE("a watch sees the entries that a joining node brings, and those that are evicted") {
  Cluster cluster{{.node = {.partitions = 4, .when_full = dht::WhenFull::evict, .max_memory_bytes = 1 << 20}}};
  Watcher watcher{cluster.table(0), {.prefix = "k/"}};
  cluster.run_for(1s);
  const std::size_t added = cluster.add_node();
  cluster.table(added).put("k/brought", "1");
  REQUIRE_FALSE(cluster.join_and_wait(added, 0));
  for (int i = 0; i < 2000; ++i)
    cluster.table(0).put("k/" + std::to_string(i), std::string(2000, 'v'));
  cluster.run_for(5s);
  CHECK(std::ranges::count(watcher.events, ChangeCause::join, &dht::WatchEvent::cause) >= 1);
  CHECK(std::ranges::count(watcher.events, ChangeCause::eviction, &dht::WatchEvent::cause) > 100);
  CHECK(watcher.count(Kind::reset) == 0);
  CHECK((watcher.contents == contents_of(cluster.table(0), "k/")));
}

TEST_CASE("a watch delivers each change once, without a reset, through a join, a leave and a crash") {
  Cluster cluster{{.nodes = 4}};
  Watcher watcher{cluster.add_client(), {.prefix = "n/"}};
  cluster.run_for(1s);
  constexpr int kKeys = 16;
  Values written;
  const auto write_while = [&](auto goes_on) {
    do {
      written.push_back(std::to_string(written.size()));
      for (int key = 0; key < kKeys; ++key)
        cluster.table(0).put("n/" + std::to_string(key), written.back());
    } while (goes_on());
  };
  const auto join = cluster.join(cluster.add_node(), 0);
  write_while([&] { return !join.is_done(); });
  const auto leave = cluster.leave(1);
  write_while([&] { return !leave.is_done(); });
  cluster.crash(2);
  cluster.run_for(5s);
  write_while([] { return false; });
  cluster.run_for(10s);
  CHECK(watcher.count(Kind::reset) == 0);
  for (int key = 0; key < kKeys; ++key)
    CHECK(watcher.history_of("n/" + std::to_string(key)) == written);
}

TEST_CASE("a watch shows no change that a failover undoes") {
  Cluster cluster;
  const std::size_t primary = primary_of(cluster, "{t}/k");
  Watcher watcher{cluster.table(primary), {.prefix = "{t}/"}};
  cluster.run_for(1s);
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    if (node != primary) cluster.network().cut(cluster.address(primary), cluster.address(node));
  }
  cluster.table(primary).put("{t}/k", "undone", [](std::error_code, dht::WriteResult) {});
  cluster.run_for(10s);
  cluster.network().heal();
  cluster.run_for(30s);
  REQUIRE(read(cluster, primary, "{t}/k") == "nothing");
  CHECK(watcher.history_of("{t}/k").empty());
}

TEST_CASE("changes during the first listing never take a key back to an older value") {
  Cluster cluster{{.node = {.partitions = 2}}};
  const auto write_all = [&](char mark) {
    for (int key = 0; key < 300; ++key)
      cluster.table(0).put("big/" + std::to_string(key), std::string(4000, mark));
  };
  write_all('a');
  dht::Watch watch{cluster.table(1), {.prefix = "big/"}};
  std::map<std::string, dht::Version> newest;
  char mark = 'a';
  for (dht::WatchEvent event; (event = watch.next()).kind != Kind::synced;) {
    if (event.kind != Kind::put) continue;
    CHECK(event.entry.version > std::exchange(newest[event.key], event.entry.version));
    if (newest.size() % 100 == 1 && mark < 'd') write_all(++mark);
  }
  CHECK(newest.size() == 300);
}

TEST_CASE("the watchers of one prefix at a node share their polls") {
  const auto polls_for = [](std::size_t count) {
    Cluster cluster;
    std::deque<Watcher> watchers;
    for (std::size_t i = 0; i < count; ++i)
      watchers.emplace_back(cluster.table(0), dht::WatchOptions{.prefix = "key"});
    cluster.run_for(2s);
    std::size_t polls = 0;
    cluster.network().set_filter([&](const auto&, const auto&, dht::Lane, dht::Frame frame) {
      polls += frame.type == static_cast<std::uint16_t>(dht::wire::MessageType::group_poll) ? 1 : 0;
      return true;
    });
    fill(cluster, 1, "key", 100);
    cluster.run_for(100ms);
    cluster.network().set_filter({});
    CHECK(watchers.back().contents.size() == 100);
    return polls;
  };
  CHECK(polls_for(50) == polls_for(1));
}

TEST_CASE("one large value reaches many watchers of a client, without an error") {
  Cluster cluster;
  dht::Table& client = cluster.add_client();
  std::deque<Watcher> watchers;
  for (int i = 0; i < 40; ++i)
    watchers.emplace_back(client, dht::WatchOptions{.prefix = "{t}/"});
  cluster.run_for(1s);
  const std::string value(dht::kDefaultMaxValueBytes, 'v');
  cluster.table(0).put("{t}/large", value);
  cluster.run_for(3s);
  for (const Watcher& watcher : watchers) {
    CHECK_FALSE(watcher.error);
    CHECK((watcher.history_of("{t}/large") == std::vector{value}));
  }
}

TEST_CASE("too many prefixes are refused at once, and fit again when others have ended") {
  Cluster cluster;
  std::deque<Watcher> watchers;
  const auto prefix_of = [](int number) { return "{t}/" + std::string(888, 'p') + std::to_string(1000 + number); };
  for (int i = 0; i < 384; ++i)
    watchers.emplace_back(cluster.table(0), dht::WatchOptions{.prefix = prefix_of(i)});
  cluster.run_for(1s);
  Watcher last{cluster.table(1), {.prefix = prefix_of(384)}};
  cluster.run_for(50ms);
  CHECK(last.error == Errc::overloaded);
  CHECK(last.explain().find("384 watched prefixes") != std::string::npos);
  CHECK(std::ranges::all_of(watchers, [](const Watcher& each) { return each.count(Kind::synced) == 1; }));
  watchers.pop_back();
  cluster.run_for(60s);
  last.resume();
  cluster.run_for(1s);
  CHECK(last.count(Kind::synced) == 1);
}

TEST_CASE("a watch whose partitions do not answer fails instead of claiming progress, and goes on afterwards") {
  Cluster cluster;
  dht::Watch watch{cluster.table(2), {.prefix = "key"}};
  REQUIRE(watch.next().kind == Kind::synced);
  cluster.network().cut(cluster.address(2), cluster.address(0));
  cluster.network().cut(cluster.address(2), cluster.address(1));
  cluster.run_for(5s);
  cluster.table(0).put("key", "missed");
  std::error_code error;
  for (int i = 0; i < 5 && !error; ++i)
    watch.next(error);
  CHECK(error == Errc::not_applied);
  cluster.network().heal();
  dht::WatchEvent event{.kind = Kind::progress};
  for (int i = 0; i < 20 && (error || event.kind == Kind::progress); ++i)
    event = watch.next(error);
  CHECK(event.entry.value.view() == "missed");
}

TEST_CASE("a mirror has its own writes after sync, and ages while the cluster is away") {
  Cluster cluster;
  dht::Table& client = cluster.add_client();
  dht::Mirror mirror{client, "key"};
  for (int i = 0; i < 20; ++i) {
    client.put("key" + std::to_string(i), "v");
    mirror.sync();
    CHECK(mirror.size() == static_cast<std::size_t>(i) + 1);
  }
  cluster.run_for(30s);
  CHECK(mirror.age() <= 10s);
  for (std::size_t node = 0; node < cluster.size(); ++node)
    cluster.pause(node);
  cluster.run_for(30s);
  CHECK(mirror.age() >= 30s);
  CHECK(mirror.status());
  CHECK(mirror.size() == 20);
  for (std::size_t node = 0; node < cluster.size(); ++node)
    cluster.resume(node);
  cluster.run_for(30s);
  CHECK_FALSE(mirror.status());
  CHECK(mirror.age() <= 10s);
}

/// Asks node 0 for the first page and node 1 for the others, as a Client may.
struct RoamingTable final : dht::TableDecorator {
  explicit RoamingTable(Cluster& nodes) : TableDecorator(nodes.table(0)), cluster(nodes) {}

  dht::OperationId do_read_changes(const dht::ChangeQuery& query, dht::ChangePageHandler handler) override {
    return cluster.table(query.cursor.empty() ? 0 : 1)
        .read_changes(query, [this, handler = std::move(handler)](std::error_code error, dht::ChangePage page) mutable {
          if (!is_busy) return handler(error, std::move(page));
          pause = cluster.scheduler(0).call_later(
              100ms, [handler = std::move(handler)]() mutable { handler(Errc::unchanged, {}); });
        });
  }
  void do_cancel(dht::OperationId operation) override { cluster.table(1).cancel(operation); }

  Cluster& cluster;
  bool is_busy = false;  ///< drops the pages, as a server does that has no memory for them
  std::unique_ptr<dht::Scheduler::Timer> pause;
};

TEST_CASE("a new mirror is young, even if its last page had to catch up") {
  Cluster cluster{{.node = {.partitions = 4}}};
  for (int i = 0; i < 200; ++i)
    cluster.table(0).put("key" + std::to_string(i), std::string(1000, 'v'));
  RoamingTable table{cluster};
  const dht::Mirror mirror{table, "key"};
  CHECK(mirror.size() == 200);
  CHECK(mirror.age() <= 1s);
}

TEST_CASE("a mirror ages while a busy server drops its pages") {
  Cluster cluster{{.node = {.partitions = 4}}};
  RoamingTable table{cluster};
  const dht::Mirror mirror{table, "key"};
  cluster.run_for(10s);
  table.is_busy = true;
  cluster.run_for(30s);
  CHECK(mirror.age() >= 30s);
  table.is_busy = false;
  cluster.run_for(5s);
  CHECK(mirror.age() <= 10s);
}

}  // namespace
}  // namespace scenario::watches
