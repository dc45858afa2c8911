// The commands of a pipeline on the plain port take effect in their order.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "../../seeds.h"
#include "replica/write_records.h"
#include "request/transact.h"
#include "support/redis_wire.h"
#include "support/served_cluster.h"
#include "support/stepped_table.h"

namespace dhtd::testing::write_order {
namespace {

struct Pipeline : ServiceOver<SteppedTable> {
  Pipeline() {
    set_members(admin, {});
    wire.ask(repeated("PING\n", 64));  // few commands begin together until the session knows that replies are small
  }

  /// Ends an operation, and returns the operations that are in flight afterwards.
  std::string finish(std::error_code error = {}, std::size_t index = 0) {
    table.finish(index, error);
    replies += wire.receive();
    return table.in_flight();
  }
  std::string send(std::string_view lines) {
    replies += wire.ask(lines);
    return table.in_flight();
  }
  void set_protocol(std::uint16_t version) {
    dht::ClusterMap map = *admin.map();
    map.least_protocol = version;
    admin.node_status.map = std::make_shared<const dht::ClusterMap>(std::move(map));
  }
  static std::size_t keys_in(std::string_view operation) {
    return 1 + static_cast<std::size_t>(std::ranges::count(operation, ' '));
  }
  /// The first word of each line of the replies.
  std::string reply_words() const {
    std::string words;
    for (std::size_t at = 0; at < replies.size(); at = replies.find('\n', at) + 1)
      words += (at == 0 ? "" : " ") + replies.substr(at, replies.find_first_of(" \r", at) - at);
    return words;
  }

