// Commands and transactions over keys of several hash slots.
#include <chrono>
#include <deque>
#include <functional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/table_decorator.h>
#include <dht/testing/fake_table.h>

#include "support/served_cluster.h"

namespace dhtd::testing::any_keys_test {
namespace {

using namespace std::chrono_literals;

struct WithFake {
  dht::testing::FakeTable fake;
};

/// Notes the keys of each transaction.
struct RecordingTable final : WithFake, dht::TableDecorator {
  RecordingTable() : TableDecorator(fake) {}

  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    std::string& keys = transactions.emplace_back();
    for (const dht::TransactionStep& step : steps)
      keys.append(keys.empty() ? "" : " ").append(step.key);
    return fake.transact(steps, options, std::move(handler));
  }

  std::vector<std::string> transactions;
};

using Transactions = std::vector<std::string>;

struct Recorded : ServiceOver<RecordingTable> {
  Transactions transactions_of(std::string_view lines) {
    table.transactions.clear();
    replies = wire.ask(lines);
    return table.transactions;
  }

  std::string replies;
};

std::string command_on_many(std::string_view name, std::size_t keys, std::string_view value = {}) {
  std::string bytes;
  redis::ReplyWriter out(bytes, redis::RespVersion::two);
  out.array(1 + (keys * (value.empty() ? 1 : 2))).bulk(name);
  for (std::size_t key = 0; key < keys; ++key) {
    out.bulk(std::to_string(key));
    if (!value.empty()) out.bulk(value);
  }
  return bytes;
}

TEST_CASE_FIXTURE(Recorded, "a command or EXEC that computes nothing is one transaction, without a read before it") {
  for (const char* const lines : {"MSET a 1 b 2", "MGET a b", "EXISTS a b", "TOUCH a b", "DEL a b", "UNLINK a b",
                                  "SUNION a b", "MULTI\nINCR a\nDECR b\nEXEC"}) {
    CAPTURE(lines);
    CHECK(transactions_of(lines) == Transactions{"a b"});
  }
  CHECK(transactions_of(command_on_many("MSET", 10'000, "v")).size() == 1);
}

TEST_CASE_FIXTURE(Recorded, "an EXEC reads and guards only the keys of commands that compute or have failed") {
  CHECK(transactions_of("MULTI\nINCR a\nINCRBYFLOAT b 1\nSET c x\nEXEC") == Transactions{"b", "b a b c"});
  CHECK(transactions_of("MULTI\nINCR a\nINCR c\nINCR d\nEXEC") == Transactions{"a c d", "c", "c a d"});
  CHECK(replies.ends_with("*3\r\n:2\r\n-ERR value is not an integer or out of range\r\n:1\r\n"));
  wire.ask("MSET e x f x g x");
  CHECK(transactions_of("MULTI\nINCR c\nINCR e\nINCR f\nINCR g\nINCR a\nEXEC").size() == 5);
  CHECK(replies.ends_with(repeated("-ERR value is not an integer or out of range\r\n", 4) + ":3\r\n"));
}

TEST_CASE_FIXTURE(Recorded, "an EXEC may compute on more keys than one partition allows") {
  std::string lines = "MULTI\n";
  for (int key = 0; key < 1500; ++key)
    lines += fmt::format("INCRBYFLOAT {} 7\n", key);
  CHECK(transactions_of(lines + "EXEC").size() == 2);
  CHECK(replies.ends_with("*1500\r\n" + repeated("$1\r\n7\r\n", 1500)));
}

TEST_CASE_FIXTURE(Recorded, "--redis-exec by-slot splits only what needs no single transaction") {
  service.exec_by_slot = true;
  CHECK(transactions_of("MSET a 1 b 2") == Transactions{"a", "b"});
  CHECK(transactions_of("MULTI\nINCR a\nINCRBYFLOAT b 1\nDBSIZE\nEXEC") == Transactions{"a", "b", "b b"});
  CHECK(transactions_of("WATCH a\nMULTI\nINCR a\nDEL b\nEXEC") == Transactions{"a", "a a b"});
  CHECK(transactions_of("MULTI\nSET b 7\nRENAME b a\nGET a\nEXEC").size() == 2);
  CHECK(replies.ends_with("*3\r\n+OK\r\n+OK\r\n$1\r\n7\r\n"));
  CHECK(wire.ask("MSETNX c 1 d 1") == ":1\r\n");
}

TEST_CASE_FIXTURE(Recorded, "an EXEC with a command on the whole table and a write is refused") {
  wire.ask("SET a 1");
  for (const char* const lines :
       {"MULTI\nFLUSHDB\nSET b 1\nEXEC", "MULTI\nDEL a\nDBSIZE\nEXEC", "WATCH a\nMULTI\nFLUSHDB\nEXEC"}) {
    CAPTURE(lines);
    CHECK(wire.ask(lines).find("-EXECABORT ") != std::string::npos);
    CHECK(wire.ask("KEYS *") == resp_command({"a"}));
  }
  CHECK(wire.ask("MULTI\nGET a\nFLUSHDB\nDBSIZE\nEXEC").ends_with("*3\r\n$1\r\n1\r\n+OK\r\n:0\r\n"));
}

TEST_CASE_FIXTURE(UnraisedCluster, "above the limits of protocol 6, only reads and deletions run slot by slot") {
  constexpr std::size_t kKeys = 18'000;  // more than 1024 in each of the 16 partitions
  CHECK(ask(plain, command_on_many("MSETNX", kKeys, "v"))
            .starts_with("-ERR the command was not carried out: it is over"));
  CHECK(ask(plain, "WATCH a\nMULTI\n" + command_on_many("MSET", kKeys, "v") + "EXEC\nDBSIZE")
            .ends_with("or ZSCAN.\r\n:0\r\n"));
  CHECK(ask(plain, "MULTI\n" + command_on_many("MSET", kKeys, "v") + "EXEC\nDBSIZE").ends_with("or ZSCAN.\r\n:0\r\n"));
  CHECK(ask(plain, command_on_many("MSET", kKeys, "v") + "DBSIZE").ends_with("or ZSCAN.\r\n:0\r\n"));
  CHECK(ask(plain, command_on_many("MSET", kKeys / 2, "v")) == "+OK\r\n");
  CHECK(ask(plain, command_on_many("MGET", kKeys)) ==
        "*18000\r\n" + repeated("$1\r\nv\r\n", kKeys / 2) + repeated("$-1\r\n", kKeys / 2));
  CHECK(ask(plain, command_on_many("DEL", kKeys)) == ":9000\r\n");
}

TEST_CASE_FIXTURE(Recorded, "a deletion that is split within one slot is logged") {
  std::string log;
  TestService logged(table, admin, limits, options, 0, [&log](dht::LogLevel, std::string_view line) { log += line; });
  RedisWire client(logged);
  std::string command = "DEL";
  for (std::size_t key = 0; key < dht::kMaxTransactionSteps; ++key)
    command += fmt::format(" {{t}}{}", key);
  CHECK(client.ask(command) == ":0\r\n");
  CHECK(log.empty());
  CHECK(client.ask("SET {t}last 1\n" + command + " {t}last") == "+OK\r\n:1\r\n");
  CHECK(log.find("a deletion that is too large for one transaction") != std::string::npos);
}

TEST_CASE_FIXTURE(ServedCluster, "random transactions over any keys have the replies of those in one slot") {
  const std::vector<std::string> commands{
      "SET @ 1",       "SET @ x",          "INCR @",      "INCR @",      "INCRBYFLOAT @ 2",   "GET @",
      "MSET @ 5 @ 6",  "MSETNX @ 1 @ 2",   "MGET @ @",    "DEL @ @",     "EXISTS @ @",        "RENAME @ @",
      "RENAMENX @ @",  "COPY @ @ REPLACE", "SADD @ 1 2",  "SMOVE @ @ 1", "SUNIONSTORE @ @ @", "SINTER @ @",
      "EXPIRE @ 9000", "PERSIST @",        "SETBIT @ 3 1"};
  ServiceOver<dht::testing::FakeTable> model;
  for (unsigned seed = 0; seed < 150; ++seed) {
    std::mt19937 random(seed);
    std::string lines = seed % 3 == 0 ? "" : "MULTI\n";
    for (int count = 0; count < 8; ++count)
      lines += commands[random() % commands.size()] + '\n';
    if (seed % 3 != 0) lines += "EXEC\n";
    lines += "MULTI\nPERSIST @\nEXPIRE @ 9000 XX\nEXEC";
    std::string tagged = lines;
    while (lines.find('@') != std::string::npos) {
      const std::string key(1, static_cast<char>('a' + (random() % 5)));
      lines.replace(lines.find('@'), 1, key);
      tagged.replace(tagged.find('@'), 1, "{t}" + key);
    }
    CAPTURE(lines);
    REQUIRE(ask(plain, lines) == model.wire.ask(tagged));
  }
}

TEST_CASE_FIXTURE(ServedCluster, "renames and copies between nodes keep the expiry exactly") {
  cluster.network().set_latency(5ms, 20ms);
  const std::string near = key_at(1);
  const std::string far = key_at(2);
  const std::string third = key_at(0);
  const auto expiry_of = [this](std::string_view key) {
    const dht::TransactionStep step{.key = key, .flags = dht::base::kAbsoluteExpiry};
    return cluster.table(1).transact({&step, 1}).steps.at(0).ttl.value();
  };
  ask(plain, "SET " + near + " v PX 50000");
  const std::chrono::milliseconds expiry = expiry_of(near);
  REQUIRE(ask(plain, fmt::format("RENAME {0} {1}\nCOPY {1} {2}", near, far, third)) == "+OK\r\n:1\r\n");
  CHECK(expiry_of(far) == expiry);
  CHECK(expiry_of(third) == expiry);
  ask(plain,
      fmt::format("MULTI\nEXPIRE {1} 7 NX\nRENAME {1} {0}\nAPPEND {0} w\nRENAME {0} {2}\nEXEC", near, far, third));
  CHECK(expiry_of(third) == expiry);
  CHECK(ask(plain, fmt::format("MULTI\nEXPIRE {0} 700\nRENAME {0} {1}\nEXEC\nTTL {1}", third, far))
            .ends_with(":700\r\n"));
  ask(plain, fmt::format("PEXPIRE {} {}", far, dht::Ttl::kLongest.count()));
  CHECK(ask(plain, fmt::format("RENAME {0} {1}\nEXPIRE {1} 3000000000 LT", far, near)) == "+OK\r\n:1\r\n");
}

TEST_CASE_FIXTURE(ServedCluster, "WATCH takes any keys, and sees that an absent key was there meanwhile") {
  RedisWire rival(service);
  const std::string transaction = "MULTI\nINCR c\nINCR d\nEXEC";
  for (const char* const change : {"SET a 1", "SET b 1\nDEL b"}) {
    CAPTURE(change);
    REQUIRE(ask(plain, "WATCH a b") == "+OK\r\n");
    ask(rival, change);
    CHECK(ask(plain, transaction).ends_with("*-1\r\n"));
  }
  CHECK(ask(plain, "WATCH a b\n" + transaction).ends_with("*2\r\n:1\r\n:1\r\n"));
}

TEST_CASE_FIXTURE(ServedCluster, "no read sees half of an MSET or of a transfer") {
  cluster.network().set_latency(1ms, 5ms);
  const std::string near = key_at(1);
  const std::string far = key_at(2);
  ask(plain, fmt::format("MSET {} 0 {} 0", near, far));
  std::deque<RedisWire> writers;
  for (const char* const lines : {"MSET {0} 50 {1} 50\n", "MSET {1} 70 {0} 70\n", "MULTI\nINCR {1}\nINCR {0}\nEXEC\n"})
    writers.emplace_back(service).send(repeated(fmt::format(fmt::runtime(lines), near, far), 30));
  for (int read = 0; read < 60; ++read) {
    plain.send(fmt::format("MGET {} {}\n", near, far));
    std::string reply;
    REQUIRE(cluster.run_until(
        [&] {
          for (RedisWire& writer : writers)
            CHECK(writer.receive().find('-') == std::string::npos);
          reply += plain.receive();
          return !reply.empty();
        },
        10s));
    REQUIRE(reply.starts_with("*2\r\n"));
    const std::string values = reply.substr(4);
    CHECK(values.substr(0, values.size() / 2) == values.substr(values.size() / 2));
  }
}

TEST_CASE_FIXTURE(ServedCluster, "--redis-exec one-slot refuses several slots") {
  service.exec_needs_one_slot = true;
  ask(plain, "SADD a 1");
  for (const char* const lines :
       {"MSETNX b 1 c 1", "SMOVE a b 1", "SUNIONSTORE b a", "RENAME a b", "MULTI\nRENAME a b\nEXEC",
        "MULTI\nSET b 1\nSET c 1\nEXEC", "WATCH a b\nMULTI\nDEL a\nEXEC", "WATCH b\nMULTI\nDEL a\nEXEC"}) {
    CAPTURE(lines);
    CHECK(ask(plain, lines).find("-CROSSSLOT ") != std::string::npos);
    CHECK(ask(plain, "KEYS *") == resp_command({"a"}));
  }
}

TEST_CASE_FIXTURE(ServedCluster, "the cluster port refuses several slots") {
  RedisWire rival(service);
  ask(rival, "SADD a 1");
  for (const char* const lines : {"MSETNX b 1 c 1", "SMOVE a b 1", "RENAME a b", "WATCH a b"})
    CHECK(ask(routed, lines).starts_with("-CROSSSLOT "));
}

TEST_CASE_FIXTURE(UnraisedCluster, "commands that need one transaction take several slots with protocol 6, too") {
  CHECK(ask(plain, "SADD a 1\nMSETNX b 1 c 1\nSMOVE a d 1\nSUNIONSTORE e d") == repeated(":1\r\n", 4));
  CHECK(ask(plain, "WATCH a b\nMULTI\nRENAME b a\nINCR a\nEXEC").ends_with("*2\r\n+OK\r\n:2\r\n"));
}

}  // namespace
}  // namespace dhtd::testing::any_keys_test
