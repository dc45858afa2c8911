#include "lua/api.h"

#include <cstdlib>
#include <stdexcept>

#include <dlfcn.h>

namespace dhtd::lua {
namespace {

constexpr const char* kLuaLibrary = "liblua5.1-c++.so.0";

[[noreturn]] void fail_to_load() {
  const char* const cause = ::dlerror();
  throw std::runtime_error(std::string("--lua needs Lua 5.1, which cannot be loaded: ") +
                           (cause != nullptr ? cause : kLuaLibrary) +
                           ". Install Debian's package liblua5.1-0, or start without --lua");
}

Api load_api() {
  // Without RTLD_DEEPBIND the library's calls of its own functions would reach the program's Lua. The sanitizers
  // refuse this flag, so it is set only if there is such a Lua.
  const bool has_other_lua = ::dlsym(RTLD_DEFAULT, "lua_gettop") != nullptr;
  void* const library = ::dlopen(kLuaLibrary, RTLD_NOW | RTLD_LOCAL | (has_other_lua ? RTLD_DEEPBIND : 0));
  if (library == nullptr) fail_to_load();
  Api loaded;
  const auto find = [library]<typename Pointer>(Pointer& pointer, const char* name) {
    pointer = reinterpret_cast<Pointer>(::dlsym(library, name));
    if (pointer == nullptr) fail_to_load();
  };
#define DHT_LUA_FIND(name) find(loaded.name, #name);
  DHT_LUA_FUNCTIONS(DHT_LUA_FIND)
#undef DHT_LUA_FIND
  return loaded;
}

}  // namespace

const Api& api() {
  static const Api kApi = load_api();
  return kApi;
}

void raise_top(lua_State* lua) {
  lua_error(lua);
  std::abort();  // not reached
}

void raise_error(lua_State* lua, std::string_view text) {
  luaL_where(lua, 1);
  push_text(lua, text);
  lua_concat(lua, 2);
  raise_top(lua);
}

void raise_argument_error(lua_State* lua, int number, const std::string& text) {
  luaL_argerror(lua, number, text.c_str());
  std::abort();  // not reached
}

}  // namespace dhtd::lua
