// What clients of Redis Cluster see, while nodes crash and leave.
#include <doctest/doctest.h>

#include "redis/command_table.h"
#include "support/served_cluster.h"

namespace dhtd::testing {
namespace {

using namespace std::chrono_literals;

bool names_port(const std::string& reply, int port) {
  return reply.find(':' + std::to_string(port)) != std::string::npos;
}

TEST_CASE_FIXTURE(ServedCluster, "a cluster client gets one hint a second, and a plain client gets none") {
  const std::string key = key_at(2);
  const std::string hint =
      "-MOVED " + std::to_string(dht::hash_slot(key)) + ' ' + cluster.address(2).host + ":7002\r\n";
  CHECK(ask(routed, "INCR " + key_at(1)) == ":1\r\n");
  CHECK(ask(routed, "INCR " + key) == hint);
  CHECK(ask(routed, "INCR " + key_at(0)) == ":1\r\n");
  cluster.run_for(100ms);
  CHECK(ask(routed, "INCR " + key) == ":1\r\n");
  cluster.run_for(1s);
  CHECK(ask(routed, "INCR " + key) == hint);
  CHECK(ask(plain, "INCR " + key) == ":2\r\n");
}

TEST_CASE_FIXTURE(ServedCluster, "no command overtakes a redirected command on its slot") {
  const std::string key = key_at(2);
  CHECK(ask(routed, "SET " + key + " 1\nSET " + key + " 2").starts_with("+OK\r\n-MOVED "));
  CHECK(ask(routed, "SET " + key + " 3").starts_with("-MOVED "));
  CHECK(cluster.table(0).get(key)->value == "1");
}

TEST_CASE_FIXTURE(ServedCluster, "a transaction is passed on, and not redirected") {
  CHECK(ask(routed, "MULTI\nINCR " + key_at(2) + "\nEXEC") == "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
}

TEST_CASE_FIXTURE(ServedCluster, "no reply names a primary that has just crashed") {
  const std::string key = key_at(2);
  REQUIRE(names_port(ask(routed, "CLUSTER SLOTS"), 7002));
  cluster.crash(2);
  SUBCASE("a command") { CHECK(ask(routed, "INCR " + key) == ":1\r\n"); }
  SUBCASE("the slots") {
    const std::string slots = ask(routed, "CLUSTER SLOTS");
    CHECK(names_port(slots, 7000));
    CHECK_FALSE(names_port(slots, 7002));
  }
}

TEST_CASE_FIXTURE(ServedCluster, "a node that has left sends cluster clients back, until it joins again") {
  const std::string key = key_at(1);
  service.cluster.current();
  REQUIRE_FALSE(cluster.leave_and_wait(1));
  for (const std::string& command : {"INCR " + key, "INCR " + key, std::string("MSET a 1 b 1")})
    CHECK(ask(routed, command).starts_with("-MOVED "));
  CHECK_FALSE(names_port(ask(routed, "CLUSTER NODES"), 7001));
  REQUIRE_FALSE(cluster.join_and_wait(1, 0));
  CHECK(ask(routed, "INCR " + key_at(1)) == ":1\r\n");
}

TEST_CASE_FIXTURE(ServedCluster, "commands on the whole table mean this node's partitions for a cluster client") {
  for (const std::size_t node : {0U, 1U, 2U})
    cluster.table(0).put(key_at(node), "x");
  CHECK(ask(plain, "DBSIZE") == ":3\r\n");
  CHECK(ask(routed, "KEYS *") == resp_command({key_at(1)}));
  CHECK(ask(routed, "DBSIZE\nFLUSHDB") == ":1\r\n+OK\r\n");
  CHECK(ask(plain, "DBSIZE") == ":2\r\n");
}

TEST_CASE_FIXTURE(ServedCluster, "a node that has no cluster yet answers every command that does not block") {
  dht::Node& seeker = cluster.node(cluster.add_node({.join = "nowhere:9876", .partitions = 16}));
  const NodeClusterAdmin its_admin(seeker, "");
  TestService its_service(seeker, its_admin, limits);
  for (const redis::Command& command : redis::all_commands()) {
    if (command.block != nullptr) continue;
    std::string line(command.name);
    std::ranges::replace(line, '|', ' ');
    for (int words = 0; words < 4; ++words, line += " 1") {
      CAPTURE(line);
      CHECK_FALSE(RedisWire(its_service, redis::View::cluster).ask(line).empty());
    }
  }
  RedisWire wire(its_service);
  CHECK(wire.ask("SET a 1").starts_with("-TRYAGAIN "));
  CHECK(wire.ask("MSETNX a 1 b 2").starts_with("-TRYAGAIN "));
  CHECK(wire.ask("INFO").find("loading:1") != std::string::npos);
  CHECK(wire.ask("BLPOP a 0").empty());
  CHECK(its_service.blocked_clients == 1);
}

}  // namespace
}  // namespace dhtd::testing
