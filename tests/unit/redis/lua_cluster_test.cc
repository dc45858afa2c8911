// Scripts and sorted sets in a cluster on virtual time: hot keys, crashes and pauses.
#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/detail/node_hooks.h>
#include <dht/testing/cluster.h>

#include "../../tenant_partitioner.h"
#include "admin/node_cluster_admin.h"
#include "node/member_queries.h"
#include "redis/scripts/script_text.h"
#include "support/lua_service.h"
#include "support/redis_wire.h"

namespace dhtd::testing::lua_cluster_test {
namespace {

using namespace std::chrono_literals;

struct LuaNode {
  LuaNode(dht::testing::Cluster& cluster, std::size_t number, const SharedOptions& options)
      : admin(cluster.node(number), ""),
        service(cluster.node(number), admin, limits, options),
        lua(service, cluster.scheduler(number), dht::detail::NodeHooks::inspection(cluster.node(number)).queries) {
    service.accounts = &service.control;
    service.now = [&cluster] { return cluster.timeline().now(); };
    dht::detail::NodeHooks::inspection(cluster.node(number))
        .queries.set_answerer(
            [this](const std::string& question, auto reply) { lua.router.answer(question, std::move(reply)); });
  }

  listener::ConnectionLimits limits;
  NodeClusterAdmin admin;
  TestService service;
  LuaService lua;
  std::deque<RedisWire> clients;
};

/// Three nodes with a round trip of 2 ms. Node 0 is the primary of `key`, unless the partitioner is custom.
struct LuaCluster {
  explicit LuaCluster(std::uint64_t seed = 1, dht::testing::ProcessHook hook = {}, const SharedOptions& options = {})
      : cluster({.seed = seed, .node = {.partitions = 16}, .on_new_process = std::move(hook)}) {
    cluster.network().set_latency(900us, 1100us);
    for (std::size_t number = 0; number < 3; ++number)
      nodes.emplace_back(cluster, number, options).clients.emplace_back(nodes.back().service);
    const dht::NodeId first = cluster.node(0).id();
    while (redis::primary_of_slot(*cluster.node(0).map(), dht::hash_slot(key)).value_or(first) != first)
      key += 'x';
  }
  ~LuaCluster() {
    for (std::size_t number = 0; number < 3; ++number) {
      if (cluster.is_running(number)) cluster.stop(number);
    }
  }
  LuaCluster(const LuaCluster&) = delete;
  LuaCluster& operator=(const LuaCluster&) = delete;

  std::string await_reply(std::size_t node) {
    RedisWire& wire = nodes[node].clients.front();
    std::string reply;
    cluster.run_until([&] { return !(reply += wire.receive()).empty(); }, 60s);
    return reply;
  }
  std::string ask(std::size_t node, std::initializer_list<std::string_view> words) {
    nodes[node].clients.front().send(resp_command(words));
    return await_reply(node);
  }

  std::deque<LuaNode> nodes;
  dht::testing::Cluster cluster;
  std::string key = "k";
};

/// Reads and then writes, so a lost race would lose a count.
constexpr std::string_view kCount =
    "local n = (redis.call('zscore', KEYS[1], 'hits') or 0) + 1 redis.call('zadd', KEYS[1], n, 'hits') return n";

/// Seven clients on each node, each as fast as it can. One client of node 1 uses the plain command.
struct HotKey {
  explicit HotKey(LuaCluster& its_lab, bool has_plain_client) : lab(its_lab) {
    for (std::size_t number = 0; number < 21; ++number) {
      LuaNode& node = lab.nodes[number % 3];
      const bool is_plain = has_plain_client && number == 1;
      clients.push_back(
          {number % 3, &node.clients.emplace_back(node.service),
           is_plain ? resp_command({"ZINCRBY", lab.key, "1", "hits"}) : resp_command({"EVAL", kCount, "1", lab.key})});
    }
  }

  void run_until_counted(std::size_t goal) {
    const auto step = [&] {
      for (Client& client : clients) {
        if (lab.cluster.is_running(client.node)) take_reply(client);
      }
      return counts.size() >= goal;
    };
    REQUIRE(lab.cluster.run_until(step, 60s));
  }

  struct Client {
    std::size_t node;
    RedisWire* wire;
    std::string command;
    bool is_waiting = false;
  };

  void take_reply(Client& client) {
    const std::string reply = client.wire->receive();
    if (reply.empty() && client.is_waiting) return;
    if (reply.starts_with("-OUTCOMEUNKNOWN")) {
      ++unknown;
    } else if (!reply.empty()) {
      REQUIRE_MESSAGE(!reply.starts_with('-'), reply);
      CHECK(counts.insert(std::stoul(reply.substr(reply.starts_with(':') ? 1 : reply.find('\n') + 1))).second);
      ++shares.at(client.node);
    }
    client.is_waiting = true;
    client.wire->send(client.command);
  }

