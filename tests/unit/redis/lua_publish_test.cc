// The result of PUBLISH in a script, and the life of a Lua state.
#include <chrono>
#include <random>
#include <string>

#include <doctest/doctest.h>

#include "redis/scripts/script_text.h"
#include "support/lua_service.h"
#include "support/served_cluster.h"

namespace dhtd::testing::lua_publish_test {
namespace {

using namespace std::chrono_literals;

/// Scripts run on node 1. `remote` is a client of node 2.
struct Publishing : ServedCluster {
  Publishing() { cluster.network().set_latency(1ms, 1ms); }

  std::string eval(const std::string& script) {
    plain.send(resp_command({"EVAL", script, "1", key}));
    return ask(plain, "");
  }
  void confirm(RedisWire& subscriber, std::string_view command) {
    if (subscriber.ask(command).empty()) cluster.run_until([&] { return !subscriber.receive().empty(); }, 10s);
  }

  NoMembers members;
  LuaService lua{service, cluster.scheduler(1), members};
  const std::string key = key_at(1);
  NodeClusterAdmin remote_admin{cluster.node(2), ""};
  TestService remote_service{cluster.node(2), remote_admin, limits};
  RedisWire remote{remote_service};
  RedisWire local{service};
};

constexpr const char* kPublish = "redis.call('incr', KEYS[1]) return redis.call('publish', 'news', 'x')";

TEST_CASE_FIXTURE(Publishing, "PUBLISH in a script counts the subscribers of all members, and takes effect once") {
  CHECK(eval(kPublish) == ":0\r\n");
  confirm(remote, "SUBSCRIBE news");
  CHECK(eval(kPublish) == ":1\r\n");
  CHECK(remote.receive() == resp_command({"message", "news", "x"}));
  confirm(remote, "PSUBSCRIBE n*");
  confirm(local, "SSUBSCRIBE news");
  CHECK(eval("return redis.call('spublish', 'news', 'x')") == ":1\r\n");
  CHECK(eval("return redis.call('publish', 'other', 'x')") == ":0\r\n");
  ask(plain, "MULTI");
  eval(kPublish);
  CHECK(ask(plain, "EXEC") == "*1\r\n:2\r\n");
  remote.close();
  CHECK(eval(kPublish) == ":0\r\n");
  CHECK(ask(plain, "GET " + key) == "$1\r\n4\r\n");
}

TEST_CASE_FIXTURE(Publishing, "while a member is silent, a script counts the subscribers of the others") {
  confirm(local, "SUBSCRIBE news");
  confirm(remote, "SUBSCRIBE news");
  cluster.pause(0);
  eval("redis.call('set', KEYS[1], redis.call('publish', 'news', 'x'))");
  cluster.resume(0);
  CHECK(ask(plain, "GET " + key) == "$1\r\n2\r\n");
}

TEST_CASE_FIXTURE(Publishing, "a script runs again only if it uses the result of PUBLISH, and at most three times") {
  eval("redis.call('publish', 'news', 'x') return 1");
  CHECK(service.scripts_begun.exchange(0) == 1);
  CHECK(eval("return redis.call('publish', math.random(1e9), 'x')") == ":0\r\n");
  CHECK(service.scripts_begun.load() == 4);
}

TEST_CASE_FIXTURE(Publishing, "restarts for undeclared keys do not use up the rounds of counting") {
  confirm(remote, "SUBSCRIBE c300");
  CHECK(eval("local n for i = 1, 300 do redis.call('get', '{' .. KEYS[1] .. '}' .. i) "
             "n = redis.call('publish', 'c' .. i, 'x') end return n") == ":1\r\n");
}

TEST_CASE("a use of the result of PUBLISH is found among other statements") {
  const std::string ignoring[] = {"redis.call(ARGV[4], KEYS[2], 0);", "if a then redis.pcall('publish', 'c', 1) end",
                                  "local t = {redis.call('get', 'publish')}", "-- n = redis.call('publish')\n",
                                  "redis.log(redis.LOG_DEBUG, 'n = redis')"};
  const std::string using_result[] = {"local n = -- comment\n redis.call(ARGV[5], 'c', 1)",
                                      "local r = redis",
                                      "local f = redis.call",
                                      "if redis.pcall(\"SPUBLISH\", 'c', 1) > 0 then end",
                                      "t = {1; redis.call('publish', 'c', 1)}",
                                      "n = redis.call('pub' .. 'lish', 'c', 1)",
                                      "s = '\\'' n = redis.call('publish', 'c', 1)"};
  for (unsigned seed = 0; seed < 100; ++seed) {
    std::mt19937 random(seed);
    std::string others;
    while (random() % 4 != 0)
      others.append(ignoring[random() % std::size(ignoring)]).append(" ");
    CHECK_MESSAGE(!redis::may_use_publish_result(others), others);
    std::string script = others;
    script.append(using_result[seed % std::size(using_result)]).append(" ").append(others);
    CHECK_MESSAGE(redis::may_use_publish_result(script), script);
  }
}

TEST_CASE_FIXTURE(Publishing, "a Lua state is dropped if the time limit has refused an allocation") {
  // With the slow clock, this script ends in time only while the state still has it compiled.
  const std::string long_script = std::string(100'000, ' ') + "return 1";
  CHECK(eval(long_script) == ":1\r\n");
  lua.time_of_reading = 20ms;
  CHECK(eval(long_script) == ":1\r\n");
  CHECK(eval("local s = ('x'):rep(3e5) while true do local t = s .. math.random(1e9) end").find("CPU time") !=
        std::string::npos);
  CHECK(eval(long_script).find("CPU time") != std::string::npos);
}

}  // namespace
}  // namespace dhtd::testing::lua_publish_test
