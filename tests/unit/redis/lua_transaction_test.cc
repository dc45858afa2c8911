// What scripts cost, in runs, steps and tasks, and for which client they count.
#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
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
    const bool is_release = options.extras.ends_claim && sent.size() == 1 && !sent[0].may_write() &&
                            sent[0].condition == dht::Precondition();
    if (is_release) {
      ++releases;
      return fake.transact(sent, options, std::move(handler));
    }
    const dht::base::Flow* const flow = dht::base::Flow::current();
    tenants.push_back(flow != nullptr ? flow->tenant : nullptr);
    timeouts.push_back(options.deadline);
    steps += sent.size();
    rival();
    if (timeouts.size() == late_call) {
      handler = [this, inner = std::move(handler)](std::error_code error, dht::TransactionResult result) mutable {
        late_answer = [inner = std::move(inner), error, result = std::move(result)]() mutable {
          inner(error, std::move(result));
        };
      };
    }
    return fake.transact(sent, options, std::move(handler));
  }

  std::function<void()> rival = [] {};  ///< acts before each transaction
  std::vector<dht::base::Tenant> tenants;
  std::vector<std::chrono::milliseconds> timeouts;
  std::size_t late_call = 0;  ///< with so many `timeouts`, the answer waits in `late_answer`
  dht::Function<void()> late_answer;
  std::size_t steps = 0;
  std::size_t releases = 0;  ///< of claims; they count nowhere else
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
    table.fake.advance_time(1ms);  // a large round answers in a task of the table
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

TEST_CASE_FIXTURE(Counted, "a round reads the key that its scripts compute once, and repeats no script") {
  wire.ask("SET {t}name {t}n");
  table.timeouts.clear();
  for (int i = 0; i < 50; ++i)
    send(resp_command({"EVAL", "return redis.call('incr', redis.call('get', KEYS[1]))", "1", "{t}name"}));
  CHECK(finish(clients.back()) == ":50\r\n");
  CHECK(runs() == 50);
  CHECK(table.timeouts.size() == 3);  // two reads and the commit
}

TEST_CASE_FIXTURE(Counted, "after a late answer a round reads the other keys together, and repeats the script once") {
  wire.ask("MSET {t}1 1 {t}2 2 {t}3 3 {t}4 4");
  table.timeouts.clear();
  table.late_call = 3;
  const std::string script =
      "local sum = 0 for i = 1, 4 do sum = sum + (redis.call('get', KEYS[1] .. i) or 0) end return sum";
  RedisWire& client = send(resp_command({"EVAL", script, "1", "{t}"}));
  CHECK(finish(client).empty());
  table.late_answer();
  CHECK(finish(client) == ":10\r\n");
  CHECK(runs() == 2);
  CHECK(table.timeouts.size() == 5);  // KEYS, the first key, the second, the other two, and the validation
}

