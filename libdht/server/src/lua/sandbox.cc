// The globals of a script: a part of Lua's own libraries, with guards around the functions that could break a limit,
// change a library, or tell something of the process.

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <initializer_list>

#include <fmt/format.h>

#include "lua/budget.h"
#include "lua/libraries.h"
#include "lua/missing_features.h"

namespace dhtd::lua {
namespace {

// Read-only tables. Scripts see an empty table whose metatable leads to the real one.

constexpr std::string_view kReadOnlyError = "Attempt to modify a readonly table";

int refuse_change(lua_State* lua) { raise_error(lua, kReadOnlyError); }

/// Replaces the table on top of the stack by a read-only view.
void make_read_only(lua_State* lua) {
  lua_newtable(lua);
  lua_newtable(lua);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  set_function(lua, "__newindex", refuse_change);
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  lua_replace(lua, -2);
}

/// For the functions that change their first argument without asking its metatable.
void check_writable(lua_State* lua) {
  const int top = lua_gettop(lua);
  if (lua_istable(lua, 1) && lua_getmetatable(lua, 1) != 0) {
    push_field(lua, top + 1, "__newindex");
    if (lua_tocfunction(lua, -1) == refuse_change) {
      push_text(lua, kReadOnlyError);
      raise_top(lua);
    }
  }
  lua_settop(lua, top);
}

int refuse_unknown_global(lua_State* lua) {
  const std::string_view name = text_at(lua, 2);
  raise_error(lua, fmt::format("Script attempted to access nonexistent global variable '{}'{}", redis::excerpt_of(name),
                               note_on_global(name)));
}

// Guards. They run before a function of Lua.

template <void (*kGuard)(lua_State*)>
int call_guarded(lua_State* lua) {
  kGuard(lua);
  return lua_tocfunction(lua, lua_upvalueindex(1))(lua);
}

/// Changes the table on top of the stack.
template <void (*kGuard)(lua_State*)>
void guard_function(lua_State* lua, const char* name) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, call_guarded<kGuard>, 1);
  lua_setfield(lua, -2, name);
}

/// Lua cuts positions and lengths to an int.
std::int64_t length_of_table(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  return static_cast<int>(lua_objlen(lua, 1));
}

/// Lua's own check overflows (CVE-2025-46817).
void guard_unpack(lua_State* lua) {
  const std::int64_t last = luaL_optint(lua, 3, length_of_table(lua));
  if (last - luaL_optint(lua, 2, 1) >= LUAI_MAXCSTACK) raise_error(lua, "too many results to unpack");
}

/// A negative position, or the length of a table with holes, can make Lua move billions of absent elements.
void spend_on_moves(lua_State* lua) {
  constexpr std::int64_t kMostMoves = std::int64_t{4} << 20U;
  const std::int64_t moves = length_of_table(lua) - luaL_checkint(lua, 2);
  if (moves > kMostMoves) Budget::of(lua).stop(ScriptEnd::out_of_time);
  Budget::of(lua).spend(4 * static_cast<std::size_t>(std::max<std::int64_t>(moves, 0)));
}

void guard_insert(lua_State* lua) {
  check_writable(lua);
  if (lua_gettop(lua) == 3) spend_on_moves(lua);
}

void guard_remove(lua_State* lua) {
  if (!lua_isnoneornil(lua, 2) && luaL_checkint(lua, 2) > 0) spend_on_moves(lua);
}

int is_less(lua_State* lua) {
  lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
  return 1;
}

/// The budget sees only calls, so each comparison must be one.
void guard_sort(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  if (!lua_isnoneornil(lua, 2)) return;
  lua_settop(lua, 1);
  lua_pushcfunction(lua, is_less);
}

// Replacements.

/// Calls the function after the first value on the stack, which becomes the first result.
int call_protected(lua_State* lua, int handler) {
  const int status = lua_pcall(lua, lua_gettop(lua) - 2, LUA_MULTRET, handler);
  Budget::of(lua).check_status(status);
  luaL_checkstack(lua, 2, "too many results");
  // As in Redis, pcall gives the text of a failed command.
  if (status != 0 && handler == 0 && lua_istable(lua, 2)) {
    push_field(lua, 2, "err");
    lua_isstring(lua, -1) != 0 ? lua_replace(lua, 2) : lua_pop(lua, 1);
  }
  lua_pushboolean(lua, status == 0 ? 1 : 0);
  lua_replace(lua, 1);
  return lua_gettop(lua);
}

int base_pcall(lua_State* lua) {
  luaL_checkany(lua, 1);
  lua_pushnil(lua);
  lua_insert(lua, 1);
  return call_protected(lua, 0);
}

int base_xpcall(lua_State* lua) {
  luaL_checkany(lua, 2);
  lua_settop(lua, 2);
  lua_insert(lua, 1);
  return call_protected(lua, 1);
}

/// Numbers tables and functions, because their addresses would help an attacker.
int base_tostring(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (luaL_callmeta(lua, 1, "__tostring") != 0) return 1;
  const int type = lua_type(lua, 1);
  if (type == LUA_TSTRING || type == LUA_TNUMBER) {
    lua_settop(lua, 1);
    text_at(lua, 1);
  } else if (type == LUA_TTABLE || type == LUA_TFUNCTION) {
    auto& numbers = RunState::of(lua).object_numbers;
    const std::size_t number = numbers.try_emplace(lua_topointer(lua, 1), numbers.size() + 1).first->second;
    push_text(lua, fmt::format("{}: {:#014x}", lua_typename(lua, type), number));
  } else if (type == LUA_TBOOLEAN) {
    push_text(lua, lua_toboolean(lua, 1) != 0 ? "true" : "false");
  } else {
    push_text(lua, type == LUA_TNIL ? "nil" : "userdata: (nil)");  // cjson.null is the only userdata
  }
  return 1;
}

