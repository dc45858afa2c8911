// CommandBatch: a pipeline in one hash slot takes few rounds, and has the replies of commands that are sent one by one.
#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "../../seeds.h"
#include "support/held_table.h"
#include "support/redis_wire.h"
#include "support/served_cluster.h"

namespace dhtd::testing {
namespace {

/// Three commands are in flight as one transaction.
struct BatchInFlight : ServiceOver<HeldTable> {
  BatchInFlight() {
    wire.ask("SET {a}1 x\nSET {a}2 x\nGET {a}2\nINCR {a}2");
    table.writes.at(0).handler({}, {});
    REQUIRE(wire.receive() == "+OK\r\n");
    REQUIRE(table.transactions.size() == 1);
  }
  std::string answer(std::error_code error, dht::TransactionResult result = {}) {
    std::exchange(table.transactions.back(), nullptr)(error, std::move(result));
    return wire.receive();
  }
};

TEST_CASE_FIXTURE(BatchInFlight, "after a definite failure the commands of a batch are sent one by one") {
  CHECK(answer(dht::Errc::not_an_integer).empty());
  CHECK(table.transactions.size() == 2);
  CHECK(answer({}, {.steps = {{.is_done = true}}}) == "+OK\r\n");
  CHECK(answer({}, {.steps = {{.value = dht::Value("x")}}}) == "$1\r\nx\r\n");
  CHECK(answer(dht::Errc::not_an_integer).empty());
  table.answer(0, "x");  // a hash or set would be another error
  CHECK(wire.receive().starts_with("-ERR value is not an integer"));
  CHECK(table.transactions.size() == 4);
}

TEST_CASE_FIXTURE(BatchInFlight, "after an unknown outcome no command of a batch is repeated") {
  const std::string replies = answer(dht::Errc::outcome_unknown);
  CHECK(replies.starts_with("-OUTCOMEUNKNOWN"));
  CHECK(replies.find("\n-TRYAGAIN") < replies.find("\n-OUTCOMEUNKNOWN"));
  CHECK(std::ranges::count(replies, '\n') == 3);
  CHECK(table.transactions.size() == 1);
  CHECK(table.gets.empty());
}

TEST_CASE_FIXTURE(BatchInFlight, "all commands of a batch fail at its deadline, and do not wait again") {
  const std::string replies = answer(dht::Errc::not_applied);
  CHECK(replies == repeated(replies.substr(0, replies.find('\n') + 1), 3));
  CHECK(replies.starts_with("-TRYAGAIN"));
  CHECK(table.transactions.size() == 1);
}

TEST_CASE_FIXTURE(BatchInFlight, "a later command on the slot waits for the whole batch") {
  wire.ask("GET {a}2");
  answer(dht::Errc::overloaded);
  answer(dht::Errc::overloaded);
  answer(dht::Errc::overloaded);
  CHECK(table.gets.empty());
  answer(dht::Errc::overloaded);
  CHECK(table.gets.size() == 1);
}

TEST_CASE("reads that may be long or tell a time join no batch") {
  for (const std::string command : {"PEXPIRETIME {a}2", "MGET {a}1 {a}2"}) {
    CAPTURE(command);
    ServiceOver<HeldTable> served;
    served.wire.ask("SET {a}1 x\nSET {a}2 x\n" + command);
    served.table.writes.at(0).handler({}, {});
    served.wire.run();
    served.table.transactions.at(0)(dht::Errc::outcome_unknown, {});
    CHECK(std::ranges::count(served.wire.receive(), '\n') == 2);
    CHECK(served.table.transactions.size() == 2);
  }
}

TEST_CASE_FIXTURE(ServedCluster, "a pipeline of writes in one slot takes far fewer rounds than it has commands") {
  const auto time_of = [this](std::size_t commands) {
    const dht::Instant begun = cluster.timeline().now();
    CHECK(ask(plain, repeated("SET {a}k v\n", commands)) == repeated("+OK\r\n", commands));
    return cluster.timeline().now() - begun;
  };
  dht::Duration one_by_one{0};
  for (int i = 0; i < 64; ++i)
    one_by_one += time_of(1);
  CHECK(time_of(64) < one_by_one / 8);
}

TEST_CASE_FIXTURE(ServedCluster, "random pipelines in few slots have the replies of commands that run one by one") {
  const std::vector<std::string> commands{"SET @ 1",    "SET @ text", "SET @ 2 NX", "SET @ 3 XX GET", "GET @",
                                          "INCR @",     "DECRBY @ 3", "DEL @ @",    "GETDEL @",       "APPEND @ 0",
                                          "EXISTS @ @", "MGET @ @",   "STRLEN @",   "SETNX @ 4",      "MSET @ 5 @ 6",
                                          "SET @",      "PING",       "SET @ 1 EX", "MSETNX @ 7 @ 8"};
  ServiceOver<dht::testing::FakeTable> model;
  std::mt19937_64 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable
  for (std::uint64_t round = 0; round < dht::testing::seeds(160); ++round) {
    std::string pipeline;
    std::string expected;
    for (std::uint64_t left = 1 + random() % 80; left > 0; --left) {
      std::string command = commands[random() % commands.size()];
      for (std::size_t at = command.find('@'); at != std::string::npos; at = command.find('@'))
        command.replace(at, 1, (random() % 16 == 0 ? "{b}" : "{a}") + std::to_string(random() % 3));
      expected += model.wire.ask(command);
      pipeline += command + '\n';
    }
    CAPTURE(pipeline);
    REQUIRE(ask(plain, pipeline) == expected);
  }
}

}  // namespace
}  // namespace dhtd::testing
