#include "lua/api.h"

#include <array>
#include <cstdlib>
#include <stdexcept>
#include <typeinfo>

#include <dlfcn.h>

namespace dhtd::lua {
namespace {

/// The names of Lua 5.1 compiled as C++. A C build cannot be used, because its errors skip destructors.
constexpr std::array kLuaLibraries{"liblua5.1-c++.so.0", "liblua++5.1.so"};

[[noreturn]] void fail_to_load(const std::string& cause) {
  throw std::runtime_error("--lua needs Lua 5.1, which cannot be loaded: " + cause +
                           ". Install its C++ build (on Debian: liblua5.1-0), or start without --lua");
}

/// Debian's C++ build keeps the names of C. An unpatched Lua has mangled names.
template <typename Result, typename... Arguments>
bool find_function(void* library, const std::string& name, Result (*&function)(Arguments...)) {
  const std::string type = typeid(void(Arguments...)).name();  // "Fv", the mangled arguments, and "E"
  const std::string mangled = "_Z" + std::to_string(name.size()).append(name).append(type, 2, type.size() - 3);
  void* const plain = ::dlsym(library, name.c_str());
  function = reinterpret_cast<Result (*)(Arguments...)>(plain != nullptr ? plain : ::dlsym(library, mangled.c_str()));
  return function != nullptr;
}

void* open_lua_library() {
  int flags = RTLD_NOW | RTLD_LOCAL;
  // Without RTLD_DEEPBIND the library's calls of its own functions would reach the program's Lua. The sanitizers
  // refuse this flag, so it is set only if there is such a Lua.
  if (Api other; find_function(RTLD_DEFAULT, "lua_gettop", other.lua_gettop)) {
#if defined(RTLD_DEEPBIND)
    flags |= RTLD_DEEPBIND;
#else
    throw std::runtime_error("--lua needs glibc in a program that has a Lua of its own. Start without --lua");
#endif
  }
  std::string causes;
  for (const char* const name : kLuaLibraries) {
    if (void* const library = ::dlopen(name, flags)) return library;
    const char* const cause = ::dlerror();
    causes.append(causes.empty() ? "" : "; ").append(cause != nullptr ? cause : name);
  }
  fail_to_load(causes);
}

}  // namespace

Api load_api() {
  void* const library = open_lua_library();
  Api loaded;
  const auto find = [library](auto& function, const std::string& name) {
    if (!find_function(library, name, function)) fail_to_load("the library has no " + name);
  };
#define DHT_LUA_FIND(name) find(loaded.name, #name);
  DHT_LUA_FUNCTIONS(DHT_LUA_FIND)
#undef DHT_LUA_FIND
  return loaded;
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
