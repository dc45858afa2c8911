#include "lua/interpreter.h"

#include <clocale>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/float_text.h"
#include "lua/budget.h"
#include "lua/libraries.h"
#include "lua/missing_features.h"
#include "lua/replies.h"

namespace dhtd::lua {
namespace {

/// A state that keeps more memory after a script, in garbage or in compiled scripts, is replaced.
constexpr std::size_t kMostKeptBytes = std::size_t{4} << 20U;
constexpr const char* kChunkName = "@user_script";
constexpr std::string_view kCompileError = "ERR Error compiling script (new function): ";

/// Places in Lua's registry. The compiled scripts are there, too, under their digests.
enum RegistryIndex : int { all_globals = 1, read_only_globals, error_handler };

/// Lua reads, writes and compares texts by the thread's locale.
class PlainLocaleScope {
 public:
  PlainLocaleScope() noexcept = default;
  ~PlainLocaleScope() { ::uselocale(before_); }
  PlainLocaleScope(const PlainLocaleScope&) = delete;
  PlainLocaleScope& operator=(const PlainLocaleScope&) = delete;

 private:
  const locale_t before_ = ::uselocale(dht::base::plain_locale());
};

/// Gives the compiler small pieces, because its time can grow with the square of the source.
const char* read_source(lua_State* lua, void* unread, std::size_t* size) {
  Budget::of(lua).check_time();
  std::string_view& rest = *static_cast<std::string_view*>(unread);
  const std::string_view piece = rest.substr(0, 512);
  rest.remove_prefix(piece.size());
  *size = piece.size();
  return piece.data();
}

/// Turns an error into two texts in a table: what happened, and where.
int describe_error(lua_State* lua) {
  constexpr int kLevelsOfOverflow = LUAI_MAXCCALLS - 10;
  lua_Debug frame{};
  if (text_at(lua, 1).contains("stack overflow") && lua_getstack(lua, kLevelsOfOverflow, &frame) != 0)
    Budget::of(lua).stop(ScriptEnd::too_deep);
  lua_createtable(lua, 2, 0);
  if (lua_istable(lua, 1)) {
    if (push_field(lua, 1, "err") != LUA_TSTRING) push_text(lua, "ERR unknown error");
  } else {
    push_text(lua, "ERR ");
    lua_isstring(lua, 1) != 0 ? lua_pushvalue(lua, 1) : push_text(lua, luaL_typename(lua, 1));
    lua_concat(lua, 2);
  }
  lua_rawseti(lua, 2, 1);
  int level = 1;
  while (lua_getstack(lua, level++, &frame) != 0 && lua_getinfo(lua, "l", &frame) != 0 && frame.currentline < 0) {
  }
  lua_pushnumber(lua, frame.currentline);
  lua_rawseti(lua, 2, 2);
  lua_settop(lua, 2);
  return 1;
}

class LuaInterpreter final : public redis::Interpreter {
 public:
  explicit LuaInterpreter(ScriptClocks clocks) : budget_(std::move(clocks)) { api(); }

  ScriptEnd run(const redis::ScriptInput& input, redis::ScriptHost& host, std::string& reply) override {
    const PlainLocaleScope locale;
    if (!lua_ && !open_state()) return ScriptEnd::out_of_memory;
    state_ = {.host = &host, .random = input.seed};
    ScriptEnd end = ScriptEnd::replied;
    budget_.begin(input.limits);
    const int status = protect([&](lua_State* lua) { end = execute(lua, input, reply); });
    end = budget_.end().value_or(status == 0 ? end : ScriptEnd::out_of_memory);
    state_ = {};
    if (end == ScriptEnd::out_of_memory || budget_.has_refused_allocation() || budget_.used_bytes() > kMostKeptBytes)
      lua_.reset();
    return end;
  }

 private:
  struct StateCloser {
    void operator()(lua_State* lua) const { lua_close(lua); }
  };

