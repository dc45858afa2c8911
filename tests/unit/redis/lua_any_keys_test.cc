// Scripts over keys of several hash slots, in the shapes that libraries send without a {tag}.
#include <algorithm>
#include <chrono>
#include <span>
#include <string>
#include <utility>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/table_decorator.h>

#include "../../tenant_partitioner.h"
#include "model/reserved_keys.h"
#include "support/lua_service.h"
#include "support/served_cluster.h"

namespace dhtd::testing::lua_any_keys_test {
namespace {

using namespace std::chrono_literals;

struct ScriptCluster : ServedCluster {
  using ServedCluster::ServedCluster;

  std::string run(std::string_view lines) { return ask(plain, lines); }

  NoMembers members;
  LuaService lua{service, cluster.scheduler(1), members};
};

std::string eval(std::string_view script, std::string_view rest) {
  return fmt::format("EVAL \"{}\" {}\n", script, rest);
}

TEST_CASE_FIXTURE(ScriptCluster, "an EXEC or a script that meets a full value changes nothing") {
  const std::string half(limits.max_value_bytes / 2 + 1, 'x');
  // Under such a long key a collection cannot become a tree.
  const std::string jobs = "{jobs}" + std::string(1024, 'j');
  run(resp_command({"HSET", jobs, "first", half}) + resp_command({"SET", "log", half}));
  const std::string script = "redis.call('incr', KEYS[1]) return redis.pcall(unpack(ARGV))";
  for (const std::string_view counter : {"{jobs}n", "n"}) {
    const std::string multi = fmt::format("MULTI\nINCR {}\n", counter);
    const std::string in_script = resp_command({"EVAL", script, "1", counter, "HSET", jobs, "second", half});
    for (const std::string& command :
         {resp_command({"HSET", jobs, "second", half}), in_script, resp_command({"APPEND", "log", half})}) {
      run(multi + command);
      CHECK(run("EXEC").starts_with("*2\r\n-"));
    }
    CHECK(run(in_script).starts_with("-OOM "));
  }
  CHECK(run("EXISTS {jobs}n n\nHLEN " + jobs) == ":0\r\n:1\r\n");
}

// As in Redisson. The unlock names the lock, its channel, and a latch that makes a repeated unlock answer the same.
constexpr std::string_view kLock =
    "if redis.call('exists', KEYS[1]) == 0 or redis.call('hexists', KEYS[1], ARGV[2]) == 1 then "
    "redis.call('hincrby', KEYS[1], ARGV[2], 1) redis.call('pexpire', KEYS[1], ARGV[1]) return nil end "
    "return redis.call('pttl', KEYS[1])";
constexpr std::string_view kUnlock =
    "local val = redis.call('get', KEYS[3]) if val ~= false then return tonumber(val) end "
    "if redis.call('hexists', KEYS[1], ARGV[3]) == 0 then return nil end "
    "if redis.call('hincrby', KEYS[1], ARGV[3], -1) > 0 then redis.call('pexpire', KEYS[1], ARGV[2]) "
    "redis.call('set', KEYS[3], 0, 'px', ARGV[5]) return 0 end "
    "redis.call('del', KEYS[1]) redis.call(ARGV[4], KEYS[2], ARGV[1]) redis.call('set', KEYS[3], 1, 'px', ARGV[5]) "
    "return 1";

std::string unlock(std::string_view owner, int request) {
  return eval(kUnlock, fmt::format("3 job redisson_lock__channel:{{job}} redisson_unlock_latch:{{job}}:{} 0 30000 {} "
                                   "PUBLISH 9000",
                                   request, owner));
}

TEST_CASE_FIXTURE(ScriptCluster, "a lock in the shape of Redisson's works in database 1") {
  REQUIRE(access::Database(1).slot_of("job") != access::Database(1).slot_of("{job}"));
  RedisWire waiter(service);
  ask(waiter, "SUBSCRIBE redisson_lock__channel:{job}\nPING");
  CHECK(run("SELECT 1\n" + repeated(eval(kLock, "1 job 30000 me"), 2)) == "+OK\r\n$-1\r\n$-1\r\n");
  CHECK(run(eval(kLock, "1 job 30000 other")).starts_with(':'));
  CHECK(run(unlock("other", 1)) == "$-1\r\n");
  CHECK(run(unlock("me", 2) + unlock("me", 2) + "EXISTS job") == ":0\r\n:0\r\n:1\r\n");
  CHECK(run(unlock("me", 3) + "EXISTS job") == ":1\r\n:0\r\n");
  CHECK(waiter.receive().ends_with(resp_command({"message", "redisson_lock__channel:{job}", "0"})));
  CHECK(run(eval(kLock, "1 job 30000 other")) == "$-1\r\n");
}

// As in Laravel. KEYS has the entries, and the sorted sets of the tags are only in ARGV.
constexpr std::string_view kFlushTags =
    "local prefix = table.remove(ARGV, 1) for i, key in ipairs(KEYS) do redis.call('DEL', key) "
    "for j, tag in ipairs(ARGV) do redis.call('ZREM', tag, (string.gsub(key, prefix, ''))) end end";

TEST_CASE_FIXTURE(ScriptCluster, "a flush of tags in the shape of Laravel's erases the entries and their references") {
  std::string setup = "SELECT 1\nMULTI\nZADD tag:red 1 other\n";
  std::string keys = "200";
  for (int entry = 0; entry < 200; ++entry) {
    setup += fmt::format("SET cache:{0} v\nZADD tag:red 1 {0}\nZADD tag:round 1 {0}\n", entry);
    keys += fmt::format(" cache:{}", entry);
  }
  run(setup + "EXEC");
  CHECK(run(eval(kFlushTags, keys + " cache: tag:red tag:round")) == "$-1\r\n");
  CHECK(run("KEYS *\nZRANGE tag:red 0 -1") == resp_command({"tag:red"}) + resp_command({"other"}));
}

// As in redlock.
constexpr std::string_view kAcquire =
    "for i, key in ipairs(KEYS) do if redis.call('exists', key) == 1 then return 0 end end "
    "for i, key in ipairs(KEYS) do redis.call('set', key, ARGV[1], 'PX', ARGV[2]) end return #KEYS";
constexpr std::string_view kRelease =
    "local count = 0 for i, key in ipairs(KEYS) do if redis.call('get', key) == ARGV[1] then redis.pcall('del', key) "
    "count = count + 1 end end return count";

TEST_CASE_FIXTURE(ScriptCluster, "of two redlocks that share one of their two resources, exactly one is taken") {
  std::string acquire = fmt::format("EVAL \"{}\"", kAcquire);
  std::string release = fmt::format("EVAL \"{}\"", kRelease);
  SUBCASE("with Lua") {}
  SUBCASE("as a recognized script") { service.lua = nullptr; }
  cluster.network().set_latency(1ms, 5ms);
  RedisWire rival(service);
  for (int round = 0; round < 10; ++round) {
    rival.send(acquire + " 2 c b other 60000\n");
    const std::string mine = run(acquire + " 2 a b me 60000");
    const std::string others = ask(rival, "");
    CHECK((mine + others == ":2\r\n:0\r\n" || mine + others == ":0\r\n:2\r\n"));
    CHECK(run(release + " 2 a b me\n" + release + " 2 c b other\nEXISTS a b c") == mine + others + ":0\r\n");
  }
}

constexpr std::string_view kAddToNamed = "return redis.call('incr', ARGV[1])";

TEST_CASE_FIXTURE(ScriptCluster, "a script in MULTI sees the earlier commands on the keys that it finds") {
  SUBCASE("atomic") {}
  SUBCASE("by-slot") { service.exec_by_slot = true; }
  CHECK(run("MULTI\nSET b 5\n" + eval(kAddToNamed, "1 a b") + "INCR b\nEXEC").ends_with("*3\r\n+OK\r\n:6\r\n:7\r\n"));
  CHECK(run("WATCH d\nMULTI\nINCR c\n" + eval(kAddToNamed, "0 c") + "GET c\nEXEC")
            .ends_with("*3\r\n:1\r\n:2\r\n$1\r\n2\r\n"));
  CHECK(run("MULTI\n" + eval("return 3", "0") + "EXEC").ends_with("*1\r\n:3\r\n"));
}

TEST_CASE_FIXTURE(ScriptCluster, "a stopped script fails its whole EXEC") {
  const std::string replies = run("MULTI\nINCR a\n" + eval("while true do end", "0") + "INCR b\nEXEC");
  CHECK(replies.find("*3\r\n-ERR the script was stopped") != std::string::npos);
  CHECK(run("EXISTS a b") == ":0\r\n");
}

TEST_CASE_FIXTURE(ScriptCluster, "a script that finds keys of other slots keeps its place in a pipeline") {
  cluster.network().set_latency(5ms, 5ms);
  const std::string near = key_at(1);
  const std::string far = key_at(2);
  const std::string slow =
      eval("redis.call('get', KEYS[1] .. 1) return redis.call('incr', KEYS[1])", "1 {" + far + '}');
  const std::string finding = eval(kAddToNamed, fmt::format("1 {} {{{}}}", near, far));
  CHECK(run(slow + finding) == ":1\r\n:2\r\n");
  CHECK(run(finding + "GET {" + far + '}') == ":3\r\n$1\r\n3\r\n");
}

constexpr std::string_view kGetNamed = "return redis.call('get', ARGV[1])";

TEST_CASE_FIXTURE(ScriptCluster, "an EXEC whose script finds a key keeps its place in a pipeline") {
  cluster.network().set_latency(5ms, 5ms);
  const std::string far = key_at(2);
  const std::string exec = fmt::format("MULTI\nEVAL_RO \"{}\" 1 {} {}\nEXEC\n", kGetNamed, key_at(1), far);
  // INCRBYFLOAT reads first, so it writes a round trip after its start.
  CHECK(run("INCRBYFLOAT " + far + " 7\n" + exec + "DEL " + far).ends_with("*1\r\n$1\r\n7\r\n:1\r\n"));
}

TEST_CASE_FIXTURE(ScriptCluster, "with by-slot, an EXEC with a script is refused rather than split") {
  service.exec_by_slot = true;
  const std::string begin = "MULTI\nSET b 1\n" + eval(kAddToNamed, "1 a a");
  CHECK(run(begin + "DBSIZE\nEXEC").find("-EXECABORT ") != std::string::npos);
  std::string writes;
  for (int key = 0; key < 9000; ++key)  // more than a partition takes
    writes += fmt::format("{} {{t}}{} v{}", key % 1000 == 0 ? "MSET" : "", key, key % 1000 == 999 ? "\n" : "");
  CHECK(run(begin + writes + "EXEC").find("it is over a limit") != std::string::npos);
  CHECK(run("DBSIZE") == ":0\r\n");
}

TEST_CASE_FIXTURE(ScriptCluster, "a reserved key fails only the script that uses it") {
  const std::string reserved = std::string(dht::base::kReservedKeyPrefix) + "{a}";
  std::string script = eval("return 1", "2 a " + reserved);
  SUBCASE("in KEYS") {}
  SUBCASE("found") { script = eval(kGetNamed, "1 a " + reserved); }
  RedisWire rival(service);
  rival.send(script);
  CHECK(run(eval(kAddToNamed, "1 a a")) == ":1\r\n");
  CHECK(ask(rival, "").find("'dht-transaction-' are reserved") != std::string::npos);
}

/// Fails each transaction that has the key "down".
struct PartlyDownTable final : dht::TableDecorator {
  using TableDecorator::TableDecorator;

  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    if (!std::ranges::contains(steps, "down", &dht::TransactionStep::key))
      return TableDecorator::do_transact(steps, options, std::move(handler));
    handler(dht::Errc::not_applied, {});
    return {};
  }
};

TEST_CASE_FIXTURE(ServedCluster, "a script with an unavailable key does not fail the scripts of its first slot") {
  PartlyDownTable table(cluster.node(1));
  TestService partly_down{table, admin, limits, {}, 7001};
  partly_down.now = [this] { return cluster.timeline().now(); };
  NoMembers members;
  const LuaService lua(partly_down, cluster.scheduler(1), members);
  const std::string near = key_at(1);
  std::string script = eval("return 1", "2 " + near + " down");
  SUBCASE("in KEYS") {}
  SUBCASE("found") { script = eval(kGetNamed, "1 " + near + " down"); }
  RedisWire rival(partly_down);
  RedisWire healthy(partly_down);
  rival.send(script);
  // This script also finds a key, so it needs as many rounds as the other.
  CHECK(ask(healthy, eval(kAddToNamed, fmt::format("1 {0} {{{0}}}n", near))) == ":1\r\n");
  CHECK(ask(rival, "").starts_with("-TRYAGAIN "));
}

TEST_CASE("a script finds keys in any partition of a custom partitioner") {
  const TenantPartitioner tenants;
  ScriptCluster lab({}, &tenants);
  CHECK(lab.run(eval(kAddToNamed, "1 a/{x} b/{x}") + eval(kAcquire, "2 a/{x} c/{x} me 1000")) == ":1\r\n:2\r\n");
}

TEST_CASE_FIXTURE(ScriptCluster, "a script over several slots is refused on the cluster port, and with one-slot") {
  SUBCASE("on the cluster port") {}
  SUBCASE("one-slot") { service.exec_needs_one_slot = true; }
  RedisWire& wire = service.exec_needs_one_slot ? plain : routed;
  CHECK(ask(wire, eval(kAcquire, "2 a b me 1000")).starts_with("-CROSSSLOT "));
  CHECK(ask(wire, eval(kAddToNamed, "1 " + key_at(1) + " b")).starts_with("-CROSSSLOT "));
  CHECK(run("EXISTS a b") == ":0\r\n");
}

}  // namespace
}  // namespace dhtd::testing::lua_any_keys_test
