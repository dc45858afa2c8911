// Reads of a large collection through a node that is not its primary.
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/table_decorator.h>
#include <dht/testing/fake_table.h>
#include <dht/transport_decorator.h>

#include "support/served_cluster.h"
#include "wire/message_type.h"

namespace dhtd::testing {
namespace {

class ReadCountingTransport final : public dht::TransportDecorator {
 public:
  ReadCountingTransport(dht::Transport* inner, std::size_t& bytes) : TransportDecorator(inner), bytes_(bytes) {}

  std::error_code reply(dht::LinkId link, dht::Frame frame) override {
    const dht::wire::MessageType type{frame.type};
    if (type == dht::wire::MessageType::get_reply || type == dht::wire::MessageType::transact_reply)
      bytes_ += frame.size();
    return inner().reply(link, frame);
  }

 private:
  std::size_t& bytes_;
};

/// Looks only at the documented fields of a read, like an older primary or the table of a program.
class TableWithoutQueries final : public dht::TableDecorator {
 public:
  using TableDecorator::TableDecorator;

 private:
  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    std::vector<dht::TransactionStep> plain(steps.begin(), steps.end());
    for (dht::TransactionStep& step : plain) {
      if (step.action == dht::TransactionStep::Action::read) step.flags = 0;
    }
    return TableDecorator::do_transact(plain, options, std::move(handler));
  }
};

/// The keys `{c}h`, `{c}s` and `{c}z` have 300 long elements each, and the short element "top".
struct RemoteCollections {
  RemoteCollections() {
    std::string hash = "HSET {c}h top 1";
    std::string set = "SADD {c}s top";
    std::string sorted = "ZADD {c}z 1000 top";
    for (int i = 0; i < 300; ++i) {
      hash += fmt::format(" {0} {0:060}", i);
      set += fmt::format(" {:060}", i);
      sorted += fmt::format(" {0} {0:060}", i);
    }
    REQUIRE(ask(wire, hash + '\n' + set + '\n' + sorted) == repeated(":301\r\n", 3));
  }

  std::string ask(RedisWire& through, std::string_view lines) {
    reply_bytes = 0;
    std::string replies = through.ask(lines);
    const auto is_answered = [&] {
      replies += through.receive();
      return through.session().phase() == listener::Phase::idle;
    };
    REQUIRE(cluster.run_until(is_answered, std::chrono::seconds(60)));
    return replies;
  }

