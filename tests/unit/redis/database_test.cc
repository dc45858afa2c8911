// The databases 1 to 15. tests/redis compares their replies with Redis; these cases look at the table behind them.
#include <set>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "support/redis_wire.h"

namespace dhtd::testing::database_test {
namespace {

using Served = ServiceOver<dht::testing::FakeTable>;

TEST_CASE_FIXTURE(Served, "the keys of a database have its documented prefix") {
  REQUIRE(wire.ask("SELECT 1\nSET k one\nSELECT 15\nSET k fifteen") == repeated("+OK\r\n", 4));
  CHECK(table.get("\377dht-database-01k").value().value == std::string_view("one"));
  CHECK(table.get("\377dht-database-15k").value().value == std::string_view("fifteen"));
  CHECK(wire.ask("SELECT 0\nSET k zero\nDBSIZE\nKEYS *") == "+OK\r\n+OK\r\n:1\r\n" + resp_command({"k"}));
  CHECK(wire.ask("INFO keyspace")
            .ends_with("db0:keys=1,expires=0,avg_ttl=0\r\ndb1:keys=1,expires=0,avg_ttl=0\r\n"
                       "db15:keys=1,expires=0,avg_ttl=0\r\n\r\n"));
}

TEST_CASE_FIXTURE(Served, "a long command stays in its database, even if a SELECT follows at once") {
  service.exec_by_slot = true;
  wire.ask("SELECT 1");
  wire.send("*10001\r\n$4\r\nMSET\r\n" + repeated("$1\r\nj\r\n$1\r\nv\r\n$1\r\nk\r\n$1\r\nv\r\n", 2500));
  CHECK(wire.ask("SELECT 0\nDBSIZE") == "+OK\r\n+OK\r\n:0\r\n");
  CHECK(wire.ask("SELECT 1\nDBSIZE") == "+OK\r\n:2\r\n");
}

TEST_CASE("a key must leave room for the prefix of its database") {
  Served served{.limits = {.max_key_bytes = 20}};
  CHECK(served.wire.ask("SELECT 1\nSET abcd 1") == "+OK\r\n+OK\r\n");
  CHECK(served.wire.ask("MSET a 1 abcde 2").find("16 bytes less") != std::string::npos);
  CHECK(served.wire.ask("WATCH abcde\nMULTI\nSET a 1\nEXEC").find("+QUEUED\r\n-ERR") != std::string::npos);
  CHECK(served.wire.ask("EXISTS a") == ":0\r\n");
}

TEST_CASE_FIXTURE(Served, "RANDOMKEY reaches each key of database 0 among those of another database") {
  for (int key = 0; key < 20; ++key)
    wire.ask("SELECT 1\nSET other" + std::to_string(key) + " v\nSELECT 0\nSET " + std::to_string(key) + " v");
  std::set<std::string> replies;
  for (int i = 0; i < 1000; ++i)
    replies.insert(wire.ask("RANDOMKEY"));
  CHECK(replies.size() == 20);
}

TEST_CASE("the prefix of a token applies in each database") {
  Served served{.options = {.policy = {.has_tokens = true}}};
  RedisWire other(served.service);
  REQUIRE(other.ask("AUTH write\nSELECT 2\nSET salary 1") == repeated("+OK\r\n", 3));
  REQUIRE(served.wire.ask("AUTH shop\nSELECT 2\nSET shop/a 1") == repeated("+OK\r\n", 3));
  CHECK(served.wire.ask("GET salary").starts_with("-NOPERM"));
  CHECK(served.wire.ask("KEYS *\nDBSIZE") == resp_command({"shop/a"}) + ":1\r\n");
  CHECK(served.wire.ask("SELECT 0\nFLUSHALL") == "+OK\r\n+OK\r\n");
  CHECK(other.ask("KEYS *") == resp_command({"salary"}));
}

TEST_CASE_FIXTURE(Served, "the cluster port has only database 0") {
  RedisWire routed(service, redis::View::cluster);
  CHECK(routed.ask("SELECT 1") == "-ERR SELECT is not allowed in cluster mode\r\n");
  CHECK(routed.ask("SELECT 0") == "+OK\r\n");
}

}  // namespace
}  // namespace dhtd::testing::database_test
