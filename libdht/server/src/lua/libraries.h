// The libraries that scripts can use. Each function pushes a table, or adds functions to the table on top of the stack.
//
// Debian's cjson and bit are not used: cjson takes memory outside of the budget and ends the process if there is none,
// and both lack the fixes of overflows that scripts can cause (CVE-2022-24834, CVE-2024-31449). Debian has no
// cmsgpack, and its mpack converts tables in another way, with memory outside of the budget.
//
// Thread rule: as for the lua_State.
#pragma once

#include <cstdint>
#include <unordered_map>

#include "lua/api.h"
#include "redis/scripts/interpreter.h"

namespace dhtd::lua {

/// What the libraries remember during one run of a script.
struct RunState {
  redis::ScriptHost* host = nullptr;
  redis::RespVersion version = redis::RespVersion::two;  ///< of `redis.call`
  std::uint64_t random = 0;
  std::unordered_map<const void*, std::size_t> object_numbers{};

  /// For a function of `set_stateful_function`.
  static RunState& of(lua_State* lua) { return *static_cast<RunState*>(lua_touserdata(lua, lua_upvalueindex(1))); }
  void set_stateful_function(lua_State* lua, const char* name, lua_CFunction function) {
    lua_pushlightuserdata(lua, this);
    lua_pushcclosure(lua, function, 1);
    lua_setfield(lua, -2, name);
  }
};

/// Pushes the table of all globals, and then the read-only view of it that scripts get.
void push_sandbox(lua_State* lua, RunState& state);

void push_bit_library(lua_State* lua);
void push_json_library(lua_State* lua);
void push_msgpack_library(lua_State* lua);
void push_redis_library(lua_State* lua, RunState& state);
void push_struct_library(lua_State* lua);
/// Replaces Lua's own functions for patterns, whose time and depth have no bound.
void add_pattern_functions(lua_State* lua);

}  // namespace dhtd::lua