TEST_CASE_FIXTURE(Counted, "entries of different moments give neither a reply nor a stop") {
  service.exec_needs_one_slot = true;  // so a key of another slot stops the script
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

TEST_CASE_FIXTURE(Counted, "all attempts of EVAL, EXEC and a command that computes share one deadline") {
  heat_key();
  table.rival = [this, heat = table.rival] {
    heat();
    service.time = service.time + 1300ms;
  };
  for (const std::string& command :
       {add_hot_to("{t}sum"), in_multi(add_hot_to("{t}sum")), std::string("RENAME {t}hot {t}sum\r\n")}) {
    CAPTURE(command);
    CHECK(finish(send(command)).ends_with("other clients changed its keys again and again.\r\n"));
    CHECK(std::exchange(table.timeouts, {}) == std::vector{4000ms, 2700ms, 1400ms, 500ms});
  }
  CHECK_FALSE(table.fake.get("{t}sum"));
}

TEST_CASE_FIXTURE(Counted, "after repeated conflicts no attempt begins whose commit would outlast the deadline") {
  heat_key();
  table.rival = [this, heat = table.rival] {
    heat();
    service.time = service.time + 600ms;
  };
  for (const std::string& command : {add_hot_to("{t}sum"), in_multi(add_hot_to("{t}sum"))}) {
    CHECK(finish(send(command)).ends_with("other clients changed its keys again and again.\r\n"));
    CHECK(std::exchange(table.timeouts, {}) == std::vector{4000ms, 3400ms, 2800ms, 2200ms, 1600ms, 1000ms});
  }
}

TEST_CASE("a read that had hardly any time does not hide the conflict before it") {
  for (const auto left : {1ms, 3000ms}) {
    redis::ClientWork loser{.deadline = dht::Instant{left}, .error = dht::Errc::conflict};
    redis::OptimisticTransaction attempt({.max_value_bytes = 100});
    dht::TransactionResult none;
    REQUIRE(attempt.join(loser, {}));
    attempt.take(dht::Errc::not_applied, none, loser.deadline);
    CHECK(loser.error == (left == 1ms ? dht::Errc::conflict : dht::Errc::not_applied));
  }
}

TEST_CASE_FIXTURE(Counted,
                  "conflicts on the keys of many scripts cost few commits in a task, and starve no neighbour") {
  const auto key = [](int i) { return "{t}" + std::to_string(i); };
  table.rival = [&] {
    for (int i = 0; i < 40; ++i)
      table.fake.put(key(i), "7", {}, [](std::error_code, dht::WriteResult) {});
  };
  for (int i = 0; i < 40; ++i)
    send(count_on(key(i)));
  RedisWire& neighbour = send(count_on("{t}own"));
  for (int round = 0; round < 20; ++round) {
    run_task();
    CHECK(std::exchange(table.timeouts, {}).size() <= 5);
    CHECK(std::exchange(table.releases, 0) <= 1);
  }
  CHECK(neighbour.receive() == ":1\r\n");
  table.rival = [] {};
  for (std::size_t i = 0; i < 40; ++i)
    CHECK(finish(clients[i]) == ":8\r\n");
}

TEST_CASE_FIXTURE(Counted, "scripts share a large value that they read, and copies that they change only end a round") {
  wire.ask("SETRANGE {t}big 999999 x");
  for (const std::string command : {"strlen', KEYS[1]", "append', KEYS[1], 'x'"}) {
    for (int i = 0; i < 40; ++i)
      send(resp_command(
          {"EVAL", "redis.call('" + command + ") return redis.call('incr', KEYS[2])", "2", "{t}big", "{t}n"}));
    CHECK(finish(clients.back()) == ":" + std::to_string(clients.size()) + "\r\n");
    CHECK(std::exchange(lua.tenants, {}).size() == clients.size() / 40);
  }
  CHECK(table.fake.get("{t}big")->value.size() == 1'000'040);
}

TEST_CASE_FIXTURE(Counted, "a script that has lost while its commit waited does not wait again, unlike a newcomer") {
  heat_key();
  // Only the second commit waits in the admission. The first one is slow for another reason.
  table.rival = [this, heat = table.rival] {
    if (dht::base::Flow::current() == nullptr) return;
    dht::base::Delays delays;
    delays[table.tenants.size() <= 2 ? dht::base::DelayCause::disk : dht::base::DelayCause::queue] = 100ms;
    const dht::Instant began = std::exchange(service.time, service.time + 100ms);
    dht::base::Flow::current()->delays.add(began, service.time, delays);
    heat();
  };
  RedisWire& loser = send(add_hot_to("{t}sum"));
  run_task();
  run_task();
  RedisWire& newcomer = send(count_on("{t}own"));
  CHECK(finish(loser) == ":7\r\n");
  CHECK(finish(newcomer) == ":1\r\n");
  const dht::base::Tenant own = &service.control.account_named("");
  CHECK(table.tenants == std::vector<dht::base::Tenant>{own, own, own, own, own, nullptr, own, own});
}

TEST_CASE_FIXTURE(Counted, "a reading script tells its cost to later forwarded calls, and its delays to its client") {
  using dht::base::DelayCause;
  const auto script = std::make_shared<redis::Script>("", "return 1", nullptr);
  const auto client = std::make_shared<dht::base::Flow>();
  std::vector<std::int64_t> estimates;
  table.rival = [&] {
    dht::base::Delays delays;
    delays[DelayCause::disk] = 9ms;
    const dht::Instant began = std::exchange(service.time, service.time + 9ms);
    dht::base::Flow::current()->delays.add(began, service.time, delays);
    estimates.push_back(dht::base::Flow::current()->estimate_bytes.exchange(50'000));
  };
  const std::string_view key = "k";
  for (const auto& flow : std::vector<std::shared_ptr<dht::base::Flow>>{nullptr, nullptr, client}) {
    lua.router.run({.script = script, .words = redis::OwnedArguments({&key, 1}), .key_count = 1, .client = flow},
                   [](const redis::ScriptOutcome& outcome) { CHECK(outcome.reply == ":1\r\n"); });
    run_task();
  }
  CHECK(estimates == std::vector<std::int64_t>{dht::base::Flow::kUnknown, 50'000, dht::base::Flow::kUnknown});
  CHECK(client->delays.explain({}, service.time, DelayCause::queue)[DelayCause::disk] == 9ms);
}

TEST_CASE_FIXTURE(Counted, "a round sends its commit before it answers its readers") {
  RedisWire& reader = send(resp_command({"EVAL", "return 5", "1", "{t}a"}));
  send(count_on("{t}b"));
  table.rival = [&] { CHECK(reader.receive().empty()); };
  CHECK(finish(reader) == ":5\r\n");
}

TEST_CASE_FIXTURE(Counted, "the writes of a script count as one value for the size of its MULTI") {
  const std::string fill =
      resp_command({"EVAL", "for i = 1, 8 do redis.call('setrange', KEYS[1] .. i, 999999, 'x') end", "1", "{t}"});
  const std::string talk = repeated(resp_command({"EVAL", "return ('x'):rep(1e6)", "1", "{t}"}), 2);
  CHECK(finish(send(in_multi(talk + fill + "INCR {t}n\n"))).ends_with("$-1\r\n:1\r\n"));
  CHECK(table.fake.size() == 9);
}

TEST_CASE("found keys share the limit of a forwarded reply") {
  const redis::ScriptOutcome outcome{.reply = std::string(redis::kMostForeignReplyBytes - 5, 'x'),
                                     .found_keys = {"one", "two"}};
  CHECK(redis::decode_script_outcome(redis::encode_script_outcome(outcome))->found_keys ==
        std::list<std::string>{"one"});
}

TEST_CASE_FIXTURE(Counted, "a script without KEYS that waits beyond its deadline ends its EXEC") {
  redis::View view = redis::View::one_redis;
  SUBCASE("as one transaction") {}
  SUBCASE("by slot") { view = redis::View::cluster; }
  RedisWire& client = clients.emplace_back(service, view);
  client.send(in_multi(resp_command({"EVAL", "redis.call('incr', '{t}to')", "0"}) + "DECR {t}from\n"));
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
