// Known scripts: how they are recognized, and those whose libraries tests/redis does not run.
#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "redis/scripts/script_text.h"
#include "support/redis_wire.h"

namespace dhtd::testing {
namespace {

using dht::testing::FakeTable;

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "a script is recognized with other comments, blanks, quotes and variables") {
  const std::string text =
      "--[[ release\n]] local holder=redis.call(\"GET\",KEYS[1]); -- who?\n"
      "if not holder or holder~=ARGV[1] then return 0 end redis.call('DEL',KEYS[1]) return 1";
  const std::string sha1 = redis::sha1_of(text);
  CHECK(wire.ask("EVALSHA " + sha1 + " 1 lock me").starts_with("-NOSCRIPT "));
  wire.send(resp_command({"SCRIPT", "LOAD", text}));
  CHECK(wire.receive() == "$40\r\n" + sha1 + "\r\n");
  table.put("lock", "me");
  CHECK(wire.ask("EVALSHA " + sha1 + " 1 lock you\nEVALSHA " + sha1 + " 1 lock me") == ":0\r\n:1\r\n");
  CHECK(wire.ask("EVALSHA " + sha1 + " 1 lock").starts_with("-ERR "));
  service.exec_needs_one_slot = true;
  CHECK(wire.ask("EVALSHA " + sha1 + " 2 a b me").starts_with("-CROSSSLOT "));

  wire.send(resp_command({"EVAL", text + "0", "2", "a", "b"}));
  const std::string refusal = wire.receive();
  CHECK((refusal.starts_with("-ERR unknown script") && refusal.find("--lua") != std::string::npos));
  CHECK(service.unsupported.scripts() == 1);
}

TEST_CASE("scripts that do different things have different normal forms") {
  CHECK(redis::normal_form_of("local a, b = 1, 2 return a") != redis::normal_form_of("local a, b = 1, 2 return b"));
  CHECK(redis::normal_form_of("return '--' .. 1") != redis::normal_form_of("return '--' .. 2"));
  CHECK(redis::normal_form_of("--[=[ ]] ]=] return 1") != redis::normal_form_of("--[=[ ]] ]=] return 2"));
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "the scripts of redsync take, renew and release a lock") {
  const std::string take = "EVALSHA b6b55c439e02c6f52ffb8be7ec8c0d0ac816ea79 1 lock ";
  const std::string release = "EVALSHA e950836ed1e694540c503ef9972b8de518044d3b 1 lock ";
  CHECK(wire.ask(take + "me 100\n" + take + "me 200\n" + take + "you 300\nPTTL lock") == ":1\r\n:1\r\n:0\r\n:200\r\n");
  CHECK(wire.ask(release + "you\n" + release + "me\n" + release + "me") == ":0\r\n:1\r\n:-1\r\n");
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "the script of redlock takes all locks or none") {
  const std::string take = "EVALSHA e5a322e2634ef59a516e8ea150cb085afafee684 2 ";
  CHECK(wire.ask(take + "{a}1 {a}2 me 100\n" + take + "{a}3 {a}2 you 100") == ":2\r\n:0\r\n");
  CHECK(table.size() == 2);
}

TEST_CASE_FIXTURE(ServiceOver<FakeTable>, "the scripts of limiters and of Laravel set only the first end") {
  const std::string script = "EVALSHA a1de965f42e177aa339706bd580f049065eca79a 1 a 2 ";
  CHECK(wire.ask(script + "1\n" + script + "9") == "*2\r\n:2\r\n:1000\r\n*2\r\n:4\r\n:1000\r\n");
  const std::string count = "EVALSHA 628bd136a573a06b346879695681af12ccef300f 1 b ";
  CHECK(wire.ask(count + "1 3\n" + count + "9 3\nTTL b") == ":3\r\n:6\r\n:1\r\n");
  const std::string add = "EVALSHA a08c9c69b7c07ae2485190873b90d128a23e502d 1 c x ";
  CHECK(wire.ask(add + "1\n" + add + "9\nTTL c") == "+OK\r\n$-1\r\n:1\r\n");
}

}  // namespace
}  // namespace dhtd::testing
