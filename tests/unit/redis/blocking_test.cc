// Blocking commands, in a cluster on virtual time.
#include <chrono>
#include <string>

#include <doctest/doctest.h>

#include "support/served_cluster.h"

namespace dhtd::testing::blocking_test {
namespace {

using namespace std::chrono_literals;

/// The primary of `key` is not the node of the clients.
struct Blocking : ServedCluster {
  /// Returns the replies within that time.
  std::string after(dht::Duration time, RedisWire& wire) {
    std::string replies;
    cluster.run_until(
        [&] {
          replies += wire.receive();
          return false;
        },
        time);
    return replies;
  }
  void block(RedisWire& wire, const std::string& line) {
    REQUIRE(wire.ask(line).empty());
    REQUIRE(after(100ms, wire).empty());
  }

  const std::string key = key_at(2);
  RedisWire first{service};
  RedisWire second{service};
};

TEST_CASE_FIXTURE(Blocking, "blocked clients get one element each, in the order in which they have come") {
  block(first, "BLPOP " + key + " 0");
  block(second, "BLPOP " + key + " 0");
  CHECK(ask(plain, "RPUSH " + key + " a") == ":1\r\n");
  CHECK(after(100ms, second).empty());
  CHECK(after(100ms, first) == resp_command({key, "a"}));
  ask(plain, "RPUSH " + key + " b c");
  CHECK(after(100ms, second) == resp_command({key, "b"}));
  CHECK(ask(plain, "LRANGE " + key + " 0 -1") == resp_command({"c"}));
}

TEST_CASE_FIXTURE(Blocking, "a blocked client times out, and then its further commands run") {
  block(first, "BLPOP " + key + " 2\nPING");
  CHECK(after(1800ms, first).empty());
  CHECK(after(200ms, first) == "*-1\r\n+PONG\r\n");
  CHECK(ask(plain, "MULTI\nBLPOP " + key + " 0\nEXEC").ends_with("*1\r\n*-1\r\n"));
}

TEST_CASE_FIXTURE(Blocking, "a pop of keys at several primaries prefers the earlier key") {
  const std::string urgent = key_at(0, "urgent");
  block(first, "BLPOP " + urgent + ' ' + key + " 0");
  ask(plain, "MULTI\nRPUSH " + key + " later\nRPUSH " + urgent + " now\nEXEC");
  CHECK(after(200ms, first) == resp_command({urgent, "now"}));
}

TEST_CASE_FIXTURE(Blocking, "a blocked client outlasts the crash of the primary") {
  block(first, "BRPOP " + key + " 0");
  cluster.crash(2, dht::testing::MemoryNetwork::Crash::machine);
  CHECK(ask(plain, "LPUSH " + key + " a") == ":1\r\n");
  CHECK(after(2s, first) == resp_command({key, "a"}));
}

TEST_CASE_FIXTURE(Blocking, "the element of a client that has gone during its pop returns to its place") {
  ask(plain, "RPUSH " + key + " a b");
  const dht::Version before = cluster.table(0).get(key).value().version;
  REQUIRE(first.ask("BLPOP " + key + " 0").empty());
  first.close();
  after(1s, first);
  CHECK(cluster.table(0).get(key).value().version > before);
  CHECK(ask(plain, "LRANGE " + key + " 0 -1") == resp_command({"a", "b"}));
}

TEST_CASE_FIXTURE(Blocking, "a move to another primary keeps its element if the target has another type") {
  const std::string target = key_at(0, "target");
  ask(plain, "SET " + target + " text");
  block(first, "BLMOVE " + key + ' ' + target + " LEFT RIGHT 0");
  ask(plain, "RPUSH " + key + " a");
  CHECK(after(200ms, first).starts_with("-WRONGTYPE"));
  ask(plain, "DEL " + target);
  CHECK(ask(plain, "LMOVE " + key + ' ' + target + " LEFT RIGHT") == "$1\r\na\r\n");
  CHECK(ask(plain, "EXISTS " + key + "\nLRANGE " + target + " 0 -1") == ":0\r\n" + resp_command({"a"}));
}

TEST_CASE_FIXTURE(Blocking, "a client that leaves without the element passes its turn to the next one") {
  ask(plain, "SET target text");
  block(first, "BLMOVE " + key + " target LEFT RIGHT 0");
  block(second, "BLPOP " + key + " 0");
  ask(plain, "RPUSH " + key + " a");
  CHECK(after(200ms, first).starts_with("-WRONGTYPE"));
  CHECK(after(200ms, second) == resp_command({key, "a"}));
}

TEST_CASE_FIXTURE(Blocking, "a new entry goes to each reader, but to one consumer of a group") {
  ask(plain, "XGROUP CREATE " + key + " g $ MKSTREAM");
  RedisWire reader{service};
  block(reader, "XREAD BLOCK 0 STREAMS " + key + " $");
  block(first, "XREADGROUP GROUP g one BLOCK 0 STREAMS " + key + " >");
  block(second, "XREADGROUP GROUP g two BLOCK 0 STREAMS " + key + " >");
  ask(plain, "XADD " + key + " 1-1 f v");
  CHECK(after(100ms, reader).ends_with("1-1\r\n" + resp_command({"f", "v"})));
  CHECK(after(100ms, first).ends_with("1-1\r\n" + resp_command({"f", "v"})));
  CHECK(after(100ms, second).empty());
  ask(plain, "XGROUP DESTROY " + key + " g");
  CHECK(after(100ms, second).starts_with("-NOGROUP"));
}

TEST_CASE_FIXTURE(UnraisedCluster, "lists and streams need the raise of the protocol version, and say so") {
  for (const char* line : {"LPUSH k a", "XADD k * f v", "BLPOP k 0"})
    CHECK(ask(plain, line).contains("raise-protocol"));
  CHECK(ask(plain, "EXISTS k") == ":0\r\n");
}

}  // namespace
}  // namespace dhtd::testing::blocking_test