  /// Outside of a protected call an error of Lua would end the process.
  template <typename Body>
  int protect(Body body) {
    const auto call_body = [](lua_State* lua) {
      (*static_cast<Body*>(lua_touserdata(lua, 1)))(lua);
      return 0;
    };
    const int status = lua_cpcall(lua_.get(), call_body, &body);
    lua_settop(lua_.get(), 0);
    return status;
  }

  bool open_state() {
    lua_.reset(budget_.new_state());
    const auto fill = [this](lua_State* lua) {
      push_sandbox(lua, state_);
      lua_rawseti(lua, LUA_REGISTRYINDEX, read_only_globals);
      lua_rawseti(lua, LUA_REGISTRYINDEX, all_globals);
      lua_pushcfunction(lua, describe_error);
      lua_rawseti(lua, LUA_REGISTRYINDEX, error_handler);
    };
    if (lua_ && protect(fill) != 0) lua_.reset();
    return lua_ != nullptr;
  }

  /// Pushes the script's function, or else the text of an error.
  bool compile(lua_State* lua, const redis::Script& script) {
    if (push_field(lua, LUA_REGISTRYINDEX, script.sha1) == LUA_TFUNCTION) return true;
    lua_pop(lua, 1);
    std::string_view unread = script.code();
    // Lua does not verify bytecode.
    if (unread.starts_with(LUA_SIGNATURE[0])) {
      push_text(lua, "user_script:1: unexpected symbol near 'char(27)'");
      return false;
    }
    push_text(lua, kChunkName);  // keeps the name from the collector (CVE-2025-49844)
    const int status = lua_load(lua, read_source, &unread, kChunkName);
    budget_.check_status(status);
    lua_replace(lua, -2);
    if (status != 0) return false;
    lua_rawgeti(lua, LUA_REGISTRYINDEX, read_only_globals);
    lua_setfenv(lua, -2);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, LUA_REGISTRYINDEX, script.sha1.c_str());
    return true;
  }

  static void set_list(lua_State* lua, const char* name, redis::Arguments words) {
    lua_createtable(lua, static_cast<int>(words.size()), 0);
    int number = 0;
    for (const std::string_view word : words) {
      Budget::of(lua).spend(8);
      push_text(lua, word);
      lua_rawseti(lua, -2, ++number);
    }
    lua_setfield(lua, -2, name);
  }

  ScriptEnd execute(lua_State* lua, const redis::ScriptInput& input, std::string& reply) {
    redis::ReplyWriter out(reply, input.version, input.limits.reply_bytes);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, error_handler);
    const int handler = lua_gettop(lua);
    if (!compile(lua, input.script)) {
      out.error(std::string(kCompileError).append(as_error_text(text_at(lua, -1))));
      return ScriptEnd::malformed;
    }
    if (input.only_compiles) return ScriptEnd::replied;
    lua_rawgeti(lua, LUA_REGISTRYINDEX, all_globals);
    set_list(lua, "KEYS", input.keys);
    set_list(lua, "ARGV", input.values);
    lua_pop(lua, 1);
    const int status = lua_pcall(lua, 0, 1, handler);
    budget_.check_status(status);
    if (status == LUA_ERRERR) budget_.stop(ScriptEnd::too_deep);
    if (status == 0) {
      write_reply(lua, out, {state_.version == redis::RespVersion::three, input.limits.reply_bytes});
      return ScriptEnd::replied;
    }
    lua_rawgeti(lua, -1, 1);
    lua_rawgeti(lua, -2, 2);
    constexpr std::size_t kLongestError = std::size_t{64} * 1024;
    const std::string_view error = text_at(lua, -2).substr(0, kLongestError);
    out.error(fmt::format("{}{} script: {}, on {}:{}.", as_error_text(error), note_on_failed_call(error),
                          input.script.sha1, kChunkName, text_at(lua, -1)));
    return ScriptEnd::replied;
  }

  Budget budget_;
  RunState state_;
  std::unique_ptr<lua_State, StateCloser> lua_;
};

}  // namespace

std::unique_ptr<redis::Interpreter> make_interpreter(ScriptClocks clocks) {
  return std::make_unique<LuaInterpreter>(std::move(clocks));
}

}  // namespace dhtd::lua
