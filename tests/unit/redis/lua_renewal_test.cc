// Scripts over several hash slots that only lengthen expiries. After a conflict they go on slot by slot.
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/table_decorator.h>
#include <dht/testing/fake_table.h>

#include "../../tenant_partitioner.h"
#include "support/lua_service.h"
#include "support/served_cluster.h"

namespace dhtd::testing::lua_renewal_test {
namespace {

using namespace std::chrono_literals;

/// As in Redisson, a lock is a hash that counts the holds of each owner.
constexpr std::string_view kRenewLocks =
    "local held = {} for n, lock in ipairs(KEYS) do held[n] = redis.call('hexists', lock, 'me') "
    "if held[n] == 1 then redis.call('pexpire', lock, ARGV[1]) end end return held";
/// Each hold of a read lock also has a key of its own. KEYS has each lock, followed by the stem of these keys.
constexpr std::string_view kRenewReadLocks =
    "local held = {} for n = 1, #KEYS / 2 do local lock, stem = KEYS[2 * n - 1], KEYS[2 * n] "
    "local holds = tonumber(redis.call('hget', lock, 'me') or 0) "
    "for hold = 1, holds do redis.call('pexpire', stem .. ':me:' .. hold, ARGV[1]) end "
    "held[n] = holds > 0 and redis.call('pexpire', lock, ARGV[1]) or 0 end return held";

std::string eval_line(std::string_view script, std::string_view rest = "3 a b c 30000") {
  return fmt::format("EVAL \"{}\" {}", script, rest);
}
std::string lock_lines(std::string_view lock, std::string_view owner = "me") {
  return fmt::format("DEL {0}\nHSET {0} {1} 1\nPEXPIRE {0} 10000\n", lock, owner);
}

struct WithFake {
  dht::testing::FakeTable fake;
};

struct RacedTable final : WithFake, dht::TableDecorator {
  RacedTable() : TableDecorator(fake) {}

  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    const std::string key(steps.front().key);
    const bool is_commit = steps.front().condition.kind != dht::Precondition().kind;
    if (first_conflict && !is_commit) return fake.transact(steps, options, std::move(handler));
    if (first_conflict) {
      std::exchange(first_conflict, nullptr)();
      commits = 0;
      handler(dht::Errc::precondition_failed, {.failed_step = 0});
      return {};
    }
    if (is_commit) ++commits;
    if (is_commit && key == hanging_key) {
      hanging_commit = std::move(handler);
      return {};
    }
    if (const auto event = (is_commit ? before_commit : before_read).extract(key)) event.mapped()();
    return fake.transact(steps, options, std::move(handler));
  }

  /// If set, the next commit calls it and meets a conflict. No other event happens before that.
  std::function<void()> first_conflict;
  int commits = 0;  ///< since that conflict
  /// By the first key of a transaction. Each event happens once.
  std::multimap<std::string, std::function<void()>> before_read, before_commit;
  std::string hanging_key;
  dht::TransactionHandler hanging_commit;
};

/// The locks a, b and c are held, with a TTL of 10 s. The table's time stands still.
struct ThreeLocks : ServiceOver<RacedTable> {
  ThreeLocks() : ServiceOver{.options = {.policy = {.has_tokens = true}, .audit_prefixes = {"shop/"}}} {
    service.now = [this] { return scheduler.now(); };
    rival.ask("AUTH write");
    ask("AUTH write\n" + lock_lines("a") + lock_lines("b") + lock_lines("c"));
  }

  std::string ask(std::string_view lines) {
    std::string replies = wire.ask(lines);
    for (int turn = 0; turn < 100 && wire.session().phase() != listener::Phase::idle; ++turn) {
      scheduler.run_for(100ms);
      replies += wire.receive();
    }
    return replies;
  }
  /// The script's first run, as one transaction, meets a conflict.
  std::string renew(
      std::string_view lines, std::function<void()> at_conflict = [] {}) {
    table.first_conflict = std::move(at_conflict);
    std::string replies = ask(lines);
    REQUIRE_FALSE(table.first_conflict);
    return replies;
  }
  void race(const std::string& key, const std::string& lines) {
    table.before_commit.emplace(key, [this, lines] { rival.ask(lines); });
  }
  std::int64_t ttl_ms(std::string_view key) { return table.fake.get(key).value().ttl.value().count(); }
  std::string ttls() { return fmt::format("{} {} {}", ttl_ms("a"), ttl_ms("b"), ttl_ms("c")); }

