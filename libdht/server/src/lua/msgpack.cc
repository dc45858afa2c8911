// The library `cmsgpack`: pack, unpack, unpack_one and unpack_limit. Sources: the MessagePack specification, and Redis'
// reference of its Lua API. As in Redis, it knows neither binary nor extension types.

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>
#include <string>

#include <fmt/format.h>

#include "base/big_endian.h"
#include "lua/budget.h"
#include "lua/libraries.h"

namespace dhtd::lua {
namespace {

/// A deeper table is packed as nil, which ends a cycle.
constexpr unsigned kDeepestPackedTable = 16;
constexpr unsigned kDeepestUnpackedTable = 1000;

// The first bytes of the formats. In each family the next byte stands for a number that is twice as wide.
constexpr std::uint8_t kFixMap = 0x80;
constexpr std::uint8_t kFixArray = 0x90;
constexpr std::uint8_t kFixString = 0xa0;
constexpr std::uint8_t kNil = 0xc0;
constexpr std::uint8_t kFalse = 0xc2;
constexpr std::uint8_t kTrue = 0xc3;
constexpr std::uint8_t kFloat32 = 0xca;
constexpr std::uint8_t kFloat64 = 0xcb;
constexpr std::uint8_t kUnsigned8 = 0xcc;
constexpr std::uint8_t kSigned8 = 0xd0;
constexpr std::uint8_t kString8 = 0xd9;
constexpr std::uint8_t kArray16 = 0xdc;
constexpr std::uint8_t kMap16 = 0xde;
constexpr std::uint8_t kNegativeFixInteger = 0xe0;

class MsgpackWriter {
 public:
  explicit MsgpackWriter(lua_State* lua) : lua_(lua), out_(lua) {}

  std::string_view bytes() const noexcept { return out_.view(); }

  /// Writes the value on top of the stack, and pops it.
  void write(unsigned depth) {
    const int type = lua_type(lua_, -1);
    if (type == LUA_TSTRING) {
      const std::string_view text = text_at(lua_, -1);
      write_size(text.size(), kFixString, 32, kString8, 1);
      out_.append(text);
    } else if (type == LUA_TNUMBER) {
      write_number(lua_tonumber(lua_, -1));
    } else if (type == LUA_TBOOLEAN) {
      write_head(lua_toboolean(lua_, -1) != 0 ? kTrue : kFalse);
    } else if (type == LUA_TTABLE && depth < kDeepestPackedTable) {
      write_table(depth + 1);
    } else {
      write_head(kNil);
    }
    lua_pop(lua_, 1);
  }

 private:
  void write_head(std::uint64_t first, std::uint64_t number = 0, unsigned bytes = 0) {
    std::string head(1, static_cast<char>(first));
    dht::base::append_big_endian(head, number, bytes);
    out_.append(head);
  }

  /// Takes the narrowest format of a family that has `bits`. Its first one has `bytes`.
  void write_in_family(unsigned first, unsigned bytes, std::uint64_t number, unsigned bits) {
    for (; 8 * bytes < bits; bytes *= 2)
      ++first;
    write_head(first, number, bytes);
  }

  void write_size(std::uint64_t size, unsigned fixed, std::uint64_t fixed_sizes, unsigned first, unsigned bytes) {
    if (size < fixed_sizes) return write_head(fixed | size);
    write_in_family(first, bytes, size, static_cast<unsigned>(std::bit_width(size)));
  }

  void write_number(double number) {
    if (number != std::floor(number) || number < -0x1p63 || number >= 0x1p63) {
      const bool is_in_range = std::isinf(number) || std::abs(number) <= double{std::numeric_limits<float>::max()};
      const float narrow = is_in_range ? static_cast<float>(number) : 0;
      if (double{narrow} == number) return write_head(kFloat32, std::bit_cast<std::uint32_t>(narrow), 4);
      return write_head(kFloat64, std::bit_cast<std::uint64_t>(number), 8);
    }
    const auto bits = static_cast<std::uint64_t>(static_cast<std::int64_t>(number));
    if (number >= 0) return write_size(bits, 0, 128, kUnsigned8, 1);
    if (number >= -32) return write_head(bits);
    write_in_family(kSigned8, 1, bits, static_cast<unsigned>(std::bit_width(~bits)) + 1);
  }

  /// A table whose keys are the numbers from 1 to its size is an array.
  void write_table(unsigned depth) {
    luaL_checkstack(lua_, 4, "too many nested tables");
    // The table may have room for far more elements than it has.
    Budget::of(lua_).spend(Budget::of(lua_).used_bytes() / 1024);
    int size = 0;
    double highest = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1), ++size) {
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      highest = std::max(highest, key >= 1 && key == std::floor(key) ? key : std::numeric_limits<double>::infinity());
    }
    if (highest == size) {
      write_size(static_cast<std::uint64_t>(size), kFixArray, 16, kArray16, 2);
      for (int i = 1; i <= size; ++i) {
        lua_rawgeti(lua_, -1, i);
        write(depth);
      }
      return;
    }
    write_size(static_cast<std::uint64_t>(size), kFixMap, 16, kMap16, 2);
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; write(depth)) {
      lua_pushvalue(lua_, -2);
      write(depth);
    }
  }

  lua_State* const lua_;
  CountedText out_;
};

class MsgpackReader {
 public:
  MsgpackReader(lua_State* lua, std::string_view bytes) noexcept : lua_(lua), rest_(bytes) {}

