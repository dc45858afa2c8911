// Which node a Sentinel names, when it stays silent, and what it announces.
#include <chrono>
#include <string>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/testing/fake_table.h>

#include "support/served_cluster.h"

namespace dhtd::testing::sentinel_test {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kAskMaster = "SENTINEL get-master-addr-by-name shop";

std::string address_reply(const dht::Address& address) {
  return resp_command({address.host, std::to_string(address.port)});
}

std::string switch_message(std::string_view name, const dht::Address& from, const dht::Address& to) {
  return resp_command(
      {"message", "+switch-master", fmt::format("{} {} {} {} {}", name, from.host, from.port, to.host, to.port)});
}

TEST_CASE_FIXTURE(ServedCluster, "a ready node names itself, and a stopping one announces another member") {
  CHECK(ask(plain, kAskMaster) == address_reply(cluster.address(1)));
  RedisWire subscriber(service);
  subscriber.send("SUBSCRIBE +switch-master\n");
  cluster.run_for(100ms);
  subscriber.receive();
  service.sentinel.announce_stop();
  service.sentinel.watch_members();
  cluster.run_for(100ms);
  const dht::Address next = service.sentinel.master().value().address;
  CHECK(next != cluster.address(1));
  CHECK(ask(plain, kAskMaster) == address_reply(next));
  CHECK(subscriber.receive() ==
        switch_message("mymaster", cluster.address(1), next) + switch_message("shop", cluster.address(1), next));
}

TEST_CASE_FIXTURE(ServedCluster, "a program that has only a pattern gets no announcement") {
  plain.send("PSUBSCRIBE *\n");
  cluster.run_for(100ms);
  plain.receive();
  service.sentinel.announce_stop();
  cluster.run_for(100ms);
  CHECK(plain.receive().empty());
}

TEST_CASE_FIXTURE(ServedCluster, "the leader announces itself for a member that has failed") {
  const std::size_t leader = cluster.node(0).map()->leader == cluster.node(0).id() ? 0 : 2;
  REQUIRE(cluster.node(0).map()->leader == cluster.node(leader).id());
  const NodeClusterAdmin its_admin(cluster.node(leader), "");
  redis::Sentinel sentinel(its_admin, cluster.node(leader), {"cache"});
  plain.send("SUBSCRIBE +switch-master\n");
  sentinel.watch_members();
  cluster.run_for(100ms);
  plain.receive();
  cluster.crash(2 - leader, dht::testing::MemoryNetwork::Crash::machine);
  for (int i = 0; i < 20; ++i) {
    cluster.run_for(250ms);
    sentinel.watch_members();
  }
  CHECK(plain.receive() == switch_message("cache", cluster.address(2 - leader), cluster.address(leader)));
}

TEST_CASE_FIXTURE(ServedCluster, "a node without a lease, or one that has left, names no master") {
  SUBCASE("cut off") {
    cluster.network().cut(cluster.address(1), cluster.address(0));
    cluster.network().cut(cluster.address(1), cluster.address(2));
  }
  SUBCASE("left") { REQUIRE_FALSE(cluster.leave_and_wait(1)); }
  cluster.run_for(3s);
  for (const std::string_view command :
       {kAskMaster, std::string_view("SENTINEL masters"), std::string_view("SENTINEL sentinels x")})
    CHECK(ask(plain, command).starts_with("-LOADING"));
}

TEST_CASE("the named address can be set, and the metadata keeps its stored form") {
  const dht::NodeRecord node{.address = {"inner", 1}, .metadata = redis::metadata_for({"map", 7000}, "[::1]:6379")};
  CHECK(redis::redis_address_of(node) == dht::Address{"::1", 6379});
  CHECK(node.metadata == "redis-cluster-port=7000 redis=[::1]:6379 host=map");
  CHECK(redis::redis_address_of({.address = {"inner", 1}}) == dht::Address{"inner", 1});
  CHECK(redis::metadata_for({}).empty());
}

TEST_CASE("every token gets the announcements, and only an operator can forge one") {
  ServiceOver<dht::testing::FakeTable> server{.options = kWithTokens};
  CHECK(server.wire.ask("AUTH shop\nSUBSCRIBE +switch-master").ends_with(":1\r\n"));
  RedisWire other(server.service);
  const std::string refusal = other.ask("AUTH write\nPUBLISH +switch-master x");
  CHECK((refusal.starts_with("+OK\r\n-NOPERM") && refusal.ends_with("needs the role operate.\r\n")));
  CHECK(other.ask("AUTH operate\nPUBLISH +switch-master y") == "+OK\r\n:1\r\n");
  CHECK(server.wire.receive() == resp_command({"message", "+switch-master", "y"}));
}

}  // namespace
}  // namespace dhtd::testing::sentinel_test