  LuaCluster& lab;
  std::vector<Client> clients;
  std::set<std::size_t> counts;
  std::array<std::size_t, 3> shares{};
  std::size_t unknown = 0;
};

TEST_CASE("on a hot key no node gets less than half of its share, and many scripts share a round trip") {
  LuaCluster lab;
  HotKey hot(lab, false);
  const dht::Instant began = lab.cluster.timeline().now();
  hot.run_until_counted(600);
  CHECK(std::ranges::min(hot.shares) >= 100);
  CHECK(*hot.counts.rbegin() <= hot.counts.size() + hot.clients.size());
  CHECK(lab.cluster.timeline().now() - began < 300ms);
}

TEST_CASE("each acknowledged script counts once, also beside plain commands and through a crash of the primary") {
  using Crash = dht::testing::MemoryNetwork::Crash;
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    LuaCluster lab(seed);
    HotKey hot(lab, true);
    hot.run_until_counted(50 + 7 * seed);
    lab.cluster.crash(0, seed % 2 == 0 ? Crash::process : Crash::machine);
    const dht::Instant crashed = lab.cluster.timeline().now();
    hot.run_until_counted(200);
    CHECK(lab.cluster.timeline().now() - crashed < 3500ms);
    CHECK(*hot.counts.rbegin() <= hot.counts.size() + hot.unknown + hot.clients.size());
    lab.cluster.run_for(1s);
    CHECK(std::stoul(lab.ask(1, {"EVAL", kCount, "1", lab.key}).substr(1)) > *hot.counts.rbegin());
  }
}

TEST_CASE("a primary that was paused does not run a script that has run elsewhere meanwhile") {
  LuaCluster lab;
  for (const char* count : {":1\r\n", ":2\r\n"})
    REQUIRE(lab.ask(1, {"EVAL", kCount, "1", lab.key}) == count);
  lab.cluster.pause(0);
  CHECK(lab.ask(1, {"EVAL", kCount, "1", lab.key}) == ":3\r\n");
  lab.cluster.resume(0);
  lab.cluster.run_for(10s);
  CHECK(lab.ask(1, {"ZSCORE", lab.key, "hits"}) == "$1\r\n3\r\n");
}

TEST_CASE("below protocol 7, a primary that was paused does not run a script whose client has given up") {
  LuaCluster lab(1, [](const dht::testing::NewProcess& process) {
    process.options.keep_protocol = true;
    return nullptr;
  });
  REQUIRE(lab.cluster.node(1).map()->least_protocol < dht::kSharedKeysProtocol);
  for (const char* count : {":1\r\n", ":2\r\n"})
    REQUIRE(lab.ask(1, {"EVAL", kCount, "1", lab.key}) == count);
  lab.cluster.pause(0);
  CHECK(lab.ask(1, {"EVAL", kCount, "1", lab.key}).starts_with("-OUTCOMEUNKNOWN"));
  lab.cluster.resume(0);
  lab.cluster.run_for(10s);
  CHECK(lab.ask(1, {"ZSCORE", lab.key, "hits"}) == "$1\r\n2\r\n");
}

TEST_CASE("a locked key fails neither other clients' scripts nor the other commands of its pipeline") {
  LuaCluster lab(1, [](const dht::testing::NewProcess& process) {
    process.options.replicas = 1;
    return nullptr;
  });
  std::string home = "home";
  while (redis::primary_of_slot(*lab.cluster.node(0).map(), dht::hash_slot(home)) != lab.cluster.node(2).id())
    home += 'x';
  const std::string tag = '{' + lab.key + '}';
  LuaNode& node = lab.nodes[1];
  REQUIRE(lab.ask(1, {"MSET", home, "0", lab.key, "0"}) == "+OK\r\n");  // opens the connections
  lab.cluster.run_for(100ms);
  node.clients.emplace_back(node.service).send(resp_command({"MSET", home, "1", lab.key, "1"}));
  lab.cluster.run_for(2500us);  // the prepare is on its way
  lab.cluster.pause(2);
  REQUIRE(lab.ask(1, {"GET", lab.key}).starts_with("-TRYAGAIN"));
  REQUIRE(lab.cluster.node(0).status().oldest_intent.has_value());

  std::string commands = resp_command({"INCR", tag + "a"}) + resp_command({"INCR", tag + "b"});
  commands += resp_command({"INCR", lab.key});
  node.clients.emplace_back(node.service).send(commands);
  for (const std::string& key : {tag + "c", lab.key, tag + "d", tag + "e"})
    node.clients.emplace_back(node.service).send(resp_command({"EVAL", kCount, "1", key}));
  std::vector<std::string> replies(node.clients.size());
  for (int step = 0; step < 200; ++step) {
    lab.cluster.run_for(50ms);
    for (std::size_t i = 2; i < replies.size(); ++i)
      replies[i] += node.clients[i].receive();
  }
  CHECK(replies[2].starts_with(":1\r\n:1\r\n-TRYAGAIN"));
  CHECK(replies[4].starts_with("-TRYAGAIN"));
  CHECK(replies[3] + replies[5] + replies[6] == repeated(":1\r\n", 3));
}

TEST_CASE("a node that hands its slots over gives back the scripts that wait, and does not run them later") {
  LuaCluster lab;
  REQUIRE(lab.ask(1, {"EVAL", kCount, "1", lab.key}) == ":1\r\n");
  LuaService& busy = lab.nodes[0].lua;
  busy.holds_tasks = true;
  lab.nodes[1].clients.front().send(resp_command({"EVAL", kCount, "1", lab.key}));
  REQUIRE(lab.cluster.run_until([&] { return !busy.held_tasks.empty(); }, 1s));
  SUBCASE("when it begins to stop") { busy.router.begin_stop(); }
  SUBCASE("after the hand-over") {
    const dht::testing::PendingStatus hand_over = lab.cluster.step_aside(0);
    REQUIRE(lab.cluster.run_until([&] { return hand_over.is_done(); }, 3s));
    busy.router.give_back_calls();
  }
  CHECK(lab.await_reply(1) == ":2\r\n");
  busy.holds_tasks = false;
  busy.held_tasks.front()();
  lab.cluster.run_for(1s);
  CHECK(lab.ask(2, {"ZSCORE", lab.key, "hits"}) == "$1\r\n2\r\n");
}

TEST_CASE("a forwarded script has its token's share at the primary, and its client's node learns its keys") {
  LuaCluster lab(1, {}, kWithTokens);
  const std::string found = '{' + lab.key + "}found";
  lab.ask(1, {"AUTH", "write"});
  CHECK(lab.ask(1, {"EVAL", "return redis.call('incr', ARGV[1])", "1", lab.key, found}) == ":1\r\n");
  const access::Account& account = lab.nodes[0].service.control.account_named("write");
  CHECK(account.token().name == "write");
  CHECK(lab.nodes[0].lua.tenants == std::vector<dht::base::Tenant>(1, &account));
  CHECK(std::ranges::count(lab.nodes[1].service.recorder->samples().first, found, &activity::KeySample::key) == 1);
}

TEST_CASE("a script with a large reply takes effect once, on its client's node") {
  LuaCluster lab;
  REQUIRE(lab.ask(1, {"INCR", lab.key}) == ":1\r\n");
  CHECK(lab.ask(1, {"EVAL", "return ('x'):rep(2e5) .. redis.call('incr', KEYS[1])", "1", lab.key}).ends_with("x2\r\n"));
  CHECK(lab.ask(2, {"GET", lab.key}) == "$1\r\n2\r\n");
}

TEST_CASE("a loaded script is known to all members, and runs here if the primary has no Lua") {
  LuaCluster lab;
  const std::string sha1 = redis::sha1_of(kCount);
  lab.ask(1, {"SCRIPT", "LOAD", kCount});
  CHECK(lab.ask(2, {"EVALSHA", sha1, "1", lab.key}) == ":1\r\n");
  dht::detail::NodeHooks::inspection(lab.cluster.node(0)).queries.set_answerer({});
  CHECK(lab.ask(2, {"EVALSHA", sha1, "1", lab.key}) == ":2\r\n");
  lab.ask(1, {"SCRIPT", "FLUSH"});
  CHECK(lab.ask(2, {"EVALSHA", sha1, "1", lab.key}).starts_with("-NOSCRIPT"));
}

TEST_CASE("with one-slot, a script across the partitions of a slot changes nothing, and the others run") {
  const TenantPartitioner tenants;
  LuaCluster served(1, [&](const dht::testing::NewProcess& process) {
    process.parts.partitioner = &tenants;
    return nullptr;
  });
  LuaNode& node = served.nodes[0];
  node.admin.set_partitioner(&tenants);
  node.service.exec_needs_one_slot = true;
  const std::string_view script = "redis.call('incr', KEYS[1]) return redis.call('incr', ARGV[1])";
  CHECK(served.ask(0, {"EVAL", script, "2", "a/{x}", "b/{x}", "a/{x}"}).starts_with("-CROSSSLOT "));
  node.clients.emplace_back(node.service).send(resp_command({"EVAL", script, "1", "a/{x}", "b/{x}"}));
  for (const std::string_view key : {"a/{x}", "b/{x}"})
    node.clients.emplace_back(node.service).send(resp_command({"EVAL", script, "1", key, key}));
  served.cluster.run_for(1s);
  CHECK(node.clients[1].receive().starts_with("-CROSSSLOT "));
  CHECK(node.clients[2].receive() == ":2\r\n");
  CHECK(node.clients[3].receive() == ":2\r\n");
}

}  // namespace
}  // namespace dhtd::testing::lua_cluster_test