  std::size_t left() const noexcept { return rest_.size(); }

  /// Pushes the next value.
  void read(unsigned depth) {
    if (depth > kDeepestUnpackedTable) raise_error(lua_, "Found too many nested data structures in input.");
    luaL_checkstack(lua_, 3, "too many return values at once; use unpack_one or unpack_limit instead.");
    Budget::of(lua_).spend(8);
    const auto first = static_cast<unsigned>(take_number(1));
    if (first < kFixMap) return push_size(lua_, first);
    if (first < kFixArray) return read_map(first - kFixMap, depth);
    if (first < kFixString) return read_array(first - kFixArray, depth);
    if (first < kNil) return push_text(lua_, take_bytes(first - kFixString));
    if (first >= kNegativeFixInteger) return lua_pushnumber(lua_, static_cast<std::int8_t>(first));
    if (first >= kMap16) return read_map(take_number(2U << (first - kMap16)), depth);
    if (first >= kArray16) return read_array(take_number(2U << (first - kArray16)), depth);
    if (first >= kString8) return push_text(lua_, take_bytes(take_number(1U << (first - kString8))));
    if (first == kNil) return lua_pushnil(lua_);
    if (first == kFalse || first == kTrue) return lua_pushboolean(lua_, first == kTrue ? 1 : 0);
    lua_pushnumber(lua_, take_wide_number(first));
  }

 private:
  std::string_view take_bytes(std::uint64_t size) {
    if (size > rest_.size()) raise_error(lua_, "Missing bytes in input.");
    return std::exchange(rest_, rest_.substr(size)).substr(0, size);
  }

  std::uint64_t take_number(unsigned size) {
    std::string_view bytes = take_bytes(size);
    return dht::base::take_big_endian(bytes);
  }

  double take_wide_number(unsigned first) {
    constexpr unsigned kWidths = 4;
    if (first == kFloat32) return double{std::bit_cast<float>(static_cast<std::uint32_t>(take_number(4)))};
    if (first == kFloat64) return std::bit_cast<double>(take_number(8));
    if (first < kUnsigned8 || first >= kSigned8 + kWidths) raise_error(lua_, "Bad data format in input.");
    const unsigned size = 1U << (first % kWidths);
    if (first < kSigned8) return static_cast<double>(take_number(size));
    const unsigned unused = 64 - 8 * size;
    return static_cast<double>(static_cast<std::int64_t>(take_number(size) << unused) >> unused);
  }

  void read_array(std::uint64_t size, unsigned depth) {
    lua_newtable(lua_);
    for (std::uint64_t i = 1; i <= size; ++i) {
      read(depth + 1);
      lua_rawseti(lua_, -2, static_cast<int>(i));
    }
  }

  void read_map(std::uint64_t size, unsigned depth) {
    lua_newtable(lua_);
    for (std::uint64_t i = 0; i < size; ++i) {
      read(depth + 1);
      read(depth + 1);
      lua_rawset(lua_, -3);
    }
  }

  lua_State* const lua_;
  std::string_view rest_;
};

int msgpack_pack(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) raise_argument_error(lua, 0, "MessagePack pack needs input.");
  MsgpackWriter writer(lua);
  for (int i = 1; i <= count; ++i) {
    lua_pushvalue(lua, i);
    writer.write(0);
  }
  push_text(lua, writer.bytes());
  return 1;
}

/// Unless it unpacks all values from the beginning, its first result is the next offset, or -1 at the end.
int unpack_msgpack_values(lua_State* lua, lua_Integer limit, lua_Integer offset) {
  const std::string_view bytes = text_argument(lua, 1);
  if (limit < 0 || offset < 0)
    raise_error(lua, fmt::format("Invalid request to unpack with offset of {} and limit of {}.", offset, bytes.size()));
  if (offset > std::ssize(bytes))
    raise_error(lua, fmt::format("Start offset {} greater than input length {}.", offset, bytes.size()));
  const bool takes_all = limit == 0 && offset == 0;
  lua_settop(lua, 1);
  MsgpackReader reader(lua, bytes.substr(static_cast<std::size_t>(offset)));
  for (lua_Integer count = 0; reader.left() > 0 && (takes_all || count < limit); ++count)
    reader.read(0);
  if (!takes_all) {
    lua_pushnumber(lua, reader.left() == 0 ? -1 : static_cast<double>(bytes.size() - reader.left()));
    lua_insert(lua, 2);
  }
  return lua_gettop(lua) - 1;
}

int msgpack_unpack(lua_State* lua) { return unpack_msgpack_values(lua, 0, 0); }

int msgpack_unpack_one(lua_State* lua) { return unpack_msgpack_values(lua, 1, luaL_optinteger(lua, 2, 0)); }

int msgpack_unpack_limit(lua_State* lua) {
  const lua_Integer limit = luaL_checkinteger(lua, 2);
  return unpack_msgpack_values(lua, limit, luaL_optinteger(lua, 3, 0));
}

}  // namespace

void push_msgpack_library(lua_State* lua) {
  lua_newtable(lua);
  set_function(lua, "pack", msgpack_pack);
  set_function(lua, "unpack", msgpack_unpack);
  set_function(lua, "unpack_limit", msgpack_unpack_limit);
  set_function(lua, "unpack_one", msgpack_unpack_one);
}

}  // namespace dhtd::lua
