// Commands whose right answer depends on the other members, or on the way to them.
#include <chrono>
#include <string>

#include <doctest/doctest.h>

#include <dht/subscription.h>

#include "support/served_cluster.h"

namespace dhtd::testing {
namespace {

using namespace std::chrono_literals;

TEST_CASE("commands outlast a failover, however long the lease is") {
  ServedCluster served(10s);
  const std::string key = served.key_at(2);
  RedisWire publisher(served.service);
  served.cluster.crash(2, dht::testing::MemoryNetwork::Crash::machine);
  CHECK(publisher.ask("PUBLISH news hello").empty());
  CHECK(served.ask(served.plain, "INCR " + key + "\nINCR " + key).find("TRYAGAIN") == std::string::npos);
  served.cluster.run_for(1s);
  CHECK(publisher.receive() == ":0\r\n");
}

TEST_CASE_FIXTURE(ServedCluster, "on the cluster port PUBSUB counts only the subscribers of the node") {
  const dht::SubscriptionOptions topics{.channels = {"a"}, .patterns = {"b*"}, .shard_channels = {"c"}};
  const dht::Subscription here(cluster.table(1), topics);
  const dht::Subscription there(cluster.table(2), topics);
  const dht::Subscription further(cluster.table(0), {.channels = {"d"}, .patterns = {"e*"}, .shard_channels = {"f"}});
  CHECK(ask(plain, "PUBSUB NUMSUB a\nPUBSUB NUMPAT") == "*2\r\n$1\r\na\r\n:2\r\n:2\r\n");
  CHECK(ask(routed, "PUBSUB NUMSUB a\nPUBSUB NUMPAT") == "*2\r\n$1\r\na\r\n:1\r\n:1\r\n");
  CHECK(ask(routed, "PUBSUB SHARDNUMSUB c") == "*2\r\n$1\r\nc\r\n:1\r\n");
  CHECK(ask(routed, "PUBSUB CHANNELS\nPUBSUB SHARDCHANNELS") == "*1\r\n$1\r\na\r\n*1\r\n$1\r\nc\r\n");
}

TEST_CASE_FIXTURE(ServedCluster, "INFO counts the keys with a TTL") {
  for (std::size_t node = 0; node < 3; ++node) {
    ask(plain, "SET " + key_at(node, "a") + " 1 EX 100\nSET " + key_at(node, "b") + " 1 EX 100");
    ask(plain, "PERSIST " + key_at(node, "b"));
  }
  cluster.run_for(1s);
  CHECK(ask(plain, "INFO").find("db0:keys=6,expires=3,") != std::string::npos);
  CHECK(ask(routed, "INFO keyspace").find("db0:keys=2,expires=1,") != std::string::npos);
  ask(plain, "SELECT 2\nSET k 1 EX 100");
  CHECK(ask(plain, "INFO keyspace").find("expires=3,avg_ttl=0\r\ndb2:keys=1,expires=1,") != std::string::npos);
}

TEST_CASE_FIXTURE(ServedCluster, "RENAME and COPY keep the time at which a key expires") {
  const std::string a = '{' + key_at(2) + "}a";
  const std::string b = a + 'b';
  ask(plain, "SET " + a + " 1 PX 100000\nSET " + a + "witness 1");
  cluster.table(2).transact({dht::TransactionStep::expire(a, 100s), dht::TransactionStep::expire(a + "witness", 100s)});
  for (int i = 0; i < 100; ++i) {
    REQUIRE(ask(plain, "RENAME " + a + ' ' + b + "\nCOPY " + b + ' ' + a) == "+OK\r\n:1\r\n");
    REQUIRE(ask(plain, "MULTI\nDEL " + b + "\nRENAMENX " + a + ' ' + b + "\nRENAME " + b + ' ' + a + "\nEXEC")
                .ends_with(":1\r\n+OK\r\n"));
  }
  const auto read =
      cluster.table(2).transact({dht::TransactionStep::read(a), dht::TransactionStep::read(a + "witness")}).steps;
  CHECK(read[0].ttl < 100s);
  CHECK(read[0].ttl == read[1].ttl);
}

}  // namespace
}  // namespace dhtd::testing
