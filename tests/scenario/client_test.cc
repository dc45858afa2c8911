// dht::Client against a whole cluster on virtual time.
#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/lock.h>
#include <dht/queue.h>
#include <dht/testing/cluster.h>

#include "../../examples/patterns/leader_election.h"
#include "../../examples/patterns/rate_limiter.h"
#include "../../examples/patterns/session_store.h"
#include "support/cluster_checks.h"
#include "wire/message_type.h"

namespace scenario::clients {
namespace {

using namespace std::chrono_literals;
using dht::Errc;
using dht::testing::Cluster;
using Crash = dht::testing::MemoryNetwork::Crash;

dht::Address first_client() { return {"client0", dht::kDefaultPort}; }

std::string value_of(dht::Table& table, const std::string& key) {
  return table.get(key).value_or(dht::Entry{.value = dht::Value("nothing")}).value;
}

std::string key_at(Cluster& cluster, std::size_t node) {
  for (int i = 0;; ++i) {
    if (std::string key = "key" + std::to_string(i); is_primary(cluster, node, key)) return key;
  }
}

std::size_t a_follower(Cluster& cluster) { return leader_of(cluster, 0) == 1 ? 2 : 1; }

/// Returns how many of 200 reads have come to another member than the primary.
std::uint64_t second_hops(Cluster& cluster, dht::Table& client) {
  const auto forwarded = [&] {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < cluster.size(); ++i) {
      if (cluster.is_running(i)) sum += cluster.node(i).metrics().forwarded + cluster.node(i).metrics().backup_reads;
    }
    return sum;
  };
  const std::uint64_t before = forwarded();
  for (int i = 0; i < 200; ++i)
    client.get("key" + std::to_string(i));
  return forwarded() - before;
}

TEST_CASE("a client goes to the primary in one hop, also after a join, a leave and a crash") {
  Cluster cluster;
  dht::Table& client = cluster.add_client({.servers = "node0:9876"});
  CHECK(second_hops(cluster, client) < 20);
  CHECK(second_hops(cluster, client) == 0);
  const std::size_t added = cluster.add_node();
  REQUIRE_FALSE(cluster.join_and_wait(added, 0));
  second_hops(cluster, client);
  CHECK(second_hops(cluster, client) == 0);
  REQUIRE_FALSE(cluster.leave_and_wait(0));
  second_hops(cluster, client);
  CHECK(second_hops(cluster, client) == 0);
  cluster.crash(added);
  cluster.run_for(10s);
  second_hops(cluster, client);
  CHECK(second_hops(cluster, client) == 0);
}

TEST_CASE("the classes of the examples run on a client") {
  Cluster cluster;
  dht::Table& client = cluster.add_client();
  SessionStore sessions{client};
  CHECK(sessions.begin("7", "anna"));
  CHECK(sessions.user_of("7") == "anna");
  RateLimiter limiter{client, 1, 1min};
  CHECK(limiter.allows("anna"));
  CHECK_FALSE(limiter.allows("anna"));
  LeaderElection first{client, "leader", "first"};
  LeaderElection second{client, "leader", "second"};
  CHECK(first.lead() != 0);
  CHECK(second.lead() == 0);
  second.wait();
  cluster.run_for(1s);
  CHECK(second.lead() != 0);
  const dht::Queue<> queue{client, "mail"};
  queue.push("send");
  const dht::Job<> job = queue.take().value_or(dht::Job<>{});
  CHECK(job.body == "send");
  CHECK(queue.ack(job));
}

TEST_CASE("a client that reaches only its seed is served through it, without waiting") {
  Cluster cluster;
  dht::Table& client = cluster.add_client({.servers = "node0:9876"});
  cluster.network().cut(first_client(), cluster.address(1));
  cluster.network().cut(first_client(), cluster.address(2));
  for (int i = 0; i < 1000; ++i)
    client.put("key" + std::to_string(i), "v", {.deadline = 50ms});
  CHECK(second_hops(cluster, client) > 100);
}

TEST_CASE("a client without advertised addresses sends nothing to them") {
  Cluster cluster;
  dht::Table& client = cluster.add_client({.servers = "node0:9876", .use_advertised_addresses = false});
  int elsewhere = 0;
  cluster.network().set_filter([&](const dht::Address& from, const dht::Address& to, dht::Lane, dht::Frame) {
    if (from == first_client() && to != cluster.address(0)) ++elsewhere;
    return true;
  });
  CHECK(second_hops(cluster, client) > 100);
  CHECK(elsewhere == 0);
}

TEST_CASE("a read survives each kind of failure of its server") {
  Cluster cluster;
  dht::Table& client = cluster.add_client();
  const std::size_t victim = a_follower(cluster);
  const std::string key = key_at(cluster, victim);
  client.put(key, "kept");
  second_hops(cluster, client);
  SUBCASE("process") { cluster.crash(victim); }
  SUBCASE("machine") { cluster.crash(victim, Crash::machine); }
  SUBCASE("pause") { cluster.pause(victim); }
  SUBCASE("only the client's path") { cluster.network().cut_one_way(cluster.address(victim), first_client()); }
  SUBCASE("only the members' paths") {
    for (const std::size_t other : {(victim + 1) % 3, (victim + 2) % 3})
      cluster.network().cut(cluster.address(victim), cluster.address(other));
    cluster.run_for(1s);
  }
  const dht::Instant start = cluster.timeline().now();
  CHECK(value_of(client, key) == "kept");
  CHECK(cluster.timeline().now() - start < 2500ms);
}

TEST_CASE("a client with short deadlines leaves a silent server, too") {
  Cluster cluster;
  dht::Table& client = cluster.add_client();
  const std::size_t victim = a_follower(cluster);
  const std::string key = key_at(cluster, victim);
  second_hops(cluster, client);
  cluster.network().cut_one_way(cluster.address(victim), first_client());
  std::error_code error = Errc::not_applied;
  for (int attempt = 0; error && attempt < 30; ++attempt)
    client.get(key, {.deadline = 50ms}, error);
  CHECK_FALSE(error);
}

TEST_CASE("a client does not stay with a seed that is cut off from its cluster") {
  Cluster cluster;
  const std::size_t victim = a_follower(cluster);
  const std::string key = key_at(cluster, 3 - victim);
  for (const std::size_t other : {(victim + 1) % 3, (victim + 2) % 3})
    cluster.network().cut(cluster.address(victim), cluster.address(other));
  cluster.run_for(5s);
  dht::Table& client = cluster.add_client({.servers = to_string(cluster.address(victim))});
  CHECK(client.increment(key, 1, {.deadline = 1s}) == 1);
}

TEST_CASE("a node that has left loses its lock, and gets none") {
  Cluster cluster;
  const std::string key = key_at(cluster, 2);
  const dht::Lock lock{cluster.table(2), key};
  REQUIRE_FALSE(cluster.leave_and_wait(2));
  const dht::Lock next{cluster.table(0), key};
  CHECK_FALSE(lock.is_held());
  CHECK_THROWS_WITH(static_cast<void>(dht::Lock::try_acquire(cluster.table(2), "other")),
                    doctest::Contains("has left its cluster"));
}

TEST_CASE("a write that a node without a lease holds goes to the new primary") {
  Cluster cluster;
  dht::Table& client = cluster.add_client();
  const std::size_t victim = a_follower(cluster);
  const std::string key = key_at(cluster, victim);
  second_hops(cluster, client);
  for (const std::size_t other : {(victim + 1) % 3, (victim + 2) % 3})
    cluster.network().cut(cluster.address(victim), cluster.address(other));
  cluster.run_for(1s);
  CHECK(client.increment(key) == 1);
}

TEST_CASE("a waiting read follows a failover, and blocks no other request") {
  Cluster cluster;
  dht::Table& client = cluster.add_client();
  const std::size_t victim = a_follower(cluster);
  const std::string key = key_at(cluster, victim);
  second_hops(cluster, client);
  std::optional<dht::Entry> seen;
  bool is_answered = false;
  client.wait_for_change(key, 0, 1h, [&](std::error_code, std::optional<dht::Entry> entry) {
    is_answered = true;
    seen = std::move(entry);
  });
  CHECK(value_of(client, key) == "nothing");
  cluster.run_for(150s);
  CHECK_FALSE(is_answered);
  cluster.crash(victim, Crash::machine);
  cluster.run_for(3s);
  client.put(key, "new");
  CHECK(cluster.run_until([&] { return seen.has_value(); }, 1s));
  CHECK_FALSE(client.wait_for_change(key, dht::version_of(seen), 2s));
}

TEST_CASE("a client never repeats a write whose reply is lost") {
  Cluster cluster;
  dht::Table& client = cluster.add_client();
  second_hops(cluster, client);
  cluster.network().set_filter([&](const dht::Address&, const dht::Address& to, dht::Lane, dht::Frame frame) {
    return to != first_client() || dht::wire::MessageType{frame.type} != dht::wire::MessageType::transact_reply;
  });
  CHECK(client.increment("counter") == 1);
  cluster.run_for(10s);
  CHECK(value_of(client, "counter") == "1");
}

TEST_CASE("a client takes no answer from a node that has left") {
  Cluster cluster{{.node = {.partitions = 64, .refuse_after_leave = false}}};
  const std::size_t leaver = a_follower(cluster);
  const std::string key = key_at(cluster, leaver);
  const std::string address = to_string(cluster.address(leaver));
  dht::Table& client = cluster.add_client({.servers = address});
  dht::Table& confined = cluster.add_client({.servers = address, .use_advertised_addresses = false});
  client.put(key, "old");
  CHECK(value_of(confined, key) == "old");
  REQUIRE_FALSE(cluster.leave_and_wait(leaver));
  cluster.table(3 - leaver).put(key, "new");
  CHECK(value_of(client, key) == "new");
  for (dht::Table* const table : {&confined, &cluster.add_client({.servers = address, .on_new_cluster = [] {}})}) {
    std::error_code error;
    table->put(key, "lost", error);
    CHECK(error == Errc::conflict);
    CHECK(table->explain(error).starts_with(address + " has left its cluster"));
  }
  CHECK(read(cluster, leaver, key) == "old");
}

TEST_CASE("a client follows a restarted cluster only if it may, and says so") {
  Cluster cluster{{.nodes = 1}};
  int new_clusters = 0;
  dht::Table& strict = cluster.add_client();
  dht::Table& following = cluster.add_client({.on_new_cluster = [&] { ++new_clusters; }});
  strict.put("key", "old");
  CHECK(value_of(following, "key") == "old");
  cluster.crash(0);
  cluster.run_for(1s);
  cluster.restart(0);
  CHECK_THROWS_WITH(strict.get("key"), doctest::Contains("node0:9876 belongs to another cluster"));
  CHECK(value_of(following, "key") == "nothing");
  CHECK(new_clusters == 1);
}

TEST_CASE("a client that has failed often follows a restarted cluster without a conflict") {
  Cluster cluster{{.nodes = 1}};
  dht::Table& client = cluster.add_client({.on_new_cluster = [] {}});
  client.put("key", "old");
  cluster.crash(0);
  std::error_code error;
  client.get("key", {.deadline = 5s}, error);
  cluster.restart(0);
  CHECK(value_of(client, "key") == "nothing");
}

TEST_CASE("a client prefers its cluster to a seed that was restarted alone") {
  Cluster cluster;
  const std::size_t victim = a_follower(cluster);
  const std::string key = key_at(cluster, victim);
  dht::Table& client = cluster.add_client({.servers = to_string(cluster.address(victim)), .on_new_cluster = [] {}});
  client.put(key, "kept");
  cluster.crash(victim);
  cluster.run_for(10ms);
  cluster.restart(victim);
  CHECK(value_of(client, key) == "kept");
}

TEST_CASE("a client waits for a durable cluster that restarts") {
  Cluster cluster{{.nodes = 1, .durable = true}};
  dht::Table& client = cluster.add_client();
  client.put("key", "kept");
  cluster.crash(0);
  std::error_code error;
  const dht::Instant start = cluster.timeline().now();
  client.get("key", {.deadline = 2s}, error);
  CHECK(error == Errc::unreachable);
  CHECK(cluster.timeline().now() - start < 2010ms);
  cluster.restart(0);
  CHECK(value_of(client, "key") == "kept");
}

TEST_CASE("a client cancels, and keeps its limits") {
  Cluster cluster;
  dht::Table& client = cluster.add_client({.max_requests_in_flight = 2});
  std::vector<std::error_code> errors;
  const auto note = [&](std::error_code error, const auto&) { errors.push_back(error); };
  client.cancel(client.put("key", "unsent", note));
  client.get("key");
  const dht::OperationId read = client.wait_for_change("key", 0, 1h, note);
  const dht::OperationId write = client.put("other", "sent", note);
  client.get("key", note);
  client.cancel(read);
  client.cancel(write);
  client.get("", note);
  client.list(0, {.only_own = true}, note);
  const std::vector<std::error_code> expected{Errc::cancelled,       Errc::overloaded,       Errc::cancelled,
                                              Errc::outcome_unknown, Errc::invalid_argument, Errc::invalid_argument};
  CHECK(errors == expected);
  CHECK(value_of(client, "key") == "nothing");
}

TEST_CASE("a lock on a client survives the crash of any member, and is lost with the network") {
  for (const std::size_t victim : {0U, 1U, 2U}) {
    Cluster cluster;
    dht::Table& client = cluster.add_client();
    dht::Table& rival = cluster.add_client();
    int losses = 0;
    const dht::Lock lock{client, "lock", {.on_lost = [&] { ++losses; }}};
    cluster.run_for(1900ms);
    cluster.crash(victim, Crash::machine);
    cluster.run_for(1min);
    CHECK(lock.is_held());
    CHECK_FALSE(dht::Lock::try_acquire(rival, "lock"));
    for (std::size_t i = 0; i < cluster.size(); ++i)
      cluster.network().cut(first_client(), cluster.address(i));
    const dht::Lock next{rival, "lock"};
    CHECK(losses == 1);
    CHECK_FALSE(lock.is_held());
    CHECK(next.token() > lock.token());
  }
}

}  // namespace
}  // namespace scenario::clients
