// Lua on one node: limits, the sandbox, rights and failures. tests/redis compares the replies with those of Redis.
#include <chrono>
#include <deque>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "redis/scripts/script_messages.h"
#include "redis/scripts/script_text.h"
#include "support/lua_service.h"
#include "support/redis_wire.h"

namespace dhtd::testing::lua_test {
namespace {

using namespace std::chrono_literals;

struct WithLua : ServiceOver<dht::testing::FakeTable> {
  WithLua() : ServiceOver{.options = {.policy = {.has_tokens = true}, .audit_prefixes = {"shop/"}}} {
    wire.ask("AUTH write");
  }

  std::string replies_of(RedisWire& client) {
    std::string replies = client.receive();
    while (client.session().phase() != listener::Phase::idle) {
      scheduler.run_for(1ms);
      replies += client.receive();
    }
    return replies;
  }
  std::string ask(std::initializer_list<std::string_view> words) {
    port->send(resp_command(words));
    return replies_of(*port);
  }
  /// There an EXEC runs by slot even if it has a script.
  void use_cluster_port() {
    port = &routed.emplace(service, redis::View::cluster);
    port->ask("AUTH write");
  }
  std::string eval(std::string_view script, std::string_view key = "k") { return ask({"EVAL", script, "1", key}); }