int string_rep(lua_State* lua) {
  const std::string_view part = text_argument(lua, 1);
  const std::size_t size =
      part.size() * static_cast<std::size_t>(std::clamp<lua_Integer>(luaL_checkinteger(lua, 2), 0, INT32_MAX));
  CountedText text(lua);
  text.reserve(size);
  if (size != 0) text.append(part);
  while (text.view().size() < size)
    text.append(text.view().substr(0, size - text.view().size()));
  push_text(lua, text.view());
  return 1;
}

/// The generator of POSIX' lrand48, as in Redis. Lua's own function would use the program's `rand`.
int math_random(lua_State* lua) {
  std::uint64_t& state = RunState::of(lua).random;
  state = (state * 0x5DEECE66DU + 0xBU) & 0xFFFF'FFFF'FFFFU;
  const double fraction = static_cast<double>((state >> 17U) % INT32_MAX) / INT32_MAX;
  const int count = lua_gettop(lua);
  if (count > 2) raise_error(lua, "wrong number of arguments");
  const double least = count == 2 ? luaL_checkint(lua, 1) : 1;
  const double most = count > 0 ? luaL_checkint(lua, count) : 1;
  if (most < least) raise_argument_error(lua, count, "interval is empty");
  lua_pushnumber(lua, count == 0 ? fraction : std::floor(fraction * (most - least + 1)) + least);
  return 1;
}

int math_randomseed(lua_State* lua) {
  RunState::of(lua).random = std::uint64_t{static_cast<std::uint32_t>(luaL_checkinteger(lua, 1))} << 16U | 0x330EU;
  return 0;
}

/// Pushes a new table with these functions of one of Lua's libraries.
void push_part_of(lua_State* lua, lua_CFunction open_library, std::initializer_list<const char*> names) {
  lua_pushcfunction(lua, open_library);
  lua_call(lua, 0, 1);
  lua_newtable(lua);
  for (const char* name : names) {
    lua_getfield(lua, -2, name);
    lua_setfield(lua, -2, name);
  }
  lua_replace(lua, -2);
}

void push_base_library(lua_State* lua, RunState& state) {
  push_part_of(lua, api().luaopen_base,
               {"_VERSION", "assert", "error", "getmetatable", "ipairs", "next", "pairs", "rawequal", "rawget",
                "rawset", "select", "setmetatable", "tonumber", "type", "unpack"});
  guard_function<check_writable>(lua, "rawset");
  guard_function<check_writable>(lua, "setmetatable");
  guard_function<guard_unpack>(lua, "unpack");
  set_function(lua, "pcall", base_pcall);
  set_function(lua, "xpcall", base_xpcall);
  state.set_stateful_function(lua, "tostring", base_tostring);
}

void push_string_library(lua_State* lua) {
  push_part_of(lua, api().luaopen_string, {"byte", "char", "format", "len", "lower", "reverse", "sub", "upper"});
  set_function(lua, "rep", string_rep);
  add_pattern_functions(lua);
  // The methods of strings.
  push_text(lua, "");
  lua_newtable(lua);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_newtable(lua);
  make_read_only(lua);
  lua_setfield(lua, -2, "__metatable");
  lua_setmetatable(lua, -2);
  lua_pop(lua, 1);
}

void push_table_library(lua_State* lua) {
  push_part_of(lua, api().luaopen_table, {"concat", "getn", "insert", "maxn", "remove", "sort"});
  guard_function<guard_insert>(lua, "insert");
  guard_function<guard_remove>(lua, "remove");
  guard_function<guard_sort>(lua, "sort");
}

void push_math_library(lua_State* lua, RunState& state) {
  push_part_of(lua, api().luaopen_math,
               {"abs",   "acos", "asin",  "atan", "atan2", "ceil", "cos",   "cosh", "deg", "exp",
                "floor", "fmod", "frexp", "huge", "ldexp", "log",  "log10", "max",  "min", "mod",
                "modf",  "pi",   "pow",   "rad",  "sin",   "sinh", "sqrt",  "tan",  "tanh"});
  state.set_stateful_function(lua, "random", math_random);
  state.set_stateful_function(lua, "randomseed", math_randomseed);
}

}  // namespace

void push_sandbox(lua_State* lua, RunState& state) {
  push_base_library(lua, state);
  const auto add_library = [lua](const char* name) {
    make_read_only(lua);
    lua_setfield(lua, -2, name);
  };
  push_string_library(lua);
  add_library("string");
  push_table_library(lua);
  add_library("table");
  push_math_library(lua, state);
  add_library("math");
  push_bit_library(lua);
  add_library("bit");
  push_json_library(lua);
  add_library("cjson");
  push_msgpack_library(lua);
  add_library("cmsgpack");
  push_struct_library(lua);
  add_library("struct");
  push_redis_library(lua, state);
  add_library("redis");

  lua_newtable(lua);
  set_function(lua, "__index", refuse_unknown_global);
  lua_setmetatable(lua, -2);
  lua_pushvalue(lua, -1);
  make_read_only(lua);
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -3, "_G");
}

}  // namespace dhtd::lua
