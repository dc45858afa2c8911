// The Sentinel port on virtual time: all nodes name one master, and keep it until it stops or fails.
#include "redis/topology/sentinel_port.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <memory>
#include <random>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include <dht/detail/node_hooks.h>
#include <dht/testing/cluster.h>

#include "admin/node_cluster_admin.h"
#include "node/member_queries.h"
#include "support/redis_wire.h"

namespace dhtd::testing::sentinel_port_test {
namespace {

using namespace std::chrono_literals;

/// One more member, which leads at first, has no Sentinel port.
constexpr std::array<std::size_t, 3> kSentinels{1, 2, 3};
constexpr std::string_view kAskMaster = "SENTINEL get-master-addr-by-name shop";

struct SentinelNode {
  SentinelNode(dht::testing::Cluster& cluster, dht::Node& node, const SharedOptions& options)
      : admin(node, ""),
        service(node, admin, limits, options),
        port(admin, dht::detail::NodeHooks::inspection(node).queries, {},
             [&cluster] { return cluster.timeline().now(); }, {}) {
    service.sentinel_port = &port;
    dht::detail::NodeHooks::inspection(node).queries.set_answerer(
        [this](const std::string& question, auto reply) { reply(port.answer(question)); });
  }
  std::string ask(std::string_view lines) { return RedisWire(service, redis::View::sentinel).ask(lines); }

  listener::ConnectionLimits limits;
  NodeClusterAdmin admin;
  TestService service;
  redis::SentinelPort port;
};

enum class Fault : std::uint8_t { stop, crash, cut, pause, count };

struct Sentinels {
  explicit Sentinels(std::uint64_t seed = 1, const SharedOptions& options = {})
      : cluster({.nodes = 4,
                 .seed = seed,
                 .node = {.partitions = 4},
                 .durable = true,
                 .on_new_process = [](const dht::testing::NewProcess& process) {
                   if (process.node != 0) process.options.metadata = redis::metadata_for({}, {}, "26379");
                   return nullptr;
                 }}) {
    for (const std::size_t i : kSentinels)
      nodes[i] = std::make_unique<SentinelNode>(cluster, cluster.node(i), options);
    run_for(1s);
  }

  /// Returns all replies that clients have got meanwhile. They use a name with a blank, which is not announced.
  std::set<std::string> run_for(dht::Duration time) {
    std::set<std::string> replies;
    for (; time > 0s; time -= 100ms) {
      cluster.run_for(100ms);
      for (const std::size_t i : kSentinels) {
        if (nodes[i] && !cluster.is_paused(i))
          replies.insert(nodes[i]->ask("SENTINEL get-master-addr-by-name \"a b\""));
      }
    }
    replies.erase("");
    return replies;
  }
  std::string reply_for(std::size_t node) const {
    return resp_command({cluster.address(node).host, std::to_string(cluster.address(node).port)});
  }
  std::size_t master_at(std::size_t asked) {
    const std::string reply = nodes[asked]->ask(kAskMaster);
    const auto found = std::ranges::find(kSentinels, reply, [this](std::size_t i) { return reply_for(i); });
    REQUIRE(found != kSentinels.end());
    return *found;
  }
  std::string switch_message(std::size_t from, std::size_t to) const {
    return resp_command({"pmessage", "*master", "+switch-master",
                         redis::switch_announcement("shop", cluster.address(from), cluster.address(to))});
  }
  void begin(Fault fault, std::size_t node) {
    if (fault == Fault::pause) return cluster.pause(node);
    if (fault == Fault::cut) {
      for (std::size_t other = 0; other < cluster.size(); ++other) {
        if (other != node) cluster.network().cut(cluster.address(node), cluster.address(other));
      }
      return;
    }
    if (fault == Fault::stop && nodes[node]) nodes[node]->port.begin_stop();
    cluster.run_for(50ms);
    fault == Fault::stop ? cluster.stop(node) : cluster.crash(node, dht::testing::MemoryNetwork::Crash::machine);
    nodes[node].reset();
  }
  void end(Fault fault, std::size_t node) {
    if (fault == Fault::pause) return cluster.resume(node);
    if (fault == Fault::cut) return cluster.network().heal();
    cluster.restart(node);
    if (node != 0) nodes[node] = std::make_unique<SentinelNode>(cluster, cluster.node(node), SharedOptions());
  }