  std::string replies;
};

TEST_CASE_FIXTURE(Pipeline, "the writes behind a write in flight wait, and go as one group") {
  CHECK(send("SET data 1\nDEL lock") == "data");
  CHECK(send("INCR n\nSET data 2") == "data");
  CHECK(finish() == "lock n data");
  CHECK(send("SET later 1") == "lock n data");
  CHECK(finish() == "later");
  CHECK(finish().empty());
  CHECK(reply_words() == "+OK :0 :1 +OK +OK");
}

TEST_CASE_FIXTURE(Pipeline, "every kind of read waits for an earlier write, and a write for it") {
  for (const std::string read : {"GET x", "EXISTS x", "TTL x", "HGETALL x", "MULTI\nGET x\nEXEC"}) {
    CAPTURE(read);
    CHECK(send("SET a 1\n" + read) == "a");
    CHECK(finish() == "x");
    CHECK(send("DEL lock") == "x");
    CHECK(finish() == "lock");
    CHECK(finish().empty());
  }
}

TEST_CASE_FIXTURE(Pipeline, "the reads between two writes join their group") {
  CHECK(send("SET a 1\nGET x\nSET b 2\nGET a\nHGET h f\nSET c 3\nGET b\nGET x") == "a");
  CHECK(finish() == "x");
  CHECK(finish() == "b a h c b");
  CHECK(finish() == "x");
  finish();
  CHECK(reply_words() == "+OK $-1 +OK $1 1 $-1 +OK $1 2 $-1");
}

TEST_CASE_FIXTURE(Pipeline, "a read waits for an earlier read, so it sees no older state") {
  CHECK(send("GET flag\nGET data") == "flag");
  table.stored.put("data", "42");
  table.stored.put("flag", "1");
  CHECK(finish() == "data");
  finish();
  CHECK(replies == "$1\r\n1\r\n$2\r\n42\r\n");
}

TEST_CASE_FIXTURE(Pipeline, "reads that wait often go as one snapshot, which no write joins") {
  table.stored.put("text", "1");
  CHECK(send("GET a\nGET b\nGET c\nEXISTS text\nTTL d\nHGETALL e\nSET f 1") == "a");
  CHECK(finish() == "b");
  CHECK(finish() == "c text d e");
  CHECK(finish() == "f");
  finish();
  CHECK(reply_words() == "$-1 $-1 $-1 :1 :-2 *0 +OK");
}

TEST_CASE_FIXTURE(Pipeline, "a read of the wrong type fails alone in a group of reads") {
  table.stored.put("text", "1");
  for (std::string in_flight = send("GET a\nGET b\nGET text\nHGET text f\nGET c"); !in_flight.empty();)
    in_flight = finish();
  CHECK(reply_words() == "$-1 $-1 $1 1 -WRONGTYPE $-1");
}

TEST_CASE_FIXTURE(Pipeline, "many reads in a row, and reads of large values, join no group") {
  std::string reads = repeated("GET x\n", 17);
  SUBCASE("many") {}
  SUBCASE("large") {
    table.stored.put("x", std::string(500'000, 'v'));
    send("GET x");
    finish();
    reads = "GET x\n";
  }
  send("SET a 1\nSET b 1\n" + reads + "SET c 1");
  CHECK(finish() == "b");
}

TEST_CASE_FIXTURE(Pipeline, "a write that joins no group keeps its place") {
  CHECK(send("SET a 1\nMULTI\nINCR b\nEXEC\nMSET c 1 x 1\nDEL d") == "a");
  CHECK(finish() == "b");
  CHECK(finish() == "c x");
  CHECK(finish() == "d");
}

TEST_CASE_FIXTURE(Pipeline, "an absolute time joins a group, and stays the same if its write is sent again") {
  send("SET x 1\nSET a 1 PXAT 1800000010000\nSET b 1 PX 10000\nPEXPIREAT x 1800000020000");
  CHECK(finish() == "a b x");
  service.now = [] { return dht::Instant{} + std::chrono::seconds(3); };
  finish(dht::Errc::overloaded);
  for (int write = 0; write < 3; ++write)
    finish();
  replies.clear();
  for (const char* const key : {"a", "b", "x"}) {
    send(std::string("PTTL ") + key);
    finish();
  }
  CHECK(reply_words() == ":7000 :10000 :17000");
}

TEST_CASE_FIXTURE(Pipeline, "after a definite failure the writes of a group go singly, and the later ones still wait") {
  send("SET text x\nSET a 1\nINCR text\nSET b 1");
  CHECK(finish() == "a text b");
  send("SET c 1");
  CHECK(finish() == "a");
  CHECK(finish() == "text");
  CHECK(finish() == "text");  // the read that chooses the error
  CHECK(finish() == "b");
  CHECK(finish() == "c");
  finish();
  CHECK(reply_words() == "+OK +OK -ERR +OK +OK");
}

TEST_CASE_FIXTURE(Pipeline, "a group that an unraised member of release 0.8.0 refuses goes singly, in its order") {
  send("SET a 1\nSET b 1\nINCR c\nDEL d");
  CHECK(finish() == "b c d");
  CHECK(finish(dht::Errc::different_slots) == "b");
  CHECK(finish() == "c");
  CHECK(finish() == "d");
  CHECK(finish().empty());
  CHECK(reply_words() == "+OK +OK :1 :0");
}

TEST_CASE_FIXTURE(Pipeline, "a group with an unknown outcome is not repeated, and the later writes go on") {
  send("SET a 1\nSET b 1\nSET c 1");
  finish();
  send("SET d 1");
  CHECK(finish(dht::Errc::outcome_unknown) == "d");
  finish();
  CHECK(reply_words() == "+OK -OUTCOMEUNKNOWN -OUTCOMEUNKNOWN +OK");
}

TEST_CASE_FIXTURE(Pipeline, "writes to unserved partitions fail alone, and wait for one deadline together") {
  set_members(admin, {.unserved_keys = {"x", "y"}});
  send("SET a 1\nSET b 1\nSET c 1\nSET x 1\nSET d 1\nSET y 1\nSET e 1\nSET f 1");
  CHECK(finish() == "b c");
  CHECK(finish() == "x");
  CHECK(finish(dht::Errc::not_applied) == "d");
  CHECK(finish() == "e f");
  finish();
  CHECK(reply_words() == "+OK +OK +OK -TRYAGAIN +OK -TRYAGAIN +OK +OK");
}

TEST_CASE_FIXTURE(Pipeline, "later groups do not wait for an unserved partition again until the map changes") {
  set_members(admin, {.unserved_keys = {"x", "y"}});
  send("SET a 1\nSET x 1\nSET b 1");
  CHECK(finish() == "x");
  CHECK(finish(dht::Errc::not_applied) == "b");
  send("SET x 2\nSET y 2");
  CHECK(finish().empty());
  CHECK(send("SET c 1\nSET y 3\nSET d 1") == "c");
  CHECK(finish() == "d");
  CHECK(reply_words() == "+OK -TRYAGAIN +OK -TRYAGAIN -TRYAGAIN +OK -TRYAGAIN");
  dht::ClusterMap next = *admin.map();
  ++next.revision;
  admin.node_status.map = std::make_shared<const dht::ClusterMap>(std::move(next));
  send("SET x 4\nSET e 1");
  CHECK(finish() == "x");
  CHECK(finish() == "e");
  finish();
  CHECK(replies.ends_with(repeated("+OK\r\n", 3)));
}

TEST_CASE_FIXTURE(Pipeline, "reads of a partition that stays down stall the later writes only once") {
  set_members(admin, {.unserved_keys = {"x"}});
  CHECK(send("GET x\nSET a 1") == "x");
  service.now = [] { return dht::Instant{} + std::chrono::seconds(5); };
  CHECK(finish(dht::Errc::not_applied) == "a");
  finish();
  CHECK(send("GET x\nSET b 1") == "b");
  finish();
  CHECK(reply_words() == "-TRYAGAIN +OK -TRYAGAIN +OK");
}

TEST_CASE_FIXTURE(Pipeline, "a node without a majority lets only the first read of a pipeline wait") {
  admin.node_status.ready = false;
  CHECK(send("GET a\nMGET b c\nEXISTS d") == "a");
  service.now = [] { return dht::Instant{} + std::chrono::seconds(5); };
  CHECK(finish(dht::Errc::not_applied).empty());
  CHECK(reply_words() == "-TRYAGAIN -TRYAGAIN -TRYAGAIN");
  admin.node_status.ready = true;
  CHECK(send("GET a") == "a");
}

TEST_CASE_FIXTURE(Pipeline, "a bulk load goes in groups as large as the limits allow, and its input stays bounded") {
  set_protocol(dht::kSharedKeysProtocol);
  std::string load;
  for (int i = 0; i < 1000; ++i)
    load += resp_command({"SET", "k" + std::to_string(i), std::string(300, 'v') + std::to_string(i)});
  wire.send(load);
  CHECK_FALSE(wire.session().wants_input());
  std::size_t rounds = 1;
  while (!finish().empty())
    ++rounds;
  CHECK(rounds == 3);
  CHECK(replies == repeated("+OK\r\n", 1000));
  for (int i = 0; i < 1000; ++i) {
    const auto entry = table.stored.get("k" + std::to_string(i));
    REQUIRE((entry && entry->value.view() == std::string(300, 'v') + std::to_string(i)));
  }
}

TEST_CASE_FIXTURE(Pipeline, "a group has up to 1,024 writes, and counts as one request in flight") {
  set_protocol(dht::kSharedKeysProtocol);
  std::string load;
  for (int i = 0; i < 1500; ++i)
    load += "INCR k" + std::to_string(i) + "\n";
  send(load);
  CHECK(keys_in(finish()) == 1024);
  SUBCASE("it succeeds") { CHECK(keys_in(finish()) == 475); }
  SUBCASE("commands that may return large values count singly") {
    finish();
    finish();
    load.clear();
    for (int i = 0; i < 500; ++i)
      load += "GETDEL k" + std::to_string(i) + "\n";
    CHECK(keys_in(send(load)) == 128);
  }
  SUBCASE("one bad command does not make all others go singly") {
    table.stored.put("k500", "text");
    std::size_t rounds = 1;
    while (!finish().empty())
      ++rounds;
    CHECK(rounds < 70);
    CHECK(replies.starts_with(repeated(":1\r\n", 500) + "-ERR"));
    CHECK(replies.ends_with("\r\n" + repeated(":1\r\n", 999)));
  }
}

TEST_CASE_FIXTURE(Pipeline, "writes of different slots run side by side with by-slot") {
  service.exec_by_slot = true;
  CHECK(send("SET a 1\nSET b 1\nSET a 2\nSET a 3\nSET c 1") == "a | b");
  CHECK(finish() == "b | a a | c");
}

TEST_CASE_FIXTURE(Pipeline, "no write waits for one that the node reports as ordered") {
  set_members(admin, {.count = 1, .is_durable = true});
  dht::base::Flow& flow = wire.flow();
  table.on_write = [&flow] { flow.is_write_ordered = true; };
  CHECK(send("SET a 1\nGET x") == "a | x");
  finish();
  finish();
  CHECK(send("SET a 1\nINCR b\nSET a 2\nSET c 1\nSET d 1") == "a | b");
  CHECK(finish() == "b | a | c | d");
  table.on_write = [] {};
  CHECK(send("SET e 1\nSET f 1") == "b | a | c | d | e");
}

TEST_CASE_FIXTURE(Pipeline, "the only member tries a single write after each group, and forms none in memory") {
  SUBCASE("durable") {
    set_members(admin, {.count = 1, .is_durable = true});
    send("SET a 1\nSET b 1\nSET c 1\nSET d 1");
    CHECK(finish() == "b");  // one wait among many commands is no reason for a group
    CHECK(finish() == "c d");
    send("SET e 1\nSET f 1\nSET g 1");
    CHECK(finish() == "e");
    CHECK(finish() == "f g");
  }
  SUBCASE("in memory") {
    set_members(admin, {.count = 1});
    send("SET a 1\nSET b 1\nSET c 1\nSET d 1");
    CHECK(finish() == "b");
    CHECK(finish() == "c");
  }
}

TEST_CASE_FIXTURE(Pipeline, "in whatever order the table works, a pipeline's writes take effect in their order") {
  const std::vector<std::string> others{
      "GET @",      "INCR @",     "SET @ text",          "DEL @",       "TTL @", "PING",
      "HSET @ f 1", "SET @ 1 NX", "MULTI\nINCR @\nEXEC", "SETBIT @ 1 1"};
  ServiceOver<dht::testing::FakeTable> model;
  std::mt19937_64 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable
  for (std::uint64_t round = 0; round < dht::testing::seeds(40); ++round) {
    std::vector<std::string> marks;
    std::string pipeline;
    for (std::uint64_t left = 1 + random() % 80; left > 0; --left) {
      std::string command = others[random() % others.size()];
      if (const std::size_t at = command.find('@'); at != std::string::npos)
        command.replace(at, 1, "k" + std::to_string(random() % 8));
      if (random() % 2 == 0) command = "SET " + marks.emplace_back(std::to_string(random())) + " 1";
      pipeline += command + '\n';
    }
    CAPTURE(pipeline);
    replies.clear();
    const auto exists = [this](const std::string& key) { return table.stored.get(key).has_value(); };
    for (std::string in_flight = send(pipeline); !in_flight.empty();) {
      in_flight = finish({}, random() % static_cast<std::size_t>(1 + std::ranges::count(in_flight, '|')));
      REQUIRE(std::ranges::is_partitioned(marks, exists));
    }
    REQUIRE(replies == model.wire.ask(pipeline));
  }
}

TEST_CASE_FIXTURE(Pipeline, "before protocol 7 the result of a group is small, so that it survives a failover") {
  set_protocol(dht::kSharedKeysProtocol - 1);
  std::string command = "SET @ 1 EX 100\n";
  dht::StepResult result{.ttl = std::chrono::seconds(100)};
  SUBCASE("without values") {}
  SUBCASE("with sums") {
    command = "INCR @\n";
    result.value = dht::Value("12345678901");
  }
  std::string pipeline;
  for (int i = 0; i < 200; ++i)
    pipeline += std::string(command).replace(command.find('@'), 1, std::to_string(i));
  send(pipeline);
  const auto steps = keys_in(finish());
  dht::wire::EncodedSize size;
  dht::request::Transact::put_result(size, {.steps = std::vector(steps, result)});
  CHECK(size.size() <= dht::replica::kLargestSmallResult);
  CHECK(size.size() > dht::replica::kLargestSmallResult / 2);
}

TEST_CASE_FIXTURE(ServedCluster, "a pipeline of writes in many slots takes far fewer rounds than it has commands") {
  const auto time_of = [this](std::size_t commands) {
    std::string pipeline;
    for (std::size_t i = 0; i < commands; ++i)
      pipeline += "SET k" + std::to_string(i) + " v\n";
    const dht::Instant begun = cluster.timeline().now();
    CHECK(ask(plain, pipeline) == repeated("+OK\r\n", commands));
    return cluster.timeline().now() - begun;
  };
  dht::Duration one_by_one{0};
  for (int i = 0; i < 64; ++i)
    one_by_one += time_of(1);
  CHECK(time_of(64) < one_by_one / 4);
}

}  // namespace
}  // namespace dhtd::testing::write_order
