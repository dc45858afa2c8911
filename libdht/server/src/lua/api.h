// Lua's C API, with its usual names. The library is loaded when a server first needs it, and is not linked: a program
// may have another Lua, whose functions have the same names.
//
// Lua's C++ build reports errors by exceptions, so they run destructors. Most of these functions may throw.
//
// Thread rule: use a lua_State from one thread at a time.
#pragma once

#include <string>
#include <string_view>

#include <lua.hpp>

namespace dhtd::lua {

// clang-format off
#define DHT_LUA_FUNCTIONS(X) \
  X(lua_call) X(lua_close) X(lua_concat) X(lua_cpcall) X(lua_createtable) X(lua_error) X(lua_getallocf) \
  X(lua_getfield) X(lua_getinfo) X(lua_getmetatable) X(lua_getstack) X(lua_gettable) X(lua_gettop) X(lua_insert) \
  X(lua_isnumber) X(lua_isstring) X(lua_lessthan) X(lua_load) X(lua_newstate) X(lua_next) X(lua_objlen) X(lua_pcall) \
  X(lua_pushboolean) X(lua_pushcclosure) X(lua_pushlightuserdata) X(lua_pushlstring) X(lua_pushnil) \
  X(lua_pushnumber) X(lua_pushvalue) X(lua_rawget) X(lua_rawgeti) X(lua_rawset) X(lua_rawseti) X(lua_replace) \
  X(lua_setfenv) X(lua_setfield) X(lua_sethook) X(lua_setmetatable) X(lua_settop) X(lua_toboolean) \
  X(lua_tocfunction) X(lua_tolstring) X(lua_tonumber) X(lua_topointer) X(lua_touserdata) X(lua_type) \
  X(lua_typename) X(luaL_argerror) X(luaL_callmeta) X(luaL_checkany) X(luaL_checkinteger) X(luaL_checklstring) \
  X(luaL_checknumber) X(luaL_checkstack) X(luaL_checktype) X(luaL_optinteger) X(luaL_where) X(luaopen_base) \
  X(luaopen_math) X(luaopen_string) X(luaopen_table)
// clang-format on

// NOLINTBEGIN(bugprone-macro-parentheses,readability-identifier-naming): the macros declare Lua's names
struct Api {
#define DHT_LUA_POINTER(name) decltype(&::name) name = nullptr;
  DHT_LUA_FUNCTIONS(DHT_LUA_POINTER)
#undef DHT_LUA_POINTER
};

/// Throws std::runtime_error if the library cannot be loaded.
Api load_api();
/// Loads the library at the first call.
inline const Api& api() {
  static const Api kApi = load_api();
  return kApi;
}

template <auto kPointer>
struct ApiFunction;
template <typename Result, typename... Arguments, Result (*Api::*kPointer)(Arguments...)>
struct ApiFunction<kPointer> {
  Result operator()(Arguments... arguments) const { return (api().*kPointer)(arguments...); }
};

// These objects hide the declarations of lua.h, also from its macros.
#define DHT_LUA_OBJECT(name) inline constexpr ApiFunction<&Api::name> name{};
DHT_LUA_FUNCTIONS(DHT_LUA_OBJECT)
#undef DHT_LUA_OBJECT
// NOLINTEND(bugprone-macro-parentheses,readability-identifier-naming)

inline void push_text(lua_State* lua, std::string_view text) { lua_pushlstring(lua, text.data(), text.size()); }
inline void push_size(lua_State* lua, std::size_t size) { lua_pushnumber(lua, static_cast<double>(size)); }

/// Turns a number on the stack into a string. The view is followed by a zero byte, and is empty for other types.
inline std::string_view text_at(lua_State* lua, int index) {
  std::size_t size = 0;
  const char* const bytes = lua_tolstring(lua, index, &size);
  return bytes != nullptr ? std::string_view(bytes, size) : "";
}

inline std::string_view text_argument(lua_State* lua, int number) {
  std::size_t size = 0;
  const char* const bytes = luaL_checklstring(lua, number, &size);
  return {bytes, size};
}

/// Pushes a field of the table at `index`, which must not count from the top, and returns its type. Calls no
/// metamethod.
inline int push_field(lua_State* lua, int index, std::string_view name) {
  push_text(lua, name);
  lua_rawget(lua, index);
  return lua_type(lua, -1);
}

/// Sets a field of the table on top of the stack.
inline void set_function(lua_State* lua, const char* name, lua_CFunction function) {
  lua_pushcfunction(lua, function);
  lua_setfield(lua, -2, name);
}

/// Raises the value on top of the stack as an error.
[[noreturn]] void raise_top(lua_State* lua);
/// Puts the position in the script before the text.
[[noreturn]] void raise_error(lua_State* lua, std::string_view text);
[[noreturn]] void raise_argument_error(lua_State* lua, int number, const std::string& text);

}  // namespace dhtd::lua