  dht::testing::Cluster cluster;
  std::array<std::unique_ptr<SentinelNode>, 4> nodes;
};

TEST_CASE("only a fault of the master changes the choice, and each Sentinel announces that once") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    Sentinels lab(seed);
    std::mt19937_64 random(seed);
    for (int round = 0; round < 8; ++round) {
      const std::size_t before = lab.master_at(1);
      const std::size_t victim = round % 2 == 0 ? random() % 4 : before;
      const auto fault = static_cast<Fault>(random() % static_cast<unsigned>(Fault::count));
      const std::size_t witness = victim % 3 + 1;
      INFO("seed ", seed, ", round ", round, ", fault ", static_cast<int>(fault), ", victim ", victim);
      RedisWire subscriber(lab.nodes[witness]->service, redis::View::sentinel);
      subscriber.ask("PSUBSCRIBE *master");
      lab.run_for(500ms);
      lab.begin(fault, victim);
      std::set<std::string> named = lab.run_for(5s);
      const std::size_t after = lab.master_at(witness);
      CHECK((after != before) == (victim == before));
      named.insert(lab.reply_for(before));
      CHECK(named == std::set{lab.reply_for(before), lab.reply_for(after)});
      lab.end(fault, victim);
      CHECK(lab.run_for(5s) == std::set{lab.reply_for(after)});
      CHECK(subscriber.receive() == (after == before ? "" : lab.switch_message(before, after)));
    }
  }
}

TEST_CASE_FIXTURE(Sentinels, "a stopping master tells its own subscribers the successor, for a name asked elsewhere") {
  const std::size_t before = master_at(1);
  run_for(1s);
  std::array<std::unique_ptr<RedisWire>, 4> subscribers;
  for (const std::size_t i : kSentinels) {
    subscribers[i] = std::make_unique<RedisWire>(nodes[i]->service, redis::View::sentinel);
    subscribers[i]->ask("PSUBSCRIBE *master");
  }
  nodes[before]->port.begin_stop();
  cluster.run_for(50ms);
  for (const std::size_t i : kSentinels)
    CHECK(subscribers[i]->receive() == switch_message(before, master_at(before % 3 + 1)));
}

TEST_CASE_FIXTURE(Sentinels, "a leaving master tells its own subscribers the successor") {
  const std::size_t before = master_at(1);
  run_for(1s);
  RedisWire subscriber(nodes[before]->service, redis::View::sentinel);
  subscriber.ask("PSUBSCRIBE *master");
  cluster.network().set_latency(30ms, 30ms);  // so that the leave outlasts the election
  cluster.node(before).leave([](auto&&...) {});
  std::string heard;
  for (int step = 0; step < 30; ++step) {
    run_for(100ms);
    heard += subscriber.receive();
  }
  CHECK(heard == switch_message(before, master_at(before % 3 + 1)));
}

TEST_CASE_FIXTURE(Sentinels, "an unready Sentinel closes connections without a reply") {
  RedisWire subscriber(nodes[1]->service, redis::View::sentinel);
  subscriber.ask("SUBSCRIBE +switch-master");
  redis::View view = redis::View::sentinel;
  SUBCASE("cut off") { begin(Fault::cut, 1); }
  SUBCASE("left") { REQUIRE_FALSE(cluster.leave_and_wait(1)); }
  SUBCASE("left, on the data port") {
    REQUIRE_FALSE(cluster.leave_and_wait(1));
    view = redis::View::one_redis;
  }
  run_for(nodes[1]->admin.deadline() + 2s);
  RedisWire client(nodes[1]->service, view);
  if (view == redis::View::one_redis) CHECK(client.ask("PING") == "+PONG\r\n");
  CHECK(client.ask(view == redis::View::sentinel ? "PING" : "GET k").empty());
  CHECK(client.session().end() != listener::SessionEnd::none);
  CHECK(subscriber.receive().empty());
  CHECK(subscriber.session().end() != listener::SessionEnd::none);
}

