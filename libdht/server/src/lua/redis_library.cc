// The library `redis`.

#include <string>
#include <utility>
#include <vector>

#include "lua/budget.h"
#include "lua/libraries.h"
#include "lua/replies.h"
#include "redis/scripts/script_text.h"
#include "redis/service.h"

namespace dhtd::lua {
namespace {

constexpr int kHighestLogLevel = 3;
constexpr int kAllReplication = 3;

/// An error of this library is a table, like that of a command.
[[noreturn]] void raise_reply(lua_State* lua, std::string_view text) {
  push_tagged_text(lua, "err", text);
  raise_top(lua);
}

/// Writes the reply of the command whose words are on the stack.
void run_command(lua_State* lua, redis::ReplyWriter& out) {
  const int count = lua_gettop(lua);
  std::vector<std::string_view> words;
  words.reserve(static_cast<std::size_t>(count));
  for (int number = 1; number <= count; ++number) {
    const int type = lua_type(lua, number);
    if (type == LUA_TNUMBER) {  // Lua's own conversion has only 14 digits
      push_text(lua, redis::double_text(lua_tonumber(lua, number)));
      lua_replace(lua, number);
    } else if (type != LUA_TSTRING) {
      out.error("ERR Lua redis lib command arguments must be strings or integers");
      return;
    }
    words.push_back(text_at(lua, number));
  }
  if (words.empty()) {
    out.error("ERR Please specify at least one argument for this redis lib call");
  } else if (!RunState::of(lua).host->call(words, out)) {
    Budget::of(lua).stop(ScriptEnd::stopped_by_host);
  }
}

template <bool kRaisesErrors>
int redis_call(lua_State* lua) {
  Budget& budget = Budget::of(lua);
  std::string reply;
  redis::ReplyWriter out(reply, RunState::of(lua).version, budget.free_bytes());
  run_command(lua, out);
  if (out.size() != reply.size()) budget.stop(ScriptEnd::out_of_memory);
  budget.check_time();
  std::string_view unread = reply;
  push_reply(lua, unread);
  if (kRaisesErrors && reply.starts_with('-')) raise_top(lua);
  return 1;
}

bool has_one_string(lua_State* lua) { return lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING; }

int push_wrong_arguments(lua_State* lua) {
  push_tagged_text(lua, "err", "ERR wrong number or type of arguments");
  return 1;
}

int redis_status_reply(lua_State* lua) {
  if (!has_one_string(lua)) return push_wrong_arguments(lua);
  push_tagged_text(lua, "ok", text_at(lua, 1));
  return 1;
}

/// A text of one word gets the code ERR.
int redis_error_reply(lua_State* lua) {
  if (!has_one_string(lua)) return push_wrong_arguments(lua);
  std::string_view text = text_at(lua, 1).data();
  text.remove_prefix(text.starts_with('-') ? 1 : 0);
  const std::size_t code_bytes = text.find(' ') + 1;
  std::string error(code_bytes == 0 ? "ERR " : text.substr(0, code_bytes));
  push_tagged_text(lua, "err", error.append(as_error_text(text.substr(code_bytes))));
  return 1;
}

int redis_sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_reply(lua, "ERR wrong number of arguments");
  push_text(lua, redis::sha1_of(text_at(lua, 1)));
  return 1;
}

int redis_setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_reply(lua, "ERR redis.setresp() requires one argument.");
  const double version = lua_tonumber(lua, 1);
  if (version != 2 && version != 3) raise_reply(lua, "ERR RESP version must be 2 or 3.");
  RunState::of(lua).version = version == 2 ? redis::RespVersion::two : redis::RespVersion::three;
  return 0;
}

/// Writes nothing: a script may run several times, and its texts may be secrets.
int redis_log(lua_State* lua) {
  if (lua_gettop(lua) < 2) raise_reply(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) raise_reply(lua, "ERR First argument must be a number (log level).");
  if (lua_tonumber(lua, 1) < 0 || lua_tonumber(lua, 1) > kHighestLogLevel) raise_reply(lua, "ERR Invalid debug level.");
  return 0;
}

/// Changes nothing, because all copies of an entry must be equal.
int redis_set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_reply(lua, "ERR redis.set_repl() requires one argument.");
  if (lua_tonumber(lua, 1) < 0 || lua_tonumber(lua, 1) > kAllReplication)
    raise_reply(lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  return 0;
}

int redis_replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

}  // namespace

void push_redis_library(lua_State* lua, RunState& state) {
  lua_newtable(lua);
  state.set_stateful_function(lua, "call", redis_call<true>);
  state.set_stateful_function(lua, "pcall", redis_call<false>);
  state.set_stateful_function(lua, "setresp", redis_setresp);
  set_function(lua, "error_reply", redis_error_reply);
  set_function(lua, "log", redis_log);
  set_function(lua, "replicate_commands", redis_replicate_commands);
  set_function(lua, "set_repl", redis_set_repl);
  set_function(lua, "sha1hex", redis_sha1hex);
  set_function(lua, "status_reply", redis_status_reply);
  constexpr std::pair<const char*, int> kNumbers[] = {{"LOG_DEBUG", 0},
                                                      {"LOG_VERBOSE", 1},
                                                      {"LOG_NOTICE", 2},
                                                      {"LOG_WARNING", kHighestLogLevel},
                                                      {"REPL_NONE", 0},
                                                      {"REPL_AOF", 1},
                                                      {"REPL_SLAVE", 2},
                                                      {"REPL_REPLICA", 2},
                                                      {"REPL_ALL", kAllReplication},
                                                      {"REDIS_VERSION_NUM", redis::kRedisVersionNumber}};
  for (const auto& [name, number] : kNumbers) {
    lua_pushnumber(lua, number);
    lua_setfield(lua, -2, name);
  }
  push_text(lua, redis::kRedisVersion);
  lua_setfield(lua, -2, "REDIS_VERSION");
}

}  // namespace dhtd::lua
