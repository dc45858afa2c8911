// Commands that need several operations of the table: while the table fails, and while other clients write.
#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include <dht/subscription.h>
#include <dht/testing/fake_table.h>

#include "model/reserved_keys.h"
#include "support/held_table.h"
#include "support/served_cluster.h"

namespace dhtd::testing {
namespace {

using namespace std::chrono_literals;
using dht::testing::FakeTable;

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "a write that is done for some slots only must not be repeated") {
  service.exec_by_slot = true;
  table.fail_next(dht::Errc::not_applied);
  CHECK(wire.ask("MSET a 1 b 1").starts_with("-OUTCOMEUNKNOWN "));
  CHECK(table.size() == 1);
  table.fail_next(dht::Errc::not_applied);
  CHECK(wire.ask("EXISTS a b").starts_with("-TRYAGAIN "));
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "a failed EXEC has an error for each command") {
  wire.ask("MULTI\nINCR a\nINCR a");
  table.fail_next(dht::Errc::out_of_memory);
  const std::string refusal =
      "-OOM command not allowed when used memory > 'maxmemory'. Or a disk is full: 'dht status' tells which.\r\n";
  CHECK(wire.ask("EXEC") == "*2\r\n" + repeated(refusal, 2));
}

TEST_CASE("an EXEC that takes many turns has the replies of one that takes one") {
  const std::string commands =
      "SADD {t}a 1 2 3\nSADD {t}b 2 3 4\nMULTI\n" +
      repeated("SINTER {t}a {t}b\nINCR {t}n\nINCRBYFLOAT f 0.5\nSINTERSTORE {t}c {t}a {t}b\nGET f\n", 20) +
      "EXEC\nGET {t}n";
  const std::string expected = ServiceOver<FakeTable>().wire.ask(commands);
  CHECK(expected.ends_with("$2\r\n10\r\n$2\r\n20\r\n"));
  for (const int length : {1, 2, 7}) {
    ServiceOver<FakeTable> sliced;
    sliced.wire.limit_turns(length);
    CHECK(sliced.wire.ask(commands) == expected);
  }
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
    SUBCASE("atomic") {}
    SUBCASE("by slot") { service.exec_by_slot = true; }
    wire.ask("MULTI\nINCR b" + repeated("\nINCR a", 1025));
    CHECK(wire.ask("EXEC").starts_with("*1026\r\n-ERR "));
  }
  SUBCASE("with too many steps after a command on the whole table") {
    service.exec_by_slot = true;
    wire.ask("MULTI\nINCR b\nDBSIZE" + repeated("\nINCRBYFLOAT a 1", 1024));
    CHECK(wire.ask("EXEC").starts_with("*1026\r\n-ERR "));
  }
  SUBCASE("with too many bytes in one slot") {
    SUBCASE("atomic") {}
    SUBCASE("by slot") { service.exec_by_slot = true; }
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

TEST_CASE_FIXTURE(ServedCluster, "a write with a key or value that only this server refuses stops its whole EXEC") {
  const std::string too_large(limits.max_value_bytes + 1, 'x');
  const std::string reserved = std::string(dht::base::kReservedKeyPrefix) + "ledger";
  const std::vector<std::string> refused{resp_command({"INCR", ""}), resp_command({"INCR", reserved}),
                                         resp_command({"SET", "b", too_large}), resp_command({"HSET", "", "f", "v"})};
  for (const std::string& command : refused) {
    ask(plain, "MULTI\nDECR a\n" + command);
    CHECK(ask(plain, "EXEC").starts_with("*2\r\n-"));
    CHECK(ask(plain, "EXISTS a") == ":0\r\n");
  }
  ask(plain, "MULTI\nDECR a\n" + resp_command({"GET", ""}));
  CHECK(ask(plain, "EXEC").starts_with("*2\r\n:-1\r\n-ERR "));
  service.exec_by_slot = true;
  ask(plain, "MULTI\nDECR a\n" + refused.front());
  CHECK(ask(plain, "EXEC").starts_with("*2\r\n:-2\r\n-ERR "));
}

TEST_CASE_FIXTURE(ServedCluster, "the commands on the connection and the server run only if their EXEC succeeds") {
  const std::string queued = "MULTI\nCLIENT SETNAME worker\nHELLO 3\nSCRIPT FLUSH\nINCR a";
  service.scripts.add(std::make_shared<redis::Script>("digest", "return 1", nullptr), redis::ScriptCache::Origin::load);
  ask(plain, "WATCH a\nINCR a\n" + queued);
  CHECK(ask(plain, "EXEC\nCLIENT GETNAME") == "*-1\r\n$-1\r\n");
  CHECK(service.scripts.find("digest") != nullptr);
  ask(plain, queued);
  CHECK(ask(plain, "EXEC").ends_with("+OK\r\n:2\r\n"));
  CHECK(ask(plain, "CLIENT GETNAME\nGET absent") == "$6\r\nworker\r\n_\r\n");
  CHECK(service.scripts.find("digest") == nullptr);
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "a SELECT inside MULTI aborts the EXEC, and the database stays") {
  wire.ask("SELECT 2\nSET a 5\nMULTI\nINCR a\nSELECT 1\nINCR a\nSELECT 2");
  CHECK(wire.ask("EXEC").starts_with("-EXECABORT "));
  CHECK(wire.ask("INCR a") == ":6\r\n");
}

/// Each value, and the reply to each single command of the tests, is far below the limit.
struct SmallReplyLimit : ServiceOver<FakeTable> {
  SmallReplyLimit() {
    limits.max_batch_bytes = 100'000;
    const std::string text(100, 'x');
    wire.ask("SADD set " + text + "\nHSET hash f " + repeated(text, 10) + "\nSET string " + repeated(text, 50));
  }

  /// Returns the reply to EXEC.
  std::string exec(const std::string& commands) {
    wire.ask("MULTI" + commands);
    return wire.ask("EXEC");
  }
  /// Checks that each command has the same error, which names the limit.
  void check_refused(const std::string& commands, std::string_view begin) {
    const std::string reply = exec(commands);
    const auto count = static_cast<std::size_t>(std::ranges::count(commands, '\n'));
    const std::string error =
        std::string(begin) + "it is over a limit: the reply would be larger than --max-batch-bytes.\r\n";
    const bool is_refused = reply == '*' + std::to_string(count) + "\r\n" + repeated(error, count);
    CHECK_MESSAGE(is_refused, reply.substr(0, 200));
  }

  static constexpr std::string_view kNotApplied = "-ERR the command was not carried out: ";
  static constexpr std::string_view kPartlyApplied =
      "-OUTCOMEUNKNOWN the write was done at least in part, so read the keys. Then the command failed: ";
  static constexpr std::string_view kApplied =
      "-OUTCOMEUNKNOWN all commands have run, so do not repeat them. Only their replies were dropped: ";
  const std::string picks = repeated("\nSRANDMEMBER set -250", 10);
};

TEST_CASE_FIXTURE(SmallReplyLimit, "the reply limit counts all replies of an EXEC together") {
  for (int member = 0; member < 500; ++member)
    wire.ask("SADD numbers " + std::to_string(member));
  wire.ask("SET " + std::string(1000, 'k') + " 1");
  for (const std::string& commands :
       {picks, repeated("\nHRANDFIELD hash -50 WITHVALUES", 10), repeated("\nHMGET hash" + repeated(" f", 30), 10),
        repeated("\nGET string", 20), repeated("\nMGET string string", 10), repeated("\nGETRANGE string 0 -1", 20),
        repeated("\nSMEMBERS numbers", 30), repeated("\nSUNION numbers absent", 30), repeated("\nKEYS k*", 99),
        repeated("\nSRANDMEMBER set -250\nDBSIZE", 3) + "\nSRANDMEMBER set -250"}) {
    CAPTURE(commands.substr(1, 20));
    check_refused(commands, kNotApplied);
  }
}

TEST_CASE_FIXTURE(SmallReplyLimit, "an EXEC over the reply limit tells which writes were applied") {
  SUBCASE("all") {
    check_refused("\nINCR a" + picks + "\nINCR a", kApplied);
    CHECK(wire.ask("GET a") == "$1\r\n2\r\n");
  }
  SUBCASE("all, with too many bytes of values") {
    check_refused("\nINCR {string}a" + repeated("\nGET string", 30), kApplied);
    CHECK(wire.ask("GET {string}a") == "$1\r\n1\r\n");
  }
  SUBCASE("not those of a later slot") {
    service.exec_by_slot = true;
    check_refused("\nINCR {string}a" + repeated("\nGET string", 70) + "\nINCR b", kPartlyApplied);
    CHECK(wire.ask("MGET {string}a b") == "*2\r\n$1\r\n1\r\n$-1\r\n");
  }
  SUBCASE("not those after a command on the whole table") {
    service.exec_by_slot = true;
    check_refused("\nINCR a" + picks + "\nDBSIZE\nINCR a", kPartlyApplied);
    CHECK(wire.ask("GET a") == "$1\r\n1\r\n");
  }
  SUBCASE("no PUBLISH") { check_refused("\nINCR a\nPUBLISH news 1" + picks, kPartlyApplied); }
  SUBCASE("none") {
    service.exec_by_slot = true;
    check_refused(picks + "\nDBSIZE\nINCR a", kNotApplied);
    CHECK_FALSE(table.get("a"));
  }
}

TEST_CASE_FIXTURE(SmallReplyLimit, "an EXEC may reply exactly as many bytes as the limit") {
  const std::string picked = "*6000\r\n" + repeated("$100\r\n" + std::string(100, 'x') + "\r\n", 6000);
  const std::string commands = "\nEXISTS set" + repeated("\nSRANDMEMBER set -6000\nPUBLISH news 1", 3);
  const std::string expected = "*7\r\n:1\r\n" + repeated(picked + ":0\r\n", 3);
  limits.max_batch_bytes = expected.size();
  CHECK((exec(commands) == expected));
  limits.max_batch_bytes = std::string_view("*3\r\n").size() + 3 * picked.size();
  CHECK(exec(repeated("\nSRANDMEMBER set -6000", 3)).size() == limits.max_batch_bytes);
  --limits.max_batch_bytes;
  check_refused(repeated("\nSRANDMEMBER set -6000", 3), kNotApplied);
}

TEST_CASE_FIXTURE(SmallReplyLimit, "PUBSUB fails in an EXEC that has no room for its reply, and PUBLISH does not") {
  const dht::Subscription subscription{table, {.channels = {"news", std::string(1000, 'c')}}};
  const std::string reply = exec(repeated("\nPUBSUB CHANNELS", 300) + "\nPUBLISH news 1");
  CHECK(reply.starts_with("*301\r\n*2\r\n"));
  CHECK(reply.ends_with("--max-batch-bytes.\r\n:1\r\n"));
  CHECK(reply.size() < 2 * limits.max_batch_bytes);
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "DEL takes more keys of one slot than a transaction has steps") {
  table.put("a", "1");
  CHECK(wire.ask("DEL" + repeated(" {a}1 a", 1500)) == ":1\r\n");
}

TEST_CASE_FIXTURE(ServiceOver<HeldTable>,
                  "INCRBYFLOAT is repeated after another client's write, never after an unknown outcome") {
  wire.ask("INCRBYFLOAT a 1");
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
