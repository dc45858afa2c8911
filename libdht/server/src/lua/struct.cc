// The library `struct`: pack, unpack and size. Source: Redis' reference of its Lua API.

#include <algorithm>
#include <bit>
#include <cstdint>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "lua/budget.h"
#include "lua/libraries.h"

namespace dhtd::lua {
namespace {

struct StructField {
  char letter = 0;
  std::size_t size = 0;     ///< zero for a string of any length
  std::size_t padding = 0;  ///< before the field
  bool is_big_endian = false;

  bool is_string() const noexcept { return letter == 'c' || letter == 's'; }
  /// Where the byte with this significance stands.
  std::size_t place_of(std::size_t byte) const noexcept { return is_big_endian ? size - 1 - byte : byte; }
};

/// Reads the format, which is the first argument.
class StructFormat {
 public:
  explicit StructFormat(lua_State* lua) : lua_(lua), rest_(text_argument(lua, 1).data()) {}

  /// `offset` is the number of bytes before the field.
  std::optional<StructField> next(std::size_t offset) {
    while (!rest_.empty()) {
      Budget::of(lua_).spend(8);
      const char letter = rest_.front();
      rest_.remove_prefix(1);
      if (letter == '<' || letter == '>') {
        is_big_endian_ = letter == '>';
      } else if (letter == '!') {
        alignment_ = take_number(8);
        if (!std::has_single_bit(alignment_))
          raise_error(lua_, fmt::format("alignment {} is not a power of 2", alignment_));
      } else if (letter != ' ') {
        const std::size_t size = size_of(letter);
        const std::size_t mask = size == 0 || letter == 'c' ? 0 : std::min(size, alignment_) - 1;
        return StructField{letter, size, (mask + 1 - (offset & mask)) & mask, is_big_endian_};
      }
    }
    return std::nullopt;
  }

 private:
  std::size_t take_number(std::size_t if_absent) {
    const std::size_t digits = std::min(rest_.find_first_not_of("0123456789"), rest_.size());
    std::size_t number = digits == 0 ? if_absent : 0;
    for (const char digit : rest_.substr(0, digits)) {
      number = 10 * number + static_cast<std::size_t>(digit - '0');
      if (number > INT32_MAX) raise_error(lua_, "integral size overflow");
    }
    rest_.remove_prefix(digits);
    return number;
  }

  std::size_t size_of(char letter) {
    constexpr std::string_view kLetters = "sxbBhHflLTd";
    constexpr std::string_view kSizes = "01112248888";
    if (const std::size_t at = kLetters.find(letter); at != std::string_view::npos)
      return static_cast<std::size_t>(kSizes[at] - '0');
    if (letter == 'c') return take_number(1);
    if (letter != 'i' && letter != 'I')
      raise_argument_error(lua_, 1, fmt::format("invalid format option '{}'", letter));
    const std::size_t size = take_number(4);
    if (size > 32) raise_error(lua_, fmt::format("integral size {} is larger than limit of 32", size));
    return size;
  }

