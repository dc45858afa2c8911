// The library `bit`: operations on signed integers of 32 bits. Source: the API of Lua BitOp.

#include <algorithm>
#include <bit>
#include <cstdint>

#include <fmt/format.h>

#include "lua/libraries.h"

namespace dhtd::lua {
namespace {

/// The addition rounds the number, and leaves its lowest bits at the end of the mantissa.
std::uint32_t bits_argument(lua_State* lua, int number) {
  return static_cast<std::uint32_t>(std::bit_cast<std::uint64_t>(luaL_checknumber(lua, number) + 0x1.8p52));
}

int push_bits(lua_State* lua, std::uint32_t bits) {
  lua_pushnumber(lua, static_cast<std::int32_t>(bits));
  return 1;
}

template <typename Operation>
int combine_bits(lua_State* lua) {
  std::uint32_t bits = bits_argument(lua, 1);
  for (int number = lua_gettop(lua); number > 1; --number)
    bits = Operation()(bits, bits_argument(lua, number));
  return push_bits(lua, bits);
}

int shift_bits(lua_State* lua, std::uint32_t (*shift)(std::uint32_t, int)) {
  const std::uint32_t bits = bits_argument(lua, 1);
  return push_bits(lua, shift(bits, static_cast<int>(bits_argument(lua, 2) % 32)));
}

/// A negative number of digits asks for capitals.
int bit_tohex(lua_State* lua) {
  const std::uint32_t bits = bits_argument(lua, 1);
  const std::int64_t digits = lua_isnone(lua, 2) ? 8 : static_cast<std::int32_t>(bits_argument(lua, 2));
  const std::string all = digits < 0 ? fmt::format("{:08X}", bits) : fmt::format("{:08x}", bits);
  push_text(lua, all.substr(static_cast<std::size_t>(8 - std::min<std::int64_t>(std::abs(digits), 8))));
  return 1;
}

}  // namespace

void push_bit_library(lua_State* lua) {
  using Bits = std::uint32_t;
  lua_newtable(lua);
  set_function(lua, "tobit", [](lua_State* l) { return push_bits(l, bits_argument(l, 1)); });
  set_function(lua, "bnot", [](lua_State* l) { return push_bits(l, ~bits_argument(l, 1)); });
  set_function(lua, "bswap", [](lua_State* l) { return push_bits(l, std::byteswap(bits_argument(l, 1))); });
  set_function(lua, "band", combine_bits<std::bit_and<Bits>>);
  set_function(lua, "bor", combine_bits<std::bit_or<Bits>>);
  set_function(lua, "bxor", combine_bits<std::bit_xor<Bits>>);
  set_function(lua, "lshift", [](lua_State* l) { return shift_bits(l, [](Bits bits, int by) { return bits << by; }); });
  set_function(lua, "rshift", [](lua_State* l) { return shift_bits(l, [](Bits bits, int by) { return bits >> by; }); });
  set_function(lua, "arshift", [](lua_State* l) {
    return shift_bits(l, [](Bits bits, int by) { return static_cast<Bits>(static_cast<std::int32_t>(bits) >> by); });
  });
  set_function(lua, "rol",
               [](lua_State* l) { return shift_bits(l, [](Bits bits, int by) { return std::rotl(bits, by); }); });
  set_function(lua, "ror",
               [](lua_State* l) { return shift_bits(l, [](Bits bits, int by) { return std::rotr(bits, by); }); });
  set_function(lua, "tohex", bit_tohex);
}

}  // namespace dhtd::lua
