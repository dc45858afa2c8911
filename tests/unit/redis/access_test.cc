// Who may do what in Redis' protocol, and how much memory a client gets.
#include <algorithm>
#include <map>
#include <sstream>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

#include "support/held_table.h"
#include "support/redis_wire.h"

namespace dhtd::testing {
namespace {

using access::Role;

/// The least role of each command. Add each new command here.
std::map<std::string, Role> command_rules() {
  const std::pair<Role, const char*> lists[] = {
      {Role::nobody, "auth hello quit reset"},
      {Role::read,
       "hexists hget hgetall hkeys hlen hmget hrandfield hscan hstrlen hvals scard sdiff sinter sintercard sismember "
       "smembers smismember srandmember sscan sunion psubscribe punsubscribe ssubscribe subscribe sunsubscribe "
       "unsubscribe pubsub pubsub|channels pubsub|help pubsub|numpat pubsub|numsub pubsub|shardchannels "
       "pubsub|shardnumsub "
       "zcard zcount zmscore zrange zrangebyscore zrank zrevrange zrevrangebyscore zrevrank zscan zscore "
       "zdiff zinter zintercard zlexcount zrandmember zrangebylex zrevrangebylex zunion "
       "eval_ro evalsha_ro role sentinel sentinel|get-master-addr-by-name sentinel|help sentinel|master "
       "sentinel|masters sentinel|myid sentinel|replicas sentinel|sentinels sentinel|slaves "
       "lindex llen lpos lrange bitfield_ro xlen xpending xrange xread xrevrange xgroup xgroup|help "
       "xinfo xinfo|consumers xinfo|groups xinfo|help xinfo|stream "
       "asking bitcount bitpos getbit substr "
       "slowlog slowlog|help client|info "
       "client client|getname client|help client|id client|setinfo client|setname cluster cluster|help "
       "cluster|info cluster|keyslot cluster|myid cluster|nodes cluster|shards cluster|slots command command|count "
       "config|set "
       "command|getkeys command|help command|info command|list config config|get config|help dbsize discard echo exec "
       "exists expiretime get getrange info keys memory memory|help memory|usage mget multi object object|encoding "
       "object|freq object|help object|idletime object|refcount pexpiretime ping pttl randomkey readonly readwrite "
       "scan script script|exists script|help select strlen time touch ttl type unwatch wait watch"},
      {Role::write,
       "hdel hincrby hincrbyfloat hmset hset hsetnx sadd sdiffstore sinterstore smove spop srem sunionstore publish "
       "spublish "
       "zadd zincrby zpopmax zpopmin zrem zremrangebyrank zremrangebyscore script|kill "
       "zdiffstore zinterstore zmpop zrangestore zremrangebylex zunionstore "
       "blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin "
       "linsert lmove lmpop lpop lpush lpushx lrem lset ltrim rpop rpoplpush rpush rpushx "
       "xack xadd xautoclaim xclaim xdel xreadgroup xsetid xtrim "
       "xgroup|create xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|setid "
       "bitfield copy rename renamenx setbit "
       "append decr decrby del eval evalsha expire expireat flushall flushdb getdel getex getset incr incrby "
       "incrbyfloat mset msetnx persist pexpire pexpireat psetex script|flush script|load set setex setnx setrange "
       "unlink"},
      {Role::observe, "slowlog|get slowlog|len"},
      {Role::operate, "client|kill client|list slowlog|reset"}};
  std::map<std::string, Role> rules;
  for (const auto& [role, names] : lists) {
    std::istringstream stream(names);
    for (std::string name; stream >> name;)
      rules[name] = role;
  }
  return rules;
}

/// Returns the command with its fewest arguments, each of which is "1" or a keyword.
std::string shortest_use(const redis::Command& command) {
  std::string line(command.name);
  std::ranges::replace(line, '|', ' ');
  if (line == "xread") return "xread streams 1 1";
  if (line == "xreadgroup") return "xreadgroup group 1 1 streams 1 1";
  if (command.arity < -1 && redis::command_named(line + "|help") != nullptr) return line + " help";
  const int words = std::abs(command.arity) + int{command.keys.count_at == 2} - int{command.is_subcommand()};
  return line + repeated(" 1", static_cast<std::size_t>(words - 1));
}

/// Returns the error code if access is refused, otherwise an empty text.
std::string refusal_of(const std::string& line, std::string_view token, bool is_queued) {
  ServiceOver<HeldTable> server{.options = kWithTokens};
  server.wire.ask("AUTH " + std::string(token) + (is_queued ? "\nMULTI" : ""));
  bool has_used_table = false;
  server.table.on_call = [&] { has_used_table = true; };
  const std::string reply = server.wire.ask(line);
  if (!reply.starts_with("-NOAUTH") && !reply.starts_with("-NOPERM") &&
      reply.find("because of: Auth") == std::string::npos)
    return "";
  if (is_queued) CHECK(server.wire.ask("EXEC").starts_with("-EXECABORT"));
  CHECK_FALSE(has_used_table);
  return reply.starts_with("-NOPERM") ? "NOPERM" : "NOAUTH";
}

TEST_CASE("every role against every command") {
  const std::map<std::string, Role> rules = command_rules();
  CHECK(redis::all_commands().size() == rules.size());
  for (const redis::Command& command : redis::all_commands()) {
    const std::string name(command.name);
    REQUIRE_MESSAGE(rules.contains(name), "no rule for ", name);
    const std::string line = name == "hello" ? "hello 3 auth read read" : shortest_use(command);
    CAPTURE(line);
    for (const bool is_queued : {false, true}) {
      for (const Role role : {Role::nobody, Role::read, Role::observe, Role::write, Role::operate}) {
        const bool is_allowed = role_includes(role, rules.at(name));
        const std::string expected = is_allowed ? "" : role == Role::nobody ? "NOAUTH" : "NOPERM";
        CHECK(refusal_of(line, to_string(role), is_queued) == expected);
      }
      const bool names_keys = command.access != redis::Access::none && command.walk == nullptr;
      if (names_keys) CHECK(refusal_of(line, "shop", is_queued) == "NOPERM");
    }
  }
}

struct RedisWithTokens : ServiceOver<dht::testing::FakeTable> {
  RedisWithTokens() : ServiceOver{.options = {.policy = {.has_tokens = true}, .request_memory_bytes = 1 << 20}} {}
};

TEST_CASE_FIXTURE(RedisWithTokens, "commands on the whole table see only the prefix") {
  table.put("salary", "1");
  REQUIRE(wire.ask("AUTH shop shop\nSET shop/a 1") == "+OK\r\n+OK\r\n");
  CHECK(wire.ask("MSET shop/b 1 salary 2").starts_with("-NOPERM"));
  CHECK(wire.ask("KEYS *") == resp_command({"shop/a"}));
  CHECK(wire.ask("SCAN 0 MATCH s*").ends_with(resp_command({"shop/a"})));
  CHECK(wire.ask("DBSIZE\nFLUSHALL\nRANDOMKEY") == ":1\r\n+OK\r\n$-1\r\n");
  CHECK(table.get("salary")->value.view() == "1");
}

TEST_CASE_FIXTURE(RedisWithTokens, "the prefix applies to the destination and the sources, and not to their number") {
  REQUIRE(wire.ask("AUTH shop shop\nZADD shop/a 1 m") == "+OK\r\n:1\r\n");
  CHECK(wire.ask("ZUNIONSTORE shop/b 2 shop/a shop/c WEIGHTS 1 2") == ":1\r\n");
  for (const char* command :
       {"ZUNIONSTORE salary 1 shop/a", "ZINTERSTORE shop/b 1 salary", "ZDIFFSTORE shop/b 2 shop/a salary",
        "ZRANGESTORE shop/b salary 0 1", "ZMPOP 2 shop/a salary MIN"}) {
    CAPTURE(command);
    CHECK(wire.ask(std::string("MULTI\n") + command).starts_with("+OK\r\n-NOPERM"));
    wire.ask("DISCARD");
  }
}

TEST_CASE_FIXTURE(RedisWithTokens, "a connection keeps its token until RESET, a valid AUTH, or the token's removal") {
  CHECK(wire.ask("HELLO 3").starts_with("-NOAUTH"));
  CHECK(wire.ask("AUTH read write").starts_with("-WRONGPASS"));
  CHECK(wire.ask("AUTH default write\nAUTH wrong\nINCR a").ends_with(":1\r\n"));
  CHECK(wire.ask("RESET\nINCR a").starts_with("+RESET\r\n-NOAUTH"));
  REQUIRE(wire.ask("AUTH write\nMULTI\nINCR a").ends_with("+QUEUED\r\n"));
  SUBCASE("removed") { service.control.set_tokens({}); }
  SUBCASE("with a lower role") { service.control.set_tokens({test_token("write", Role::read)}); }
  CHECK(wire.ask("EXEC").starts_with('-'));
  CHECK(table.get("a")->value.view() == "1");
}

TEST_CASE_FIXTURE(RedisWithTokens, "a client without a token gets little") {
  for (const std::string& input : {std::string("*1000000\r\n"), std::string("*2\r\n$4\r\nAUTH\r\n$100000\r\n"),
                                   std::string(20'000, 'a'), repeated("PING\n", 1000)}) {
    RedisWire stranger(service);
    stranger.send(input);
    CHECK(stranger.receive().size() < 1000);
    CHECK(stranger.session().end() == listener::SessionEnd::linger);
    CHECK(stranger.session().held_bytes() == 0);
  }
  const std::string set = resp_command({"SET", "k", std::string(100'000, 'v')});
  wire.send("AUTH write\n" + set.substr(0, 100));
  wire.send(set.substr(100));
  CHECK(wire.receive() == "+OK\r\n+OK\r\n");
}

TEST_CASE_FIXTURE(RedisWithTokens, "without memory large commands and reads get TRYAGAIN, and small ones are served") {
  SUBCASE("atomic") {}
  SUBCASE("by slot") { service.exec_by_slot = true; }
  const std::string value(500'000, 'v');
  const std::string announcement = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$500000\r\n";
  table.put("large", value);
  RedisWire slow(service);
  slow.send("AUTH write\n" + announcement);
  wire.ask("AUTH write");
  CHECK(wire.ask("GET large").starts_with("-TRYAGAIN"));
  CHECK(wire.ask("MGET large a b").starts_with("-TRYAGAIN"));
  for (int i = 0; i < 9; ++i)
    table.put(std::to_string(i), value);
  CHECK(wire.ask("MULTI\nMGET 0 1 2 3 4 5 6 7 8\nEXEC").find("-TRYAGAIN") != std::string::npos);
  CHECK(wire.ask("GETSET large small").ends_with(value + "\r\n"));  // it was carried out, so it must get its reply
  CHECK(wire.ask("GET large") == "$5\r\nsmall\r\n");
  CHECK(wire.ask(announcement).starts_with("-TRYAGAIN"));
}

}  // namespace
}  // namespace dhtd::testing
