// Pub/sub and collections in Redis' protocol, where a comparison with Redis cannot tell: tokens, limits and order.
#include <string>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/subscription.h>
#include <dht/testing/fake_table.h>

#include "support/served_cluster.h"

namespace dhtd::testing {
namespace {

using FakeService = ServiceOver<dht::testing::FakeTable>;

TEST_CASE("a token's prefix limits channels, patterns and counts") {
  FakeService server{.options = kWithTokens};
  const dht::Subscription other{server.table, {.channels = {"salary"}}};
  server.wire.ask("HELLO 3 AUTH shop shop");
  CHECK(server.wire.ask("SUBSCRIBE shop/a salary").starts_with("-NOPERM"));
  CHECK(server.wire.ask("PUBLISH salary 1").starts_with("-NOPERM"));
  CHECK(server.wire.ask("PSUBSCRIBE s*").ends_with(":1\r\n"));
  CHECK(server.table.publish("salary", "secret") == 1);
  CHECK(server.table.publish("shop/a", "open") == 1);
  CHECK(server.wire.receive() == ">" + resp_command({"pmessage", "s*", "shop/a", "open"}).substr(1));
  CHECK(server.wire.ask("PUBSUB CHANNELS\nPUBSUB NUMSUB salary") == "*0\r\n*2\r\n$6\r\nsalary\r\n:0\r\n");
}

TEST_CASE("a subscription with another token ends those of the first one") {
  FakeService server{.options = kWithTokens};
  server.wire.ask("HELLO 3 AUTH write write\nSUBSCRIBE news\nAUTH shop");
  CHECK(server.wire.ask("SUBSCRIBE shop/news").starts_with("-NOPERM"));
  CHECK(server.wire.session().end() == listener::SessionEnd::close);
}

TEST_CASE_FIXTURE(FakeService, "a transaction reads many fields of a large hash") {
  dht::Hash(table, "h").put("large", std::string(60'000, 'v'));
  dht::Hash(table, "h").put("small", "1");
  CHECK(wire.ask("MULTI" + repeated("\nHGET h small", 1000) + "\nEXEC")
            .ends_with("*1000\r\n" + repeated("$1\r\n1\r\n", 1000)));
}

TEST_CASE("a subscriber whose token is removed gets no further message") {
  FakeService server{.options = kWithTokens};
  server.wire.ask("AUTH write\nSUBSCRIBE news");
  server.service.control.set_tokens({});
  CHECK(server.table.publish("news", "secret") == 0);
  CHECK(server.wire.receive().empty());
  CHECK(server.wire.session().end() == listener::SessionEnd::close);
}

TEST_CASE_FIXTURE(FakeService,
                  "an idle subscriber is not idle for the listener, and one that does not read is dropped") {
  wire.ask("SUBSCRIBE news");
  CHECK(wire.session().phase() == listener::Phase::answering);
  const std::string payload(dht::kDefaultMaxValueBytes, 'x');
  int accepted = 0;
  for (; table.publish("news", payload) == 1; wire.run())
    ++accepted;
  CHECK(accepted == 32);
  wire.run();
  CHECK(wire.session().output().empty());
  CHECK(wire.session().end() == listener::SessionEnd::close);
}

TEST_CASE_FIXTURE(FakeService, "a command with many channels is confirmed whole, or not at all") {
  std::string names;
  for (int i = 0; i < 300; ++i)
    names += " c" + std::to_string(i);
  wire.ask("SUBSCRIBE news");
  CHECK(wire.ask("SUBSCRIBE" + names + " " + std::string(2000, 'x')).starts_with("-ERR"));
  CHECK(table.publish("c0", "text") == 0);
  CHECK(wire.ask("SUBSCRIBE" + names).ends_with("c299\r\n:301\r\n"));
  CHECK(table.publish("c299", "text") == 1);
  CHECK(wire.ask("RESET").ends_with("+RESET\r\n"));
  CHECK(table.publish("c0", "text") + table.publish("c299", "text") == 0);
}

TEST_CASE_FIXTURE(FakeService, "a gap closes a subscriber after its messages") {
  wire.ask("SUBSCRIBE news");
  const std::string payload(100'000, 'x');
  table.publish("news", payload);
  table.publish("news", "last");
  table.lose_messages();
  CHECK((wire.receive() == resp_command({"message", "news", payload}) + resp_command({"message", "news", "last"})));
  CHECK(wire.session().end() == listener::SessionEnd::close);
}

TEST_CASE_FIXTURE(FakeService, "the reply to UNSUBSCRIBE follows the messages that wait") {
  wire.ask("SUBSCRIBE news");
  const std::string payload(10'000, 'x');
  for (int i = 0; i < 100; ++i)
    table.publish("news", payload);
  wire.send("UNSUBSCRIBE\nECHO free\n");
  CHECK(table.publish("news", "late") == 0);
  CHECK((wire.receive() == repeated(resp_command({"message", "news", payload}), 100) +
                               "*3\r\n$11\r\nunsubscribe\r\n$4\r\nnews\r\n:0\r\n$4\r\nfree\r\n"));
}

TEST_CASE_FIXTURE(FakeService, "a message does not cut into a long reply") {
  service.exec_by_slot = true;  // so the reply is written in parts
  const std::string value(200'000, 'v');
  table.put("a", value);
  table.put("b", value);
  wire.ask("HELLO 3\nSUBSCRIBE news");
  wire.send("MGET a b a b a b\n");
  table.publish("news", "hello");
  CHECK((wire.receive() == resp_command({value, value, value, value, value, value}) + ">" +
                               resp_command({"message", "news", "hello"}).substr(1)));
}

TEST_CASE_FIXTURE(ServedCluster,
                  "a subscriber finds the writes that were sent before the message, or in its transaction") {
  const std::string key = key_at(2);
  dht::Subscription subscription{cluster.table(1), {.channels = {"changed"}}};
  cluster.network().slow_one_way(cluster.address(1), cluster.address(2), std::chrono::milliseconds(50));
  for (const std::string& commands :
       {"SET " + key + " 1\nPUBLISH changed 1", "MULTI\nPUBLISH changed 2\nSET " + key + " 2\nEXEC"}) {
    plain.send(commands + '\n');
    std::optional<dht::ChannelMessage> message;
    REQUIRE(cluster.run_until([&] {
      plain.run();
      return (message = subscription.try_next()).has_value();
    }));
    CHECK(cluster.table(2).get(key)->value == message->payload);
    ask(plain, "PING");
  }
}

TEST_CASE_FIXTURE(FakeService, "no command on strings forges a hash") {
  dht::Hash(table, "hash").put("a", "1");
  const std::string value = table.get("hash")->value;
  std::string one_bit_off = value;
  one_bit_off[0] = '\x7f';
  table.put("front", value.substr(0, 20));
  table.put("almost", one_bit_off);
  for (const std::string& command :
       {resp_command({"SET", "k", value}), resp_command({"SET", "k", value, "NX"}),
        resp_command({"GETSET", "k", value}), resp_command({"SETEX", "k", "10", value}),
        resp_command({"MSET", "j", "1", "k", value}), resp_command({"SETNX", "k", value}),
        resp_command({"APPEND", "k", value}), resp_command({"APPEND", "front", value.substr(20)}),
        resp_command({"SETRANGE", "almost", "0", "\xff"}), resp_command({"SETBIT", "almost", "0", "1"})}) {
    wire.send(command);
    CHECK(wire.receive().starts_with("-ERR nothing was changed, because this string would look like a hash"));
  }
  CHECK(table.size() == 3);
}

TEST_CASE_FIXTURE(FakeService, "a command combines only so many members") {
  std::string command = "SADD s";
  for (int member = 0; member < 1000; ++member)
    command += ' ' + std::to_string(member);
  wire.ask(command);
  CHECK(wire.ask("SINTERCARD 500" + repeated(" s", 500)) == ":1000\r\n");
  CHECK(wire.ask("SINTERCARD 501" + repeated(" s", 501)).find("at most 500,000 members") != std::string::npos);
}

TEST_CASE_FIXTURE(FakeService, "a pipeline of slow commands lets other connections take their turn") {
  wire.limit_turns(4);  // the session asks before every fourth command
  wire.session().take(repeated("PING\n", 30));
  wire.session().resume();
  CHECK(wire.session().output() == repeated("+PONG\r\n", 16));
  CHECK(wire.receive() == repeated("+PONG\r\n", 30));
}

TEST_CASE("a reply that repeats fields has the limit of a batch") {
  FakeService server{.limits = {.max_batch_bytes = 100'000}};
  dht::Hash(server.table, "h").put("a", std::string(10'000, 'v'));
  CHECK(server.wire.ask("HMGET h" + repeated(" a", 11)).starts_with("-ERR"));
  CHECK(server.wire.ask("HRANDFIELD h -9223372036854775808").starts_with("-ERR"));
}

}  // namespace
}  // namespace dhtd::testing
