// Commands that need several operations of the table: while the table fails, and while other clients write.
#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "support/held_table.h"
#include "support/served_cluster.h"

namespace dhtd::testing {
namespace {

using namespace std::chrono_literals;
using dht::testing::FakeTable;

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "a write that is done for some slots only must not be repeated") {
  table.fail_next(dht::Errc::not_applied);
  CHECK(wire.ask("MSET a 1 b 1").starts_with("-OUTCOMEUNKNOWN "));
  CHECK(table.size() == 1);
  table.fail_next(dht::Errc::not_applied);
  CHECK(wire.ask("EXISTS a b").starts_with("-TRYAGAIN "));
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "a failed EXEC has an error for each command") {
  wire.ask("MULTI\nINCR a\nINCR a");
  table.fail_next(dht::Errc::out_of_memory);
  CHECK(wire.ask("EXEC") == "*2\r\n" + repeated("-OOM command not allowed when used memory > 'maxmemory'.\r\n", 2));
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "EXEC changes nothing") {
  SUBCASE("after a WATCH that has failed") {
    table.fail_next(dht::Errc::not_applied);
    wire.ask("WATCH a\nMULTI\nINCR a");
    CHECK(wire.ask("EXEC").starts_with("-TRYAGAIN "));
  }
  SUBCASE("with several slots, if the operator wants one") {
    service.exec_needs_one_slot = true;
    wire.ask("MULTI\nINCR a\nINCR b");
    CHECK(wire.ask("EXEC").starts_with("-CROSSSLOT "));
  }
  SUBCASE("with too many steps in one slot") {
    wire.ask("MULTI\nINCR b" + repeated("\nINCR a", 1025));
    CHECK(wire.ask("EXEC").starts_with("*1026\r\n-ERR "));
  }
  SUBCASE("with too many steps after a command on the whole table") {
    wire.ask("MULTI\nINCR b\nDBSIZE" + repeated("\nSETBIT a 1 1", 1024));
    CHECK(wire.ask("EXEC").starts_with("*1026\r\n-ERR "));
  }
  SUBCASE("with too many bytes in one slot") {
    wire.ask("MULTI\nINCR b\n" + repeated(resp_command({"SET", "a", std::string(1'000'000, 'x')}), 10));
    CHECK(wire.ask("EXEC").starts_with("*11\r\n-ERR "));
  }
  SUBCASE("with too many commands without keys") {
    wire.ask("MULTI\nINCR b" + repeated("\nINFO", 1025));
    CHECK(wire.ask("EXEC").starts_with("-EXECABORT "));
  }
  SUBCASE("with too many bytes") {
    limits.max_batch_bytes = 1000;
    wire.ask("MULTI" + repeated("\nINCR a", 10));
    CHECK(wire.ask("EXEC").starts_with("-EXECABORT "));
  }
  CHECK(table.size() == 0);
  CHECK(wire.ask("MULTI\nINCR a\nEXEC") == "+OK\r\n+QUEUED\r\n*1\r\n:1\r\n");
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "DEL takes more keys of one slot than a transaction has steps") {
  table.put("a", "1");
  CHECK(wire.ask("DEL" + repeated(" {a}1 a", 1500)) == ":1\r\n");
}

TEST_CASE_FIXTURE(ServiceOver<HeldTable>,
                  "SETBIT is repeated after another client's write, never after an unknown outcome") {
  wire.ask("SETBIT a 1 1");
  for (const dht::Errc error : {dht::Errc::precondition_failed, dht::Errc::outcome_unknown}) {
    table.transactions.back()({}, {.steps = {dht::StepResult{}}});
    wire.run();
    table.transactions.back()(error, {.failed_step = 0});
    wire.run();
  }
  CHECK(wire.receive().starts_with("-OUTCOMEUNKNOWN "));
  CHECK(table.transactions.size() == 4);
}

TEST_CASE_FIXTURE(ServedCluster, "two clients that append to one key lose no byte") {
  const std::string key = key_at(0);
  RedisWire other(service);
  for (RedisWire* wire : {&plain, &other})
    wire->send(repeated("APPEND " + key + " x\n", 50));
  cluster.run_until([&] { return (plain.receive() + other.receive()).find(":100") != std::string::npos; }, 10s);
  CHECK(cluster.table(2).get(key)->value.size() == 100);
}

TEST_CASE_FIXTURE(ServedCluster, "MSET is completed although its client disconnects") {
  std::string command = "MSET";
  for (int i = 0; i < 500; ++i)
    command += " key" + std::to_string(i) + " x";
  CHECK(plain.ask(command).empty());
  plain.close();
  for (int i = 0; i < 100; ++i) {
    cluster.run_for(10ms);
    plain.run();
  }
  CHECK(cluster.table(0).list(0, {.only_counts = true}).count == 500);
}

}  // namespace
}  // namespace dhtd::testing
