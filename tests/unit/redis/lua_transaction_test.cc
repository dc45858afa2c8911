// What scripts cost, in runs, steps and tasks, and for which client they count.
#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/table_decorator.h>
#include <dht/testing/fake_table.h>

#include "lua/task_queue.h"
#include "redis/scripts/script_messages.h"
#include "support/lua_service.h"
#include "support/redis_wire.h"

namespace dhtd::testing::lua_transaction_test {
namespace {

using namespace std::chrono_literals;

struct WithFake {
  dht::testing::FakeTable fake;
};

struct CountedTable final : WithFake, dht::TableDecorator {
  CountedTable() : TableDecorator(fake) {}

  dht::OperationId do_transact(std::span<const dht::TransactionStep> sent, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    const dht::base::Flow* const flow = dht::base::Flow::current();
    tenants.push_back(flow != nullptr ? flow->tenant : nullptr);
    timeouts.push_back(options.deadline);
    steps += sent.size();
    rival();
    return fake.transact(sent, options, std::move(handler));
  }

  std::function<void()> rival = [] {};  ///< acts before each transaction
  std::vector<dht::base::Tenant> tenants;
  std::vector<std::chrono::milliseconds> timeouts;
  std::size_t steps = 0;
};

struct Counted : ServiceOver<CountedTable> {
  Counted() {
    service.now = [this] { return service.time; };
    lua.holds_tasks = true;
  }

  RedisWire& send(const std::string& bytes) {
    clients.emplace_back(service).send(bytes);
    return clients.back();
  }
  void run_task() {
    REQUIRE(lua.held_tasks.size() == 1);
    std::exchange(lua.held_tasks, {}).front()();
    for (RedisWire& client : clients)
      client.run();
  }
  std::string finish(RedisWire& client) {
    while (!lua.held_tasks.empty())
      run_task();
    return client.receive();
  }
  void heat_key() {
    table.rival = [this] { table.fake.put("{t}hot", "7", {}, [](std::error_code, dht::WriteResult) {}); };
  }
  std::uint64_t runs() const { return service.scripts_begun; }

