// Keyspace notifications: their channels, tokens and limits on a fake table, and faults in a cluster on virtual time.
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "redis/notifications/keyspace_channels.h"
#include "support/served_cluster.h"

namespace dhtd::testing::notification_test {
namespace {

using namespace std::chrono_literals;
using Ranges = std::vector<redis::KeyRange>;

Ranges ranges_of_pattern(std::string pattern, std::string_view allowed_prefix = {}) {
  return redis::key_ranges_of({redis::TopicKind::pattern, std::move(pattern)}, allowed_prefix);
}

std::string message(std::string_view channel, std::string_view payload) {
  return resp_command({"message", channel, payload});
}

std::string pmessage(std::string_view pattern, std::string_view channel, std::string_view payload) {
  return resp_command({"pmessage", pattern, channel, payload});
}

bool has(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }
bool is_closed(RedisWire& wire) { return wire.session().end() == listener::SessionEnd::close; }

struct Notified : ServiceOver<dht::testing::FakeTable> {
  explicit Notified(SharedOptions its_options = {}) : ServiceOver{.options = std::move(its_options)} {}

  RedisWire writer{service};
};

TEST_CASE("a pattern watches only the keys that it can match") {
  CHECK(ranges_of_pattern("__keyspace@0__:traefik*") == Ranges{{0, "traefik"}});
  CHECK(ranges_of_pattern("__keyspace@12__:a\\*b?") == Ranges{{12, "a*b"}});
  CHECK(ranges_of_pattern("__keyspace@[13]__:a[b]c[de]") == Ranges{{1, "abc"}, {3, "abc"}});
  CHECK(ranges_of_pattern("__keyevent@3__:e*") == Ranges{{3, ""}});
  // The star may match "0__:other".
  CHECK(ranges_of_pattern("__keyspace@*__:traefik*") == Ranges{{0, ""}});
  CHECK(ranges_of_pattern("__key*__:*") == Ranges{{0, ""}});
  for (const char* pattern : {"*", "__*", "*:expired", "__keyboard*", "__keyevent@*__:keymiss", "__keyspace@16__:*"})
    CHECK_MESSAGE(ranges_of_pattern(pattern).empty(), std::string(pattern));
}

TEST_CASE("a token's prefix narrows the watched keys in each database") {
  CHECK(ranges_of_pattern("__keyspace@0__:*", "shop/") == Ranges{{0, "shop/"}});
  CHECK(ranges_of_pattern("__keyspace@0__:shop/a*", "shop/") == Ranges{{0, "shop/a"}});
  CHECK(ranges_of_pattern("__keyspace@0__:sh", "shop/").empty());
  CHECK(ranges_of_pattern("__keyevent@*__:del", "shop/").size() == access::Database::kCount);
}

TEST_CASE_FIXTURE(Notified, "present entries give no notification, and a change gives one on each of its channels") {
  table.put("k", "old");
  CHECK(wire.ask("SUBSCRIBE __keyevent@0__:set __keyevent@0__:del __keyevent@0__:expired").ends_with(":3\r\n"));
  writer.ask("DEL k\nSET k 1 PX 100");
  table.advance_time(1s);
  CHECK(wire.receive() == message("__keyevent@0__:del", "k") + message("__keyevent@0__:set", "k") +
                              message("__keyevent@0__:expired", "k"));
  CHECK(wire.ask("UNSUBSCRIBE\nHELLO 3\nSUBSCRIBE __keyspace@0__:k").ends_with(":1\r\n"));
  writer.ask("SET k2 1\nSET k 1");
  CHECK(wire.receive() == ">" + message("__keyspace@0__:k", "set").substr(1));
}

TEST_CASE_FIXTURE(Notified, "each command gives the events that it gives in Redis, also inside a transaction") {
  wire.ask("SUBSCRIBE __keyspace@0__:k");
  const std::pair<const char*, std::vector<std::string_view>> steps[] = {
      {"HSET k f 1", {"hset"}},
      {"EXPIRE k 100", {"expire"}},
      {"PERSIST k", {"persist"}},
      {"HDEL k f", {"hdel", "del"}},
      {"DEL k", {}},
      {"MULTI\nSET k 1\nDEL k\nEXEC", {"set", "del"}},
      {"MULTI\nSADD k a\nDEL k\nZADD k 1 a\nEXEC", {"sadd", "del", "zadd"}},
      {"RENAME k {k}2", {"rename_from"}},
      {"RENAME {k}2 k", {"rename_to"}},
      {"FLUSHDB", {"del"}},
      {"PUBLISH __keyspace@0__:k hello", {"hello"}}};
  for (const auto& [commands, events] : steps) {
    writer.ask(commands);
    std::string expected;
    for (const std::string_view event : events)
      expected += message("__keyspace@0__:k", event);
    const std::string sent = commands;
    CHECK_MESSAGE(wire.receive() == expected, sent);
  }
}

TEST_CASE_FIXTURE(Notified, "a notification names the database and its key, and never the marker of the databases") {
  RedisWire second{service};
  RedisWire first{service};
  wire.ask("PSUBSCRIBE __key*__:* *");
  second.ask("SUBSCRIBE __keyevent@2__:set");
  first.ask("PSUBSCRIBE __keyspace@0__:\377*");
  writer.ask("SELECT 2\nSET k 1");
  CHECK(wire.receive() ==
        pmessage("__key*__:*", "__keyspace@2__:k", "set") + pmessage("__key*__:*", "__keyevent@2__:set", "k"));
  CHECK(second.receive() == message("__keyevent@2__:set", "k"));
  CHECK(first.receive().empty());
}

TEST_CASE_FIXTURE(Notified, "a topic stays when another one of its watch ends, and the last one frees the memory") {
  wire.ask("SUBSCRIBE __keyevent@0__:set __keyevent@0__:del\nUNSUBSCRIBE __keyevent@0__:set");
  writer.ask("SET k 1\nDEL k");
  CHECK(wire.receive() == message("__keyevent@0__:del", "k"));
  for (const char* ending : {"UNSUBSCRIBE", "SUBSCRIBE __keyspace@0__:k\nRESET"}) {
    wire.ask(ending);
    writer.ask("SET k 1\nDEL k");
    CHECK(wire.receive().empty());
    CHECK(wire.session().held_bytes() == 0);
  }
}

TEST_CASE_FIXTURE(Notified, "a subscription that can get nothing is refused as a whole, and earlier ones stay") {
  wire.ask("SUBSCRIBE __keyspace@0__:kept __keyboard");
  for (const std::string name : {"__keyevent@0__:keymiss", "__keyspace@16__:k", "__keyspace@*__:k"}) {
    const std::string reply = wire.ask("SUBSCRIBE __keyspace@0__:k news " + name);
    CHECK(reply.starts_with("-ERR nothing was subscribed, because dhtd sends no notification to '" + name));
  }
  CHECK(wire.ask("PSUBSCRIBE __keyevent*:keymiss").starts_with("-ERR nothing was subscribed"));
  CHECK(wire.ask("PSUBSCRIBE __keyspaces:*").starts_with("*3"));  // an ordinary pattern
  std::string too_many = "SUBSCRIBE";
  for (int i = 0; i < 512; ++i)
    too_many += " __keyspace@0__:" + std::to_string(i);
  CHECK(has(wire.ask(too_many), "at most 512 keys"));
  table.fail_next(dht::Errc::not_applied);
  CHECK(wire.ask("SUBSCRIBE __keyspace@0__:k __keyspace@0__:other").starts_with("-TRYAGAIN"));
  writer.ask("SET k 1\nSET other 1\nPUBLISH news 1\nSET kept 1");
  CHECK(wire.receive() == message("__keyspace@0__:kept", "set"));
  CHECK_FALSE(is_closed(wire));
}

TEST_CASE("a token gets the notifications of its keys, and no other") {
  Notified server{kWithTokens};
  server.writer.ask("AUTH write");
  server.wire.ask("AUTH shop");
  CHECK(server.wire.ask("SUBSCRIBE __keyspace@0__:salary").starts_with("-NOPERM"));
  CHECK(server.wire.ask("PSUBSCRIBE __keyspace@0__:sal*").starts_with("-NOPERM"));
  CHECK(has(server.wire.ask("SUBSCRIBE __keyspace@0__:shop/" + std::string(1024, 'k')), "at most 1 KiB"));
  CHECK(server.wire.ask("SUBSCRIBE __keyevent@0__:set\nPSUBSCRIBE __keyevent@*__:del").ends_with(":2\r\n"));
  server.writer.ask("SET salary 1\nPUBLISH __keyevent@0__:set salary\nSET shop/a 1\nSELECT 1\nSET salary 1");
  CHECK(server.wire.receive() == message("__keyevent@0__:set", "shop/a"));
  server.writer.ask("SET shop/b 1\nFLUSHDB");
  CHECK(server.wire.receive() == pmessage("__keyevent@*__:del", "__keyevent@1__:del", "shop/b"));
  server.service.control.set_tokens({});
  server.table.put("shop/c", "1");
  CHECK(server.wire.receive().empty());
  CHECK(is_closed(server.wire));
}

TEST_CASE("the watches of a connection count as its memory") {
  Notified server{{.request_memory_bytes = 1 << 20}};
  std::string channels;
  for (int i = 0; i < 200; ++i)
    channels += " __keyspace@0__:" + std::to_string(i);
  CHECK(has(server.wire.ask("SUBSCRIBE" + channels), "no memory for more keyspace notifications"));
  CHECK(server.wire.session().held_bytes() == 0);
}

TEST_CASE_FIXTURE(Notified, "a subscriber that reads no notifications is dropped") {
  wire.ask("SUBSCRIBE __keyevent@0__:set");
  const std::string key(64'000, 'k');
  int writes = 0;
  for (; writes < 1000 && !is_closed(wire); ++writes) {
    table.put(key, "");
    wire.run();
  }
  CHECK(writes > 500);
  CHECK(is_closed(wire));
}

TEST_CASE_FIXTURE(Notified, "a gap closes the connection, after the notifications before the gap") {
  wire.ask("SUBSCRIBE __keyevent@0__:set");
  table.put("before", "1");
  table.forget_changes();
  table.put("after", "1");
  CHECK(wire.receive() == message("__keyevent@0__:set", "before"));
  CHECK(is_closed(wire));
}

TEST_CASE_FIXTURE(Notified, "CONFIG SET accepts the setting of notifications, which stay on") {
  CHECK(wire.ask("CONFIG SET notify-keyspace-events Ex") == "+OK\r\n");
  CHECK(wire.ask("CONFIG GET notify-keyspace-events") == resp_command({"notify-keyspace-events", "Ag$xeKE"}));
  CHECK(has(wire.ask("CONFIG SET notify-keyspace-events KEA maxmemory 1"), "dhtd has no CONFIG SET for 'maxmemory'"));
}

/// The subscriber is at node 1.
struct NotifiedInCluster {
  explicit NotifiedInCluster(dht::NodeOptions options = {.partitions = 16}, std::uint64_t seed = 1)
      : cluster({.seed = seed, .node = std::move(options)}) {}

  /// Lets time pass until the first bytes arrive.
  std::string ask(RedisWire& client, std::string_view line) {
    std::string reply = client.ask(line);
    cluster.run_until([&] { return !reply.append(client.receive()).empty(); }, 60s);
    return reply;
  }
  std::string ask(std::string_view line) { return ask(wire, line); }
  std::string receive_for(dht::Duration time) {
    std::string received;
    const auto read_on = [&] {
      received += wire.receive();
      return false;
    };
    cluster.run_until(read_on, time);
    return received;
  }

  dht::testing::Cluster cluster;
  NodeClusterAdmin admin{cluster.node(1), ""};
  listener::ConnectionLimits limits;
  TestService service{cluster.node(1), admin, limits};
  RedisWire wire{service};
};

std::size_t count_of(std::string_view part, std::string_view text) {
  std::size_t count = 0;
  for (std::size_t at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1))
    ++count;
  return count;
}

TEST_CASE_FIXTURE(NotifiedInCluster, "a subscriber gets the later changes, whichever node writes") {
  RedisWire earlier{service};
  ask(earlier, "SUBSCRIBE __keyevent@0__:del");
  for (int i = 0; i < 100; ++i)
    cluster.table(0).put("old" + std::to_string(i), "1");
  cluster.run_for(1s);
  CHECK(ask("SUBSCRIBE __keyevent@0__:set") == "*3\r\n$9\r\nsubscribe\r\n$18\r\n__keyevent@0__:set\r\n:1\r\n");
  for (std::size_t i = 0; i < 100; ++i)
    cluster.table(i % 3).put("new" + std::to_string(i), "1");
  const std::string received = receive_for(1s);
  CHECK(count_of("\r\nnew", received) == 100);
  CHECK(count_of("\r\nold", received) == 0);
}

TEST_CASE("changes that come while the confirmation waits for a slow member follow the confirmation") {
  NotifiedInCluster served{{.partitions = 16, .replicas = 1}};
  served.cluster.run_for(10s);
  served.ask("SUBSCRIBE news");  // a node's first subscription asks all members before a watch begins
  served.cluster.pause(2);
  RedisWire earlier{served.service};
  CHECK(earlier.ask("SUBSCRIBE __keyevent@0__:set").empty());
  served.cluster.run_for(100ms);
  const auto put_at_running_members = [&served](std::string_view prefix) {
    const auto written = std::make_shared<std::vector<std::string>>();
    for (int i = 0; i < 30; ++i) {
      const std::string key = std::string(prefix) + std::to_string(i);
      served.cluster.table(1).put(
          key, "1", [written, key](std::error_code, const dht::WriteResult&) { written->push_back(key); });
    }
    CHECK(served.receive_for(100ms).empty());
    CHECK_FALSE(written->empty());
    return *written;
  };
  const std::vector<std::string> before_request = put_at_running_members("old");
  CHECK(served.wire.ask("SUBSCRIBE __keyevent@0__:set").empty());
  CHECK(served.receive_for(100ms).empty());
  const std::vector<std::string> early = put_at_running_members("new");
  served.cluster.resume(2);
  const std::string received = served.receive_for(5s);
  CHECK(received.starts_with("*3\r\n$9\r\nsubscribe"));
  for (const std::string& key : early)
    CHECK(count_of(message("__keyevent@0__:set", key), received) == 1);
  for (const std::string& key : before_request)
    CHECK(count_of(message("__keyevent@0__:set", key), received) == 0);
}

TEST_CASE_FIXTURE(NotifiedInCluster, "an entry that nobody reads gives `expired`") {
  ask("SUBSCRIBE __keyevent@0__:expired");
  cluster.table(0).put("session", "1", {.ttl = 1s});
  CHECK(receive_for(10s) == message("__keyevent@0__:expired", "session"));
}

TEST_CASE("each eviction gives `evicted`") {
  NotifiedInCluster served{{.partitions = 16, .when_full = dht::WhenFull::evict, .max_memory_bytes = 4 << 20}};
  served.ask("SUBSCRIBE __keyevent@0__:evicted __keyevent@0__:del");
  constexpr std::size_t kKeys = 2000;
  std::string received;
  for (std::size_t i = 0; i < kKeys; ++i) {
    served.cluster.table(0).put(std::to_string(i), std::string(4000, 'v'));
    received += served.receive_for(1ms);
  }
  received += served.receive_for(5s);
  std::size_t absent = 0;
  for (std::size_t i = 0; i < kKeys; ++i) {
    const bool is_absent = !served.cluster.table(0).get(std::to_string(i));
    CHECK(count_of(message("__keyevent@0__:evicted", std::to_string(i)), received) == std::size_t{is_absent});
    absent += std::size_t{is_absent};
  }
  CHECK(absent > 0);
  CHECK_FALSE(has(received, ":del"));
}

TEST_CASE("a failover loses and repeats no notification") {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    NotifiedInCluster served{{.partitions = 16}, seed};
    served.ask("SUBSCRIBE __keyevent@0__:set");
    constexpr std::size_t kKeys = 300;
    std::string received;
    for (std::size_t i = 0; i < kKeys; ++i) {
      served.cluster.table(1).put(std::to_string(i), "1", {}, [](std::error_code, const dht::WriteResult&) {});
      received += served.receive_for(i < kKeys / 2 ? 100us : 30ms);
      if (i == kKeys / 3) served.cluster.crash(seed % 2 * 2);  // node 0 is the leader
    }
    received += served.receive_for(20s);
    CHECK_FALSE(is_closed(served.wire));
    CHECK(count_of("message", received) > kKeys / 2);
    for (std::size_t i = 0; i < kKeys; ++i) {
      const bool is_stored = served.cluster.table(1).get(std::to_string(i)).has_value();
      CHECK(count_of(message("__keyevent@0__:set", std::to_string(i)), received) == std::size_t{is_stored});
    }
  }
}

TEST_CASE("a subscription outlasts a short outage, however long the polls had waited before it") {
  for (dht::Duration calm = 0s; calm < 5s; calm += 250ms) {
    CAPTURE(calm.count());
    NotifiedInCluster served{{.partitions = 16, .lease = 3s}};
    served.ask("SUBSCRIBE __keyevent@0__:set");
    served.receive_for(calm);
    served.cluster.pause(0);
    served.cluster.pause(2);
    served.receive_for(7s);
    served.cluster.resume(0);
    served.cluster.resume(2);
    served.receive_for(15s);
    CHECK_FALSE(is_closed(served.wire));
  }
}

TEST_CASE("a subscriber that falls behind the history of changes is disconnected") {
  NotifiedInCluster served{{.partitions = 16, .watch_history_bytes = 1 << 20}};
  served.ask("SUBSCRIBE __keyevent@0__:set");
  constexpr std::size_t kWrites = 200;
  for (std::size_t i = 0; i < kWrites; ++i)
    served.cluster.table(0).put("k", std::string(50'000, static_cast<char>(i)));
  CHECK(count_of("message", served.receive_for(5s)) < kWrites);
  CHECK(is_closed(served.wire));
}

TEST_CASE_FIXTURE(NotifiedInCluster, "a node that reaches no primary ends its subscriptions, and confirms no new one") {
  ask("SUBSCRIBE __keyevent@0__:set");
  cluster.crash(0);
  cluster.crash(2);
  CHECK(receive_for(30s).empty());
  CHECK(is_closed(wire));
  RedisWire later{service};
  CHECK(ask(later, "SUBSCRIBE __keyevent@0__:set").starts_with("-TRYAGAIN"));
}

TEST_CASE("a subscription beyond a limit of watches is refused with this limit") {
  NotifiedInCluster served{{.partitions = 2}};
  std::string reply;
  for (int i = 0; i < 400 && !reply.starts_with('-'); ++i)
    reply = served.ask("SUBSCRIBE __keyspace@0__:" + std::to_string(i) + std::string(990, 'k'));
  CHECK_FALSE(is_closed(served.wire));
  CHECK(reply.starts_with("-TRYAGAIN nothing was subscribed"));
  CHECK(has(reply, "watched prefixes of this length in one partition"));
}

}  // namespace
}  // namespace dhtd::testing::notification_test