  std::size_t reply_bytes = 0;  ///< between the nodes, during the last `ask`
  dht::testing::Cluster cluster{
      {.node = {.partitions = 1, .max_value_bytes = 1 << 16, .max_memory_bytes = 1 << 22, .read_at_backups = false},
       .on_new_process = [this](const dht::testing::NewProcess& process) {
         auto counting = std::make_shared<ReadCountingTransport>(process.parts.transport, reply_bytes);
         process.parts.transport = counting.get();
         return counting;
       }}};
  dht::Node& node = cluster.node(cluster.node(0).map()->partitions[0].primary == cluster.node(0).id() ? 1 : 0);
  NodeClusterAdmin admin{node, ""};
  listener::ConnectionLimits limits;
  TestService service{node, admin, limits};
  RedisWire wire{service};
};

TEST_CASE_FIXTURE(RemoteCollections, "a read sends its result, and a table that ignores queries gives the same reply") {
  TableWithoutQueries old_table(node);
  TestService old_service(old_table, admin, limits);
  RedisWire old_wire(old_service);
  const std::string top = resp_command({"top"});
  const std::string scanned = "*2\r\n$1\r\n0\r\n";
  const std::pair<const char*, std::string> reads[] = {
      {"HLEN {c}h", ":301\r\n"},
      {"HGET {c}h top", "$1\r\n1\r\n"},
      {"HEXISTS {c}h top", ":1\r\n"},
      {"HKEYS {c}h", "*301\r\n"},
      {"HRANDFIELD {c}h -3 WITHVALUES", "*6\r\n"},
      {"HSCAN {c}h 0 MATCH t* COUNT 301", scanned + resp_command({"top", "1"})},
      {"SCARD {c}s", ":301\r\n"},
      {"SRANDMEMBER {c}s 3", "*3\r\n"},
      {"SSCAN {c}s 0 MATCH *p COUNT 301", scanned + top},
      {"ZCARD {c}z", ":301\r\n"},
      {"ZCOUNT {c}z (10 20", ":10\r\n"},
      {"ZRANK {c}z top", ":300\r\n"},
      {"ZREVRANK {c}z top", ":0\r\n"},
      {"ZRANK {c}z absent", "$-1\r\n"},
      {"ZREVRANGE {c}z 0 0", top},
      {"ZRANGEBYSCORE {c}z 299 +inf LIMIT 1 5", top},
      {"ZREVRANGEBYSCORE {c}z +inf 0 LIMIT 0 1", top},
      {"ZLEXCOUNT {c}z - +", ":301\r\n"},
      {"ZREVRANGEBYLEX {c}z + - LIMIT 0 1", top},
      {"ZRANDMEMBER {c}z -2 WITHSCORES", "*4\r\n"},
      {"ZCARD {c}h", "-WRONGTYPE"},
      {"ZRANGE {c}s 0 5", "-WRONGTYPE"},
      {"ZCARD {c}absent", ":0\r\n"},
      {"TYPE {c}z", "+zset\r\n"},
      {"OBJECT ENCODING {c}z", "$8\r\nskiplist\r\n"},
      {"MEMORY USAGE {c}s", ":18368\r\n"}};
  for (const auto& read : reads) {
    INFO(std::string(read.first));
    const std::string reply = ask(wire, read.first);
    CHECK(reply.substr(0, read.second.size()) == read.second);
    CHECK(reply_bytes > 0);
    CHECK(reply_bytes < reply.size() + 200);
    CHECK(ask(old_wire, read.first).substr(0, read.second.size()) == read.second);
  }
  ask(old_wire, "ZCARD {c}z");
  CHECK(reply_bytes > 18'000);
}

TEST_CASE_FIXTURE(RemoteCollections, "queries keep their place among the writes of a pipeline or transaction") {
  const std::string commands = "SCARD {c}s\nSADD {c}s a\nSADD {c}s b\nSCARD {c}s\nSREM {c}s a b\nSCARD {c}s";
  const std::string replies = ":301\r\n:1\r\n:1\r\n:303\r\n:2\r\n:301\r\n";
  CHECK(ask(wire, commands) == replies);
  CHECK(ask(wire, "MULTI\n" + commands + "\nEXEC").ends_with(replies));
  CHECK(reply_bytes < 500);
}

TEST_CASE_FIXTURE(RemoteCollections, "a pop and a stored range move only a part of the collection") {
  CHECK(ask(wire, "ZMPOP 1 {c}z MAX") == "*2\r\n$4\r\n{c}z\r\n*1\r\n" + resp_command({"top", "1000"}));
  CHECK(reply_bytes < 200);
  CHECK(ask(wire, "ZRANGESTORE {c}best {c}z 0 2 REV") == ":3\r\n");
  CHECK(reply_bytes < 8000);
}

TEST_CASE_FIXTURE(RemoteCollections, "a full primary answers queries") {
  std::error_code error;
  for (int i = 0; !error; ++i)
    cluster.table(0).put(std::to_string(i), std::string(30'000, 'x'), error);
  REQUIRE(error == dht::Errc::out_of_memory);
  CHECK(ask(wire, "ZCARD {c}z\nHGET {c}h top") == ":301\r\n$1\r\n1\r\n");
}

TEST_CASE_FIXTURE(RemoteCollections, "a query in flight is repeated after its primary has crashed") {
  const dht::NodeId primary = node.map()->partitions[0].primary;
  CHECK(wire.ask("ZCARD {c}z").empty());
  for (std::size_t i = 0; i < 3; ++i) {
    if (cluster.node(i).id() == primary) cluster.crash(i);
  }
  CHECK(ask(wire, "PING") == ":301\r\n+PONG\r\n");
}

TEST_CASE("random members with repeats come in every combination") {
  ServiceOver<dht::testing::FakeTable> server;
  server.wire.ask("SADD s a b c d");
  std::multiset<std::string> replies;
  for (int i = 0; i < 800; ++i)
    replies.insert(server.wire.ask("SRANDMEMBER s -2"));
  for (const char* first : {"a", "b", "c", "d"}) {
    for (const char* second : {"a", "b", "c", "d"})
      CHECK(replies.count(resp_command({first, second})) > 25);
  }
}

}  // namespace
}  // namespace dhtd::testing