TEST_CASE_FIXTURE(Sentinels, "a command waits while a ready node asks for the master") {
  const std::size_t master = master_at(1);
  cluster.run_for(2s);
  RedisWire client(nodes[1]->service, redis::View::sentinel);
  CHECK(client.ask(kAskMaster).empty());
  cluster.run_for(50ms);
  CHECK(client.receive() == reply_for(master));
}

TEST_CASE("the Sentinel port serves no data, and every token may subscribe to its own channels") {
  Sentinels lab(1, kWithTokens);
  SentinelNode& node = *lab.nodes[1];
  CHECK(node.ask(kAskMaster).starts_with("-NOAUTH"));
  for (const std::string command : {"GET k", "PUBLISH +switch-master x", "MULTI", "SELECT 1", "FLUSHALL"})
    CHECK(node.ask("AUTH operate\n" + command).starts_with("+OK\r\n-ERR unknown command"));
  CHECK(node.ask("AUTH operate\nPSUBSCRIBE __key*__:*").starts_with("+OK\r\n-ERR nothing was subscribed"));
  CHECK(node.ask("AUTH shop\nINFO").find("redis_mode:sentinel") != std::string::npos);
  CHECK(node.ask("AUTH shop\nSENTINEL sentinels x").starts_with("+OK\r\n*2\r\n"));
  RedisWire subscriber(node.service, redis::View::sentinel);
  CHECK(subscriber.ask("AUTH shop\nSUBSCRIBE +switch-master +replica-reconf-done").ends_with(":2\r\n"));
  RedisWire publisher(node.service);
  publisher.send("AUTH operate\nPUBLISH +switch-master x\n");
  lab.run_for(1s);
  CHECK(publisher.receive() == "+OK\r\n:0\r\n");
  CHECK(subscriber.receive().empty());
}

TEST_CASE("the address of a Sentinel port follows port maps, and leaves the other addresses readable") {
  dht::NodeRecord node{.address = {"inner", 1}, .metadata = redis::metadata_for({"map", 7000}, "outer:2", "[::1]:3")};
  CHECK(node.metadata == "redis-cluster-port=7000 redis=outer:2 sentinel=[::1]:3 host=map");
  CHECK(redis::sentinel_address_of(node) == dht::Address{"::1", 3});
  node.metadata = redis::metadata_for({}, "outer:2", "4");
  CHECK(redis::sentinel_address_of(node) == dht::Address{"outer", 4});
  CHECK_FALSE(redis::sentinel_address_of({}));
}

TEST_CASE("gossip survives its encoding, and damaged gossip is refused or well-formed") {
  std::mt19937_64 random(1);
  const auto coin = [&random] { return random() % 2 == 0; };
  for (int i = 0; i < 500; ++i) {
    const redis::SentinelGossip gossip{{random()}, {random()}, {random(), random(), {random()}, coin()},
                                       coin(),     coin(),     {std::to_string(random())}};
    std::string bytes = encode_gossip(gossip);
    CHECK(redis::decode_gossip(bytes) == gossip);
    CHECK_FALSE(redis::decode_gossip(bytes.substr(0, bytes.size() - 1)));
    bytes[random() % bytes.size()] = static_cast<char>(random());
    if (const auto damaged = redis::decode_gossip(bytes))
      CHECK(redis::decode_gossip(encode_gossip(*damaged)) == damaged);
  }
}

}  // namespace
}  // namespace dhtd::testing::sentinel_port_test