  dht::testing::ManualScheduler scheduler;
  NoMembers members;
  LuaService lua{service, scheduler, members};
  std::deque<RedisWire> clients;
};

std::string in_multi(const std::string& commands) { return "MULTI\n" + commands + "EXEC\n"; }
std::string count_on(std::string_view key) {
  return resp_command({"EVAL", "return redis.call('incr', KEYS[1])", "1", key});
}
std::string add_hot_to(std::string_view key) {
  return resp_command({"EVAL", "return redis.call('incrby', KEYS[1], redis.call('get', KEYS[2]))", "2", key, "{t}hot"});
}

TEST_CASE_FIXTURE(Counted, "scripts in a row share a task, and write their key once") {
  const std::string scripts = repeated(count_on("k"), 200);
  CHECK(finish(send(in_multi(scripts + "INCRBY k 1000\n" + scripts))).ends_with(":1399\r\n:1400\r\n"));
  CHECK(table.fake.get("k")->value == "1400");
  CHECK(runs() == 400);
  CHECK(lua.tenants.size() == 1);
  CHECK(table.steps == 5);
}

TEST_CASE_FIXTURE(Counted, "a key that a script finds inside MULTI repeats only this script") {
  std::string scripts;
  for (int i = 0; i < 400; ++i)
    scripts += resp_command({"EVAL", "return redis.call('incr', KEYS[1] .. ARGV[1])", "1", "{t}", std::to_string(i)});
  CHECK(finish(send(in_multi(scripts))).ends_with("*400\r\n" + repeated(":1\r\n", 400)));
  CHECK(table.fake.size() == 400);
  CHECK(runs() == 800);
  CHECK(table.steps == 401 + 401 + 400);
}

TEST_CASE_FIXTURE(Counted, "entries of different moments give neither a reply nor a stop") {
  for (const std::string if_torn : {"return 0", "redis.call('get', 'other slot')"}) {
    wire.ask("MSET {t}a 1 {t}b 1");
    const std::string script = "local a, b = redis.call('get', KEYS[1]), redis.call('get', '{t}b') if a ~= b then " +
                               if_torn + " end return a + b";
    RedisWire& client = send(in_multi(resp_command({"EVAL", script, "1", "{t}a"})));
    wire.ask("MSET {t}a 2 {t}b 2");
    CHECK(finish(client).ends_with("*1\r\n:4\r\n"));
  }
}

TEST_CASE_FIXTURE(Counted, "a script is not repeated for a key that only its neighbours read") {
  heat_key();
  RedisWire& reader = send(resp_command({"EVAL", "return redis.call('get', KEYS[1])", "1", "{t}hot"}));
  RedisWire& before = send(count_on("{t}own"));
  RedisWire& loser = send(add_hot_to("{t}sum"));
  RedisWire& after = send(count_on("{t}own"));
  run_task();
  CHECK(reader.receive() + before.receive() + after.receive() == "$1\r\n7\r\n:1\r\n:2\r\n");
  CHECK(table.fake.get("{t}own")->value == "2");
  CHECK_FALSE(table.fake.get("{t}sum"));
  table.rival = [] {};
  CHECK(finish(loser) == ":7\r\n");
  CHECK(runs() == 5);
}

TEST_CASE_FIXTURE(Counted, "scripts that have seen a loser's write run once more, before the loser") {
  heat_key();
  RedisWire& loser = send(add_hot_to("{t}sum"));
  RedisWire& copier =
      send(resp_command({"EVAL", "return redis.call('copy', KEYS[1], KEYS[2])", "2", "{t}sum", "{t}b"}));
  RedisWire& reader = send(resp_command({"EVAL", "return redis.call('exists', KEYS[1])", "1", "{t}b"}));
  RedisWire& writer = send(count_on("{t}sum"));
  run_task();
  run_task();
  CHECK(copier.receive() + reader.receive() + writer.receive() == ":0\r\n:0\r\n:1\r\n");
  CHECK(table.fake.get("{t}sum")->value == "1");
  table.rival = [] {};
  CHECK(finish(loser) == ":8\r\n");
}

TEST_CASE_FIXTURE(Counted, "EVAL and EXEC have the same timeouts, and give up at the same deadline") {
  heat_key();
  table.rival = [this, heat = table.rival] {
    heat();
    service.time = service.time + 1300ms;
  };
  for (const std::string& command : {add_hot_to("{t}sum"), in_multi(add_hot_to("{t}sum"))}) {
    CHECK(finish(send(command)).ends_with("other clients changed its keys again and again.\r\n"));
    CHECK(std::exchange(table.timeouts, {}) == std::vector{4000ms, 2700ms, 1400ms, 500ms});
  }
  CHECK_FALSE(table.fake.get("{t}sum"));
}

TEST_CASE_FIXTURE(Counted, "a script without KEYS that waits beyond its deadline ends its EXEC") {
  RedisWire& client = send(in_multi(resp_command({"EVAL", "redis.call('incr', '{t}to')", "0"}) + "DECR {t}from\n"));
  service.time = dht::Instant{1min};
  CHECK(finish(client).find("*2\r\n-TRYAGAIN") != std::string::npos);
  CHECK(table.fake.size() == 0);
}

TEST_CASE_FIXTURE(Counted, "the operations and the time of a script count for its client") {
  service.now = [this] { return service.time = service.time + 1ms; };
  CHECK(finish(send(count_on("k"))) == ":1\r\n");
  CHECK(table.tenants == std::vector<dht::base::Tenant>(2, &service.control.account_named("")));
  CHECK(dht::base::Flow::current() == nullptr);
  clients.clear();
  service.time = dht::Instant{1s};
  service.recorder->tick();
  CHECK(service.recorder->usage().first.at(0).second.cpu == 1ms);
  CHECK(redis::decode_script_outcome(redis::encode_script_outcome({.run_time = 7ms}))->run_time == 7ms);
}

TEST_CASE("tokens get equal time on a script thread, whatever the number and length of their tasks") {
  const dht::Duration heavy = 5ms;
  const dht::Duration light = 1ms;
  lua::TaskQueue queue;
  for (int i = 0; i < 1010; ++i)
    queue.push(redis::ScriptPace::quick, i < 1000 ? &heavy : &light, {});
  std::map<dht::base::Tenant, dht::Duration> used;
  for (int i = 0; i < 600; ++i) {
    const dht::base::Tenant tenant = queue.pop().first;
    const dht::Duration time = tenant == &heavy ? heavy : light;
    used[tenant] += time;
    queue.charge(tenant, time);
    queue.push(redis::ScriptPace::untried, tenant, {});
    REQUIRE(std::chrono::abs(used[&heavy] - used[&light]) <= 3 * heavy);
  }
}

}  // namespace
}  // namespace dhtd::testing::lua_transaction_test
