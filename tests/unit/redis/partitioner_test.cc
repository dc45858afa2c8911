// Commands on several keys, if a custom partitioner spreads a hash slot over partitions.
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "../../tenant_partitioner.h"
#include "support/served_cluster.h"

namespace dhtd::testing::partitioner_test {
namespace {

const TenantPartitioner kTenants;

struct TenantCluster : ServedCluster {
  TenantCluster() : ServedCluster({}, &kTenants) {}

  std::string run(const std::string& lines) { return ask(plain, lines); }
  std::string run_words(const std::vector<std::string>& words) {
    std::string bytes;
    redis::ReplyWriter out(bytes, redis::RespVersion::two);
    out.array(words.size());
    for (const std::string& word : words)
      out.bulk(word);
    return run(bytes);
  }
};

struct TenantClusterBySlot : TenantCluster {
  TenantClusterBySlot() { service.exec_by_slot = true; }
};

TEST_CASE_TEMPLATE("pipelines across the partitions of a slot have the default partitioner's replies", Lab,
                   TenantCluster, TenantClusterBySlot) {
  Lab lab;
  const std::vector<std::string> commands{"SET @ 1",   "INCR @",       "GET @",        "MSET @ 5 @ 6 @ 7", "MGET @ @ @",
                                          "DEL @ @",   "UNLINK @ @",   "EXISTS @ @",   "TOUCH @ @",        "SADD @s 1",
                                          "SADD @s 2", "SUNION @s @s", "SINTER @s @s", "SDIFF @s @s"};
  const std::vector<std::string> keys{"a/{x}", "a/{x}2", "b/{x}", "b/{x}2", "c/{x}", "c/{y}"};
  ServiceOver<dht::testing::FakeTable> model;
  for (unsigned seed = 0; seed < 12; ++seed) {
    std::mt19937 random(seed);
    std::string pipeline = "SELECT " + std::to_string(seed % 2) + '\n';
    for (int count = 0; count < 50; ++count)
      pipeline += commands[random() % commands.size()] + '\n';
    for (std::size_t at = pipeline.find('@'); at != std::string::npos; at = pipeline.find('@'))
      pipeline.replace(at, 1, keys[random() % keys.size()]);
    pipeline += seed % 3 == 0 ? "FLUSHALL\nKEYS *" : "MULTI\nFLUSHDB\nEXEC\nKEYS *";
    CAPTURE(pipeline);
    REQUIRE(lab.run(pipeline) == model.wire.ask(pipeline));
  }
}

TEST_CASE_FIXTURE(TenantCluster, "atomic commands span the partitions of a slot") {
  CHECK(run("SADD a/{x} 1\nMSETNX b/{x} 1 c/{x} 1\nSMOVE a/{x} d/{x} 1\nSUNIONSTORE e/{x} d/{x}") ==
        repeated(":1\r\n", 4));
  CHECK(run("EXPIRE e/{x} 100\nRENAME e/{x} a/{x}\nTTL a/{x}") == ":1\r\n+OK\r\n:100\r\n");
  CHECK(run("WATCH a/{x} b/{x}\nMULTI\nINCR b/{x}\nDEL a/{x} c/{x} e/{x}\nEXEC").ends_with("*2\r\n:2\r\n:2\r\n"));
}

TEST_CASE_FIXTURE(TenantCluster, "with one-slot, an atomic command whose slot spans partitions changes nothing") {
  service.exec_needs_one_slot = true;
  run("SADD a/{x} 1");
  for (const char* const commands :
       {"MSETNX b/{x} 1 c/{x} 1", "SMOVE a/{x} b/{x} 1", "SUNIONSTORE b/{x} a/{x}", "RENAME a/{x} b/{x}",
        "RENAMENX a/{x} b/{x}", "COPY a/{x} b/{x}", "MULTI\nSET c/{x} 1\nSUNIONSTORE b/{x} a/{x}\nEXEC",
        "WATCH a/{x} b/{x}\nMULTI\nDEL a/{x}\nEXEC"}) {
    const std::string replies = run(commands);
    CAPTURE(replies);
    CHECK(replies.find("-CROSSSLOT ") != std::string::npos);
    CHECK(replies.ends_with("the partitioner \"tenant-v1\" keeps in one partition.\r\n"));
    CHECK(run("KEYS *") == resp_command({"a/{x}"}));
  }
  CHECK(run("MULTI\nMSETNX b/{x}1 1 b/{x}2 1\nINCR b/{x}1\nEXEC").ends_with("*2\r\n:1\r\n:2\r\n"));
}

TEST_CASE_FIXTURE(TenantCluster, "with one-slot, an EXEC in one slot may span partitions") {
  service.exec_needs_one_slot = true;
  CHECK(run("WATCH a/{x}\nMULTI\nINCR b/{x}\nMSET c/{x} 1 d/{x} 1\nEXEC").ends_with("*2\r\n:1\r\n+OK\r\n"));
}

TEST_CASE_FIXTURE(TenantCluster, "a large MSET keeps the order and the size limit in each partition") {
  SUBCASE("as one transaction") {}
  SUBCASE("in slices") { service.exec_by_slot = true; }
  std::vector<std::string> words{"MSET"};
  for (int number = 0; number < 4500; ++number)
    words.insert(words.end(), {std::to_string(number % 9) + "/{x}", std::to_string(number)});
  REQUIRE(run_words(words) == "+OK\r\n");
  CHECK(run("MGET 0/{x} 8/{x}\nFLUSHALL") == resp_command({"4491", "4499"}) + "+OK\r\n");
  for (std::size_t number = 8; number < 4500; number += 9)
    words[2 + (2 * number)].resize(20'000);
  CHECK(run_words(words).starts_with("-ERR the command was not carried out: it is over a limit"));
  CHECK(run("KEYS *") == "*0\r\n");
}

}  // namespace
}  // namespace dhtd::testing::partitioner_test