  dht::testing::ManualScheduler scheduler;
  NoMembers members;
  LuaService lua{service, scheduler, members};
  std::optional<RedisWire> routed;
  RedisWire* port = &wire;  ///< the connection of `ask` and `eval`
};

bool has(std::string_view text, std::string_view part) { return text.find(part) != std::string_view::npos; }

TEST_CASE_FIXTURE(WithLua, "a script over a limit ends with an error that names it, and changes nothing") {
  lua.time_of_reading = 20ms;
  const std::pair<const char*, const char*> kEndless[] = {
      {"loop", "while true do end"},
      {"pcall", "while true do pcall(function() while true do end end) end"},
      {"handler", "xpcall(function() while true do end end, function() while true do end end)"},
      {"tail calls", "local function f() return f() end f()"},
      {"commands", "while true do redis.pcall('get', KEYS[1]) end"},
      {"pattern", "pcall(string.find, ('a'):rep(99), ('a-'):rep(30) .. 'b')"},
      {"balance", "string.find(('('):rep(1e6), '%b()')"},
      {"insert", "table.insert({}, -2^31 + 9, 1)"},
      {"holes",
       "local t = {} for i = 30, 0, -1 do t[2^i] = 1 end while #t > 9 do table.remove(t, 1) end while 1 do end"},
      {"compare", "local a = ('\\0'):rep(1e6) local b = a .. 1 while a < b do end"},
      {"sort", "local t, a = {}, ('x'):rep(1e6) for i = 1, 1e4 do t[i] = a end table.sort(t)"},
      {"json", "local t = {} for i = 1, 60 do t = {t, t} end cjson.encode(t)"},
      {"reply", "local t = {} for i = 1, 60 do t = {t, t} end return t"}};
  for (const auto& [name, script] : kEndless) {
    const std::string reply = eval("redis.call('set', KEYS[1], 1) " + std::string(script));
    const std::string trace = name + (": " + reply);
    CHECK_MESSAGE(has(reply, "nothing was changed: it is over a limit: a script takes at most 1 s"), trace);
  }
  lua.time_of_reading = 0ms;
  const std::pair<const char*, const char*> kOthers[] = {
      {"64 MiB", "pcall(string.rep, 'x', 2^30)"},
      {"64 MiB", "local s = 'x' while true do s = s .. s end"},
      {"nested too deeply", "local function f() return 1 + f() end f()"},
      {"nested too deeply", "local function f() string.gsub('a', 'a', f) end f()"},
      {"nested too deeply", "string.find(('a'):rep(999), ('a?'):rep(999))"},
      {"nested too deeply", "local t = {} t[1] = t return t"},
      {"reply of a script", "local s = ('x'):rep(4e6) return {s, s, s, s, s, s, s, s, s}"},
      {"at most 8 MiB", "for i = 1, 10 do redis.call('setrange', '{k}' .. i, 1e6, 'x') end"},
      {"1024 keys", "for i = 1, 1e9 do redis.call('get', '{k}' .. i) end"},
      {"1024 messages", "for i = 1, 1e9 do redis.call('publish', 'news', i) end"}};
  for (const auto& [limit, script] : kOthers) {
    const std::string reply = eval("redis.call('set', KEYS[1], 1) " + std::string(script));
    const bool is_named = reply.starts_with('-') && has(reply, limit);
    const std::string trace = script + (": " + reply);
    CHECK_MESSAGE(is_named, trace);
  }
  CHECK(has(eval(std::string(300'000, ' ')), "at most 256 KiB"));
  CHECK(has(eval("\033LuaQ"), "Error compiling script"));
  CHECK(has(eval("return unpack({}, 0, 2^31 - 1)"), "too many results"));
  service.exec_needs_one_slot = true;
  CHECK(eval("redis.call('set', KEYS[1], 1) pcall(redis.call, 'rename', KEYS[1], 'other')").starts_with("-CROSSSLOT"));
  CHECK(table.size() == 0);
  CHECK(eval("return redis.call('incr', KEYS[1])") == ":1\r\n");
}

TEST_CASE_FIXTURE(WithLua, "a command in a script cannot multiply a large string") {
  CHECK(has(eval("local s, t = ('x'):rep(2^20), {} for i = 1, 600 do t[i] = s end redis.call('hmget', 'k', unpack(t))"),
            "over a limit"));
}

TEST_CASE_FIXTURE(WithLua, "a script that starts over too often fails its transaction") {
  for (int i = 0; i < 200; ++i)
    table.put("{c}" + std::to_string(i), std::to_string(i + 1));
  wire.ask("MULTI\nSET {c}w 1");
  eval(
      "for i = 1, 29 do redis.call('get', '{c}e' .. i) end local k = 0 while k do k = redis.call('get', '{c}' .. k) "
      "end",
      "{c}");
  const std::string replies = ask({"EXEC"});
  CHECK((replies.starts_with("*2\r\n-ERR") && has(replies, "started over 100 times")));
  CHECK_FALSE(table.get("{c}w"));
}

TEST_CASE_FIXTURE(WithLua, "a script that the server stops fails its whole transaction") {
  lua.time_of_reading = 20ms;
  const std::pair<const char*, const char*> kStopped[] = {{"at most 1 s", "while true do end"},
                                                          {"64 MiB", "string.rep('x', 2^30)"},
                                                          {"nested too deeply", "local t = {} t[1] = t return t"},
                                                          {"CROSSSLOT", "redis.call('get', 'other')"}};
  for (const auto& [cause, script] : kStopped) {
    service.exec_needs_one_slot = has(cause, "CROSSSLOT");
    wire.ask("MULTI\nDECRBY {t}from 10");
    eval("redis.call('incrby', KEYS[1], 10) " + std::string(script), "{t}to");
    wire.ask("SET {t}done 1");
    const std::string replies = ask({"EXEC"});
    const std::string error = replies.substr(4, replies.find('\n', 4) - 3);
    CHECK_MESSAGE(has(error, cause), error);
    CHECK(replies == "*3\r\n" + error + error + error);
    CHECK(table.size() == 0);
  }
}

TEST_CASE_FIXTURE(WithLua, "a script that misses its deadline fails its transaction, which may be sent again") {
  wire.ask("MULTI\nDECRBY {t}from 10");
  eval("for i = 1, 1e6 do end return redis.call('incrby', KEYS[1], 10)", "{t}to");
  lua.holds_tasks = true;
  wire.send(resp_command({"EXEC"}));
  CHECK(wire.receive().empty());
  REQUIRE(lua.held_tasks.size() == 1);
  service.now = [] { return dht::Instant{1min}; };
  lua.holds_tasks = false;
  lua.held_tasks.front()();
  CHECK(replies_of(wire).starts_with("*2\r\n-TRYAGAIN"));
  CHECK(table.size() == 0);
}

TEST_CASE_FIXTURE(WithLua, "after a write in another slot, a stopped script gives no error that invites a retry") {
  use_cluster_port();
  lua.time_of_reading = 20ms;
  port->ask("MULTI\nSET other 1\nDECRBY {t}from 10");
  eval("while true do end", "{t}to");
  const std::string replies = ask({"EXEC"});
  CHECK((replies.starts_with("*3\r\n-OUTCOMEUNKNOWN") && has(replies, "at most 1 s")));
  CHECK(table.get("other"));
  CHECK(table.size() == 1);
}

TEST_CASE_FIXTURE(WithLua, "a script that the server refuses to begin fails the whole EXEC") {
  std::string script = resp_command({"EVAL", "return 1", "2", "{t}to", "other"});
  std::string_view cause;
  SUBCASE("its text is too long") {
    script = resp_command({"EVAL", std::string(300'000, ' '), "1", "{t}to"});
    cause = "at most 256 KiB";
  }
  SUBCASE("its keys are in two slots") {
    use_cluster_port();
    cause = "CROSSSLOT";
  }
  SUBCASE("Lua is off") {
    service.lua = nullptr;
    cause = "Lua is off";
  }
  port->ask("MULTI\nDECRBY {t}from 10\nSET other 1\n" + script);
  const std::string replies = ask({"EXEC"});
  CHECK((replies.starts_with("*3\r\n-") && has(replies, cause)));
  CHECK(table.size() == 0);
}

TEST_CASE_FIXTURE(WithLua, "a stopped script without KEYS ends an EXEC by slot, and tells of earlier writes") {
  use_cluster_port();
  lua.time_of_reading = 20ms;
  for (const bool writes_before : {false, true}) {
    port->ask(writes_before ? "MULTI\nSET {t}before 1" : "MULTI\nGET {t}before");
    ask({"EVAL", "redis.call('set', '{t}to', 1) while true do end", "0"});
    port->ask("SET {t}after 1");
    CHECK(ask({"EXEC"}).starts_with(writes_before ? "*3\r\n-OUTCOMEUNKNOWN" : "*3\r\n-ERR the script was stopped"));
    CHECK(table.size() == (writes_before ? 1 : 0));
  }
}

TEST_CASE_FIXTURE(WithLua, "an error of the script itself leaves the rest of its transaction, as in Redis") {
  for (const char* script : {"error('no')", "return redis.error_reply('TRYAGAIN no')", "syntax error"}) {
    wire.ask("MULTI\nSET {t}done 1");
    eval(script, "{t}to");
    CHECK(ask({"EXEC"}).starts_with("*2\r\n+OK\r\n-"));
    CHECK(ask({"DEL", "{t}done"}) == ":1\r\n");
  }
}

TEST_CASE_FIXTURE(WithLua, "a script that becomes slow does not repeat the earlier ones of its transaction") {
  wire.ask("MULTI");
  for (int i = 0; i < 3; ++i)
    eval("for i = 1, 2e6 do end return redis.call('incr', KEYS[1])");
  CHECK(ask({"EXEC"}) == "*3\r\n:1\r\n:2\r\n:3\r\n");
  CHECK(lua.slow_tasks == 3);
}

TEST_CASE_FIXTURE(WithLua, "a stopped server begins no script") {
  lua.router.stop();
  CHECK(eval("return 1").starts_with("-TRYAGAIN"));
}

TEST_CASE_FIXTURE(WithLua, "a script that needs more than its first limits runs again as a slow one, with one effect") {
  CHECK(eval("return redis.call('incr', KEYS[1])") == ":1\r\n");
  CHECK(lua.slow_tasks == 0);
  CHECK(eval("local n = redis.call('incr', KEYS[1]) for i = 1, 2e6 do end return n") == ":2\r\n");
  CHECK(lua.slow_tasks == 1);
}

TEST_CASE_FIXTURE(WithLua, "the error of a script names a feature that dhtd lacks, and a script can test for it") {
  CHECK(has(eval("cjson.encode_max_depth(20)"), "'encode_max_depth' (a nil value). The libraries of Redis have"));
  CHECK(has(eval("server.call('ping')"), "'server'. Valkey has it, but dhtd does not"));
  CHECK_FALSE(has(eval("cjson.typo()"), "dhtd"));
  CHECK(eval("return redis.acl_check_cmd == nil") == ":1\r\n");
}

TEST_CASE_FIXTURE(WithLua, "a script reaches nothing of the process, and leaves nothing for the next") {
  for (const char* name : {"os", "io", "package", "debug", "load", "loadstring", "loadfile", "dofile", "getfenv",
                           "module", "print", "coroutine", "collectgarbage"})
    CHECK(has(eval(std::string("return ") + name), "nonexistent global variable"));
  CHECK(eval("return {string.dump == nil, (''). dump == nil, getmetatable(_G) == false}") ==
        "*3\r\n:1\r\n:1\r\n:1\r\n");
  CHECK(eval("return tostring({})") == "$21\r\ntable: 0x000000000001\r\n");
  eval("pcall(rawset, math, 'left', 1) pcall(table.insert, math, 1) KEYS[2] = 1 redis.setresp(3) math.randomseed(1)");
  CHECK(eval("return {math.left == nil, math[1] == nil, #KEYS, redis.call('get', 'k') == false}") ==
        "*4\r\n:1\r\n:1\r\n:1\r\n:1\r\n");
  CHECK(eval("return math.random(1e9)") != eval("return math.random(1e9)"));
}

TEST_CASE_FIXTURE(WithLua, "a script stays within its token's prefix and role, and its changes are audited") {
  table.put("{t}salary", "1");
  wire.ask("AUTH shop");
  for (const char* script : {"return redis.call('get', '{t}salary')", "redis.call('rename', KEYS[1], '{t}salary')",
                             "redis.call('publish', 'news', 1)"})
    CHECK(eval(script, "shop/{t}").starts_with("-NOPERM"));
  CHECK(has(service.log, "access refused (prefix)"));
  CHECK(eval("return 1", "{t}salary").starts_with("-NOPERM"));
  for (const char* command : {"'keys', '*'", "'flushall'", "'select', 1", "'auth', 'write'", "'eval', 'return 1', 0"})
    CHECK(has(eval("return redis.call(" + std::string(command) + ")", "shop/{t}"), "not allowed from script"));

  table.put("shop/{t}old", "1");
  service.log.clear();
  eval("redis.call('rename', 'shop/{t}old', KEYS[1])", "shop/{t}");
  CHECK(service.log ==
        "audit: write of \"shop/{t}\" requested by token \"shop\" is done\n"
        "audit: delete of \"shop/{t}old\" requested by token \"shop\" is done\n");

  wire.ask("AUTH read");
  CHECK(ask({"EVAL_RO", "return redis.call('get', KEYS[1])", "1", "{t}salary"}) == "$1\r\n1\r\n");
  CHECK(has(ask({"EVAL_RO", "return redis.call('del', KEYS[1])", "1", "{t}salary"}), "read-only scripts"));
  CHECK(table.get("{t}salary")->value == "1");
}

TEST_CASE_FIXTURE(WithLua, "a script is not repeated after an unknown outcome, and publishes only after its commit") {
  RedisWire subscriber(service);
  subscriber.ask("AUTH read\nSUBSCRIBE news");
  const std::string script = "redis.call('publish', 'news', 'x') return redis.call('incr', KEYS[1])";
  table.apply_and_fail_next_write(dht::Errc::outcome_unknown);
  CHECK(eval(script).starts_with("-OUTCOMEUNKNOWN"));
  CHECK(subscriber.receive().empty());
  CHECK(eval(script) == ":2\r\n");
  CHECK(subscriber.receive() == resp_command({"message", "news", "x"}));
}

TEST_CASE_FIXTURE(WithLua, "the scripts that wait for one slot are committed together, each after the other") {
  service.exec_needs_one_slot = true;
  std::deque<RedisWire> clients;
  for (const char* script :
       {"return redis.call('incr', KEYS[1])", "redis.call('del', KEYS[1]) redis.call('get', 'far')",
        "return redis.call('incr', KEYS[1])"}) {
    clients.emplace_back(service).ask("AUTH write");
    clients.back().send(resp_command({"EVAL", script, "1", "k"}));
  }
  const dht::Version before = table.put("other", "").version;
  CHECK(replies_of(clients[0]) == ":1\r\n");
  CHECK(replies_of(clients[1]).starts_with("-CROSSSLOT"));
  CHECK(replies_of(clients[2]) == ":2\r\n");
  CHECK(table.get("k")->version == before + 1);
}

TEST_CASE_FIXTURE(WithLua, "a script keeps an expiry that it does not set, and the limit of databases is named") {
  table.put("k", "1", {.ttl = 1000ms});
  table.advance_time(400ms);
  CHECK(eval("redis.call('incr', KEYS[1]) return redis.call('pttl', KEYS[1])") == ":600\r\n");
  CHECK(table.get("k")->ttl == 600ms);
  wire.ask("SELECT 1");
  service.exec_needs_one_slot = true;
  CHECK(has(ask({"EVAL", "redis.call('incr', KEYS[1])", "2", "a", "x:{a}"}), "Outside of database 0"));
  CHECK(eval("return redis.call('incr', KEYS[1])") == ":1\r\n");
}

TEST_CASE_FIXTURE(WithLua, "scripts that are built for each call do not displace a loaded one") {
  const std::string sha1 = redis::sha1_of("return 7");
  ask({"SCRIPT", "LOAD", "return 7"});
  for (int i = 0; i < 100; ++i)
    eval("return " + std::to_string(100 + i) + std::string(100'000, ' '));
  CHECK(ask({"EVALSHA", sha1, "0"}) == ":7\r\n");
  CHECK(ask({"EVALSHA", redis::sha1_of("return 100" + std::string(100'000, ' ')), "0"}).starts_with("-NOSCRIPT"));
}

TEST_CASE("a question about a script keeps its fields, and any cut of it is refused or harmless") {
  const std::vector<std::string_view> words{"key", "", "value"};
  const std::string bytes =
      redis::encode_run_question({.script = std::make_shared<redis::Script>("sha", "text", nullptr),
                                  .words = redis::OwnedArguments(words),
                                  .key_count = 1,
                                  .version = redis::RespVersion::three,
                                  .database = access::Database(15),
                                  .prefix = "k",
                                  .is_read_only = true,
                                  .found_keys = {"k2"}},
                                 dht::ClusterId{7}, 900ms);
  const auto question = redis::decode_script_question(bytes);
  REQUIRE(question);
  const redis::ScriptRequest& request = question->request;
  CHECK((question->text == "text" && question->cluster == dht::ClusterId{7} && question->time_left == 900ms));
  CHECK((std::ranges::equal(request.words.get(), words) && request.found_keys == std::list<std::string>{"k2"}));
  CHECK((request.database.number() == 15 && request.prefix == "k" && request.is_read_only));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    if (const auto cut = redis::decode_script_question(std::string_view(bytes).substr(0, size)))
      CHECK(cut->request.key_count <= cut->request.words.get().size());
  }
}

TEST_CASE("the outcome of a forwarded script keeps its reason to run again") {
  using enum redis::Rerun;
  const std::string cross_slot = "-CROSSSLOT Keys in request don't hash to the same slot\r\n";
  const redis::ScriptOutcome outcomes[] = {
      {.error = dht::Errc::conflict, .rerun = as_renewal},
      {.reply = cross_slot, .was_stopped = true, .rerun = in_any_slots},
      {.error = dht::Errc::conflict},
      {.reply = cross_slot, .has_written = true},  // the script's own error must not repeat it
      {.reply = "-ERR the script was stopped\r\n", .was_stopped = true},
      {.reply = ":1\r\n"}};
  for (const redis::ScriptOutcome& sent : outcomes) {
    CAPTURE(sent.reply);
    const redis::ScriptOutcome got = redis::decode_script_outcome(redis::encode_script_outcome(sent))
                                         .value_or(redis::ScriptOutcome{.error = dht::Errc::corrupt});
    CHECK(got.rerun == sent.rerun);
    CHECK(got.error == sent.error);
    CHECK(got.reply == sent.reply);
  }
  // Release 0.8.0 asks for a renewal with this error.
  CHECK(redis::encode_script_outcome(outcomes[0]) ==
        redis::encode_script_outcome({.error = dht::Errc::precondition_failed}));
}

}  // namespace
}  // namespace dhtd::testing::lua_test