  lua_State* const lua_;
  std::string_view rest_;
  std::size_t alignment_ = 1;
  bool is_big_endian_ = std::endian::native == std::endian::big;
};

std::string pack_number(const StructField& field, double number) {
  std::uint64_t bits = 0;
  if (field.letter == 'd') {
    bits = std::bit_cast<std::uint64_t>(number);
  } else if (field.letter == 'f') {
    bits = std::bit_cast<std::uint32_t>(static_cast<float>(number));
  } else if (number >= -0x1p63 && number < 0x1p64) {
    bits =
        number < 0 ? static_cast<std::uint64_t>(static_cast<std::int64_t>(number)) : static_cast<std::uint64_t>(number);
  }
  std::string bytes(field.size, '\0');
  for (std::size_t byte = 0; byte < field.size; ++byte, bits >>= 8U)
    bytes[field.place_of(byte)] = static_cast<char>(bits);
  return bytes;
}

double unpack_number(const StructField& field, std::string_view bytes) noexcept {
  std::uint64_t bits = 0;
  for (std::size_t byte = field.size; byte-- > 0;)
    bits = bits << 8U | static_cast<unsigned char>(bytes[field.place_of(byte)]);
  if (field.letter == 'd') return std::bit_cast<double>(bits);
  if (field.letter == 'f') return std::bit_cast<float>(static_cast<std::uint32_t>(bits));
  if (field.letter < 'a' || field.size == 0) return static_cast<double>(bits);
  const std::size_t unused = 64 - 8 * std::min<std::size_t>(field.size, 8);
  return static_cast<double>(static_cast<std::int64_t>(bits << unused) >> unused);
}

int struct_pack(lua_State* lua) {
  StructFormat format(lua);
  CountedText out(lua);
  lua_pushnil(lua);  // so that a missing argument has the same error as in Redis
  int argument = 2;
  while (const std::optional<StructField> field = format.next(out.view().size())) {
    out.append(std::string(field->padding + (field->letter == 'x' ? 1 : 0), '\0'));
    if (field->is_string()) {
      const std::string_view text = text_argument(lua, argument++);
      if (text.size() < field->size) raise_argument_error(lua, argument, "string too short");
      out.append(field->size == 0 ? text : text.substr(0, field->size));
      if (field->letter == 's') out.append('\0');
    } else if (field->letter != 'x') {
      out.append(pack_number(*field, luaL_checknumber(lua, argument++)));
    }
  }
  push_text(lua, out.view());
  return 1;
}

/// "c0" takes its length from the value before it, which is then no result.
std::size_t pop_length(lua_State* lua) {
  if (lua_gettop(lua) == 3 || lua_isnumber(lua, -1) == 0) raise_error(lua, "format 'c0' needs a previous size");
  const double length = lua_tonumber(lua, -1);
  lua_pop(lua, 1);
  return length >= 0 && length < 0x1p32 ? static_cast<std::size_t>(length) : UINT32_MAX;
}

int struct_unpack(lua_State* lua) {
  StructFormat format(lua);
  const std::string_view data = text_argument(lua, 2);
  const lua_Integer first = luaL_optinteger(lua, 3, 1);
  if (first == 0) raise_argument_error(lua, 3, "offset must be 1 or greater");
  lua_settop(lua, 3);
  std::size_t at = static_cast<std::size_t>(first) - 1;
  while (std::optional<StructField> field = format.next(at)) {
    luaL_checkstack(lua, 2, "too many results");
    if (field->letter == 'c' && field->size == 0) field->size = pop_length(lua);
    if (at > data.size() || field->padding + field->size > data.size() - at)
      raise_argument_error(lua, 2, "data string too short");
    const std::string_view rest = data.substr(at + field->padding);
    if (field->letter == 's') field->size = rest.find('\0');
    if (field->size == std::string_view::npos) raise_error(lua, "unfinished string in data");
    if (field->is_string()) {
      push_text(lua, rest.substr(0, field->size));
    } else if (field->letter != 'x') {
      lua_pushnumber(lua, unpack_number(*field, rest));
    }
    at += field->padding + field->size + (field->letter == 's' ? 1 : 0);
  }
  push_size(lua, at + 1);
  return lua_gettop(lua) - 3;
}

int struct_size(lua_State* lua) {
  StructFormat format(lua);
  std::size_t size = 0;
  while (const std::optional<StructField> field = format.next(size)) {
    if (field->is_string() && field->size == 0)
      raise_argument_error(lua, 1, fmt::format("option '{}' has no fixed size", field->letter == 's' ? "s" : "c0"));
    size += field->padding + field->size;
  }
  push_size(lua, size);
  return 1;
}

}  // namespace

void push_struct_library(lua_State* lua) {
  lua_newtable(lua);
  set_function(lua, "pack", struct_pack);
  set_function(lua, "size", struct_size);
  set_function(lua, "unpack", struct_unpack);
}

}  // namespace dhtd::lua