  dht::testing::ManualScheduler scheduler;
  NoMembers members;
  LuaService lua{service, scheduler, members};
  RedisWire rival{service};
};

TEST_CASE_FIXTURE(ThreeLocks, "a renewal leaves a lock alone that another owner takes meanwhile") {
  race("b", lock_lines("b", "other"));
  CHECK(renew(eval_line(kRenewLocks)) == "*3\r\n:1\r\n:0\r\n:1\r\n");
  CHECK(ttls() == "30000 10000 30000");
}

TEST_CASE_FIXTURE(ThreeLocks, "a renewal checks its reads in a slot where it writes nothing") {
  ask("DEL b");
  race("b", lock_lines("b"));
  CHECK(renew(eval_line(kRenewLocks)) == "*3\r\n:1\r\n:1\r\n:1\r\n");
  CHECK(ttls() == "30000 30000 30000");
}

TEST_CASE_FIXTURE(ThreeLocks, "a renewal repeats a committed slot only if the next run asks more of it") {
  race("b", "HSET b me 2");
  renew(eval_line("for _, k in ipairs(KEYS) do redis.call('pexpire', k, redis.call('pttl', k) + 1000) end"));
  CHECK(ttls() == "11000 11000 11000");
  race("b", "HSET b me 3");
  CHECK(renew(eval_line("return redis.call('expire', 'a', 20 * redis.call('hget', 'b', 'me'))")) == ":1\r\n");
  CHECK(ttls() == "60000 11000 11000");
  race("b", "HSET b me 4\nSET {a}4 found");
  CHECK(renew(eval_line("redis.call('expire', 'a', 70) return redis.call('get', '{a}' .. redis.call('hget', 'b', "
                        "'me'))")) == "$5\r\nfound\r\n");
}

TEST_CASE_FIXTURE(ThreeLocks, "a renewal that finds nothing to renew reads all slots again after a conflict") {
  const std::string script =
      "redis.call('expire', 'c', 30) return redis.call('hget', 'a', 'me') + redis.call('hget', 'b', 'me')";
  race("a", "HSET b me 2\nHSET a me 2");  // the slot of b comes first, so its check has passed
  CHECK(renew(eval_line(script), [this] { rival.ask("DEL c"); }) == ":4\r\n");
}

TEST_CASE_FIXTURE(ThreeLocks, "a slot that fails does not stop the renewal of the others") {
  race("c", "HSET c me 2");
  SUBCASE("it is refused") {
    table.before_commit.emplace("b", [this] { table.fake.fail_next(dht::Errc::out_of_memory); });
  }
  SUBCASE("it always conflicts") {
    for (int i = 0; i < 100; ++i)
      race("b", "HINCRBY b me 1");
  }
  SUBCASE("it hangs") { table.hanging_key = "b"; }
  const std::string reply = renew(eval_line(kRenewLocks));
  CHECK(ttls() == "30000 10000 30000");
  if (table.hanging_commit) std::exchange(table.hanging_commit, nullptr)(dht::Errc::not_applied, {});
  CHECK((reply + wire.receive()).starts_with("-OUTCOMEUNKNOWN "));
}

TEST_CASE_FIXTURE(ThreeLocks, "a renewal that is refused after a commit has an unknown outcome") {
  race("b", "PEXPIRE b 90000");
  CHECK(renew(eval_line(kRenewLocks)).starts_with("-OUTCOMEUNKNOWN "));
  CHECK(ttls() == "30000 90000 30000");
}

TEST_CASE_FIXTURE(ThreeLocks, "a slot that cannot be read blocks the whole renewal") {
  table.before_read.emplace("c", [this] { table.fake.fail_next(dht::Errc::not_applied); });
  CHECK(renew(eval_line(kRenewLocks)).starts_with("-TRYAGAIN "));
  CHECK(ttls() == "10000 10000 10000");
}

TEST_CASE_FIXTURE(ThreeLocks, "a renewal keeps a TTL that exceeds the new one by the uncertainty of a clock") {
  ask("PEXPIRE a 30000\nPEXPIRE b 30900");
  CHECK(renew(eval_line(kRenewLocks)) == "*3\r\n:1\r\n:1\r\n:1\r\n");
  CHECK(ttls() == "30000 30900 30000");
}

TEST_CASE("a renewal that does more after its conflict is one transaction again") {
  for (const char* const call :
       {"'hset', 'b', 'me', 2", "'del', 'b'", "'set', '{b}new', 1, 'ex', 60", "'set', 'b', 1, 'ex', 60",
        "'persist', 'b'", "'pexpire', 'b', 8000", "'pexpire', 'b', 0", "'expire', '{b}lasting', 60",
        "'rename', 'b', 'c'", "'publish', 'news', 1", "'spublish', 'b', 1"}) {
    const std::string script = fmt::format(
        "redis.call('expire', 'a', 30) if redis.call('exists', 'c') == 0 then redis.call({}) end return 7", call);
    CAPTURE(script);
    ThreeLocks lab;
    lab.ask("SET {b}lasting 1");
    CHECK(lab.renew(eval_line(script), [&lab] { lab.rival.ask("DEL c"); }) == ":7\r\n");
    CHECK(lab.table.commits == 1);
    CHECK(lab.ttl_ms("a") == 30'000);
  }
}

TEST_CASE_FIXTURE(ThreeLocks, "a renewal is refused by EVAL_RO, on the cluster port, and with --redis-exec=one-slot") {
  CHECK(RedisWire(service, redis::View::cluster)
            .ask("AUTH write\n" + eval_line(kRenewLocks))
            .starts_with("+OK\r\n-CROSSSLOT "));
  CHECK(ask(eval_line(kRenewLocks).insert(4, "_RO")).starts_with("-ERR Write commands are not allowed"));
  service.exec_needs_one_slot = true;
  CHECK(ask(eval_line(kRenewLocks)).starts_with("-CROSSSLOT "));
  CHECK(ttls() == "10000 10000 10000");
}

TEST_CASE_FIXTURE(ThreeLocks, "a renewal stays within its database and its token's prefix, and is audited") {
  ask("SELECT 2\n" + lock_lines("b"));
  CHECK(renew(eval_line(kRenewLocks) + "\nTTL b") == "*3\r\n:0\r\n:1\r\n:0\r\n:30\r\n");
  ask("SELECT 0\nAUTH shop\n" + lock_lines("shop/{a}"));
  CHECK(ask(eval_line(kRenewLocks, "2 shop/{a} b 30000")).starts_with("-NOPERM "));
  CHECK(ask(eval_line("redis.call('expire', 'b', 30)", "2 shop/{a} shop/{b}")).starts_with("-NOPERM "));
  CHECK(ttls() == "10000 10000 10000");
  service.log.clear();
  renew(eval_line(kRenewLocks, "2 shop/{a} shop/{b} 30000"));
  CHECK(service.log.starts_with("audit: write of \"shop/{a}\" requested by token \"shop\" is done\n"));
  CHECK(lua.tenants.back() == &service.control.account_named("shop"));
}

TEST_CASE_FIXTURE(ThreeLocks, "the slots of a renewal share one limit of bytes") {
  const auto store_large_values = [this] {
    for (int i = 0; i < 10; ++i)
      rival.ask(fmt::format("SETRANGE {} 999999 x", i));
  };
  const std::string line = eval_line("redis.call('expire', 'a', 30)", "11 a 0 1 2 3 4 5 6 7 8 9");
  CHECK(renew(line, store_large_values).contains("at most 8 MiB"));
  CHECK(ttl_ms("a") == 10'000);
  CHECK(service.memory.used_bytes() == 0);
}

TEST_CASE_FIXTURE(ThreeLocks, "a renewal finds the undeclared keys of 100 read locks in a few runs") {
  std::string keys = "200";
  for (int i = 0; i < 100; ++i) {
    ask(fmt::format("HSET {0} me 2\nEXPIRE {0} 10\nSET {{{0}}}:me:1 1 EX 10\nSET {{{0}}}:me:2 1 EX 10", i));
    keys += fmt::format(" {0} {{{0}}}", i);
  }
  const std::string line = eval_line(kRenewReadLocks, keys + " 30000");
  std::string reply;
  SUBCASE("as one transaction") { reply = ask(line); }
  SUBCASE("by slot") {
    reply = renew(line, [this] { service.scripts_begun = 0; });
  }
  CHECK(reply == "*100\r\n" + repeated(":1\r\n", 100));
  CHECK(service.scripts_begun <= 6);
  table.fake.advance_time(20s);
  for (int i = 0; i < 100; ++i)
    CHECK(ask(fmt::format("EXISTS {0} {{{0}}}:me:1 {{{0}}}:me:2", i)) == ":3\r\n");
}

TEST_CASE_FIXTURE(ThreeLocks, "a renewal is one transaction, and goes on by slot after a conflict") {
  SUBCASE("without a conflict it may also shorten an expiry") {
    ask("PEXPIRE b 90000");
    CHECK(ask(eval_line(kRenewLocks)) == "*3\r\n:1\r\n:1\r\n:1\r\n");
    CHECK(ttls() == "30000 30000 30000");
  }
  SUBCASE("a lock that always conflicts does not stop the others") {
    for (int i = 0; i < 100; ++i)
      race("a", "HINCRBY a me 1");
    CHECK(ask(eval_line(kRenewLocks)).starts_with("-OUTCOMEUNKNOWN "));
    CHECK(ttls() == "10000 30000 30000");
  }
  SUBCASE("a script that then does more than renew is one transaction again") {
    race("a", "DEL b");
    CHECK(ask(eval_line("for _, k in ipairs(KEYS) do if redis.call('expire', k, 30) == 0 then "
                        "redis.call('set', k, 1, 'ex', 20) end end return 7")) == ":7\r\n");
    CHECK(ttls() == "30000 20000 30000");
  }
  SUBCASE("any other script stays one transaction") {
    for (int i = 0; i < 3; ++i)
      race("a", "HINCRBY c me 1");
    CHECK(ask(eval_line("redis.call('expire', 'a', 30) return redis.call('hincrby', 'b', 'me', "
                        "redis.call('hget', 'c', 'me'))")) == ":5\r\n");
  }
}

TEST_CASE("a renewal commits each partition of a custom partitioner by itself") {
  const TenantPartitioner tenants;
  ThreeLocks lab;
  lab.admin.set_partitioner(&tenants);
  lab.ask(lock_lines("a/{x}") + lock_lines("b/{x}"));
  CHECK(lab.renew(eval_line(kRenewLocks, "3 a/{x} b/{x} c 30000")) == "*3\r\n:1\r\n:1\r\n:1\r\n");
  CHECK(lab.table.commits == 3);
  CHECK(lab.ask("TTL a/{x}\nTTL b/{x}\nTTL c") == repeated(":30\r\n", 3));
}

struct RenewingCluster : ServedCluster {
  NoMembers members;
  LuaService lua{service, cluster.scheduler(1), members};
};

TEST_CASE("100 held locks survive a failover, while other locks of their renewal are taken and released") {
  bool are_read_locks = false;
  SUBCASE("locks") {}
  SUBCASE("read locks") { are_read_locks = true; }
  RenewingCluster lab;
  lab.cluster.network().set_latency(10ms, 30ms);
  std::string keys = are_read_locks ? "208" : "104";
  std::string setup;
  std::string held;
  for (int i = 0; i < 104; ++i) {
    keys += are_read_locks ? fmt::format(" {0} {{{0}}}", i) : fmt::format(" {}", i);
    if (i >= 100) continue;
    setup += fmt::format("HSET {0} me 1\nEXPIRE {0} 12\nSET {{{0}}}:me:1 1 EX 12\n", i);
    held += are_read_locks ? fmt::format(" {0} {{{0}}}:me:1", i) : fmt::format(" {}", i);
  }
  lab.ask(lab.plain, setup);
  std::deque<RedisWire> rivals;
  while (rivals.size() < 4)
    rivals.emplace_back(lab.service);
  // The lock of another owner never has more than its own 10 s.
  const auto churn = [&rivals](bool goes_on) {
    for (std::size_t i = 0; i < rivals.size(); ++i) {
      const std::string replies = rivals[i].receive();
      if (replies.find("other\r\n:12\r\n") != std::string::npos) FAIL_CHECK(replies);
      if (!goes_on || rivals[i].session().phase() != listener::Phase::idle) continue;
      const std::string key = std::to_string(100 + i);
      rivals[i].send(fmt::format("MULTI\n{1}EXEC\nMULTI\n{2}EXEC\nMULTI\nHKEYS {0}\nTTL {0}\nDEL {0}\nEXEC\n", key,
                                 lock_lines(key), lock_lines(key, "other")));
    }
  };
  for (int round = 0; round < 3; ++round) {
    lab.plain.send(eval_line(are_read_locks ? kRenewReadLocks : kRenewLocks, keys + " 12000\n"));
    std::string reply;
    for (int tick = 0; tick < 500; ++tick) {
      if (round == 0 && tick == 14) lab.cluster.crash(0, dht::testing::MemoryNetwork::Crash::machine);
      churn(reply.empty());
      lab.cluster.run_for(10ms);
      reply += lab.plain.receive();
    }
    CAPTURE(reply);
    if (round == 0 && reply.starts_with("-TRYAGAIN ")) continue;
    CHECK((reply.starts_with("*104\r\n" + repeated(":1\r\n", 100)) || reply.starts_with("-OUTCOMEUNKNOWN ")));
  }
  CHECK(lab.ask(lab.plain, "EXISTS" + held) == (are_read_locks ? ":200\r\n" : ":100\r\n"));
}

}  // namespace
}  // namespace dhtd::testing::lua_renewal_test
