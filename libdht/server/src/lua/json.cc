// cjson.encode and cjson.decode, with the default settings and the error texts that they have in Redis.

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <optional>

#include <fmt/format.h>
#include <strings.h>

#include "lua/budget.h"
#include "lua/libraries.h"

namespace dhtd::lua {
namespace {

constexpr unsigned kDeepestJson = 1000;
/// Each byte of the first text has the escape at the same place of the second one.
constexpr std::string_view kEscapedBytes = "\"\\/\b\f\n\r\t";
constexpr std::string_view kEscapeLetters = "\"\\/bfnrt";

class JsonEncoder {
 public:
  explicit JsonEncoder(lua_State* lua) : lua_(lua), out_(lua) {}

  std::string_view text() const noexcept { return out_.view(); }

  /// Writes the value on top of the stack, and pops it.
  void write(unsigned depth) {
    const int type = lua_type(lua_, -1);
    if (type == LUA_TSTRING) {
      write_string(text_at(lua_, -1));
    } else if (type == LUA_TNUMBER) {
      write_number(lua_tonumber(lua_, -1));
    } else if (type == LUA_TBOOLEAN) {
      out_.append(lua_toboolean(lua_, -1) != 0 ? "true" : "false");
    } else if (type == LUA_TNIL || type == LUA_TLIGHTUSERDATA) {
      out_.append("null");
    } else if (type == LUA_TTABLE) {
      write_table(depth + 1);
    } else {
      refuse(type, "type not supported");
    }
    lua_pop(lua_, 1);
  }

 private:
  [[noreturn]] void refuse(int type, std::string_view reason) const {
    raise_error(lua_, fmt::format("Cannot serialise {}: {}", lua_typename(lua_, type), reason));
  }

  void write_string(std::string_view text) {
    out_.append('"');
    for (const char c : text) {
      const auto byte = static_cast<unsigned char>(c);
      if (const std::size_t number = kEscapedBytes.find(c); number != std::string_view::npos) {
        out_.append('\\');
        out_.append(kEscapeLetters[number]);
      } else if (byte < 0x20 || byte == 0x7f) {
        out_.append(fmt::format("\\u{:04x}", byte));
      } else {
        out_.append(c);
      }
    }
    out_.append('"');
  }

  void write_number(double number) {
    if (!std::isfinite(number)) refuse(LUA_TNUMBER, "must not be NaN or Inf");
    std::array<char, 32> text{};
    out_.append({text.data(), std::to_chars(text.begin(), text.end(), number, std::chars_format::general, 14).ptr});
  }

  /// Zero unless all keys of the table are positive integers.
  int array_length() const {
    double highest = 0;
    double items = 0;
    // The table may have room for far more elements than it has.
    Budget::of(lua_).spend(Budget::of(lua_).used_bytes() / 1024);
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0; lua_pop(lua_, 1), ++items) {
      const double key = lua_type(lua_, -2) == LUA_TNUMBER ? lua_tonumber(lua_, -2) : 0;
      if (key < 1 || key != std::floor(key)) {
        lua_pop(lua_, 2);
        return 0;
      }
      highest = std::max(highest, key);
    }
    if (highest > 10 && highest > 2 * items) refuse(LUA_TTABLE, "excessively sparse array");
    return static_cast<int>(highest);
  }

  void write_table(unsigned depth) {
    if (depth > kDeepestJson) raise_error(lua_, fmt::format("Cannot serialise, excessive nesting ({})", depth));
    luaL_checkstack(lua_, 6, "too many nested tables");
    const int length = array_length();
    out_.append(length > 0 ? '[' : '{');
    for (int i = 1; i <= length; ++i) {
      if (i > 1) out_.append(',');
      lua_rawgeti(lua_, -1, i);
      write(depth);
    }
    if (length == 0) write_members(depth);
    out_.append(length > 0 ? ']' : '}');
  }

  void write_members(unsigned depth) {
    lua_pushnil(lua_);
    for (bool is_first = true; lua_next(lua_, -2) != 0; is_first = false) {
      if (!is_first) out_.append(',');
      const int type = lua_type(lua_, -2);
      if (type == LUA_TSTRING) {
        write_string(text_at(lua_, -2));
      } else if (type == LUA_TNUMBER) {
        out_.append('"');
        write_number(lua_tonumber(lua_, -2));
        out_.append('"');
      } else {
        refuse(type, "table key must be a number or string");
      }
      out_.append(':');
      write(depth);
    }
  }

  lua_State* const lua_;
  CountedText out_;
};

class JsonDecoder {
 public:
  /// A zero byte must follow `text`. It ends each search.
  JsonDecoder(lua_State* lua, std::string_view text) : lua_(lua), begin_(text.data()), at_(begin_) {}

  /// Pushes the value.
  void read_document() {
    read_value(next_token("value"), 0);
    if (const char token = next_token("the end"); token != '\0') refuse_token(token, "the end");
  }

 private:
  // A token is its own byte, or one of these. The value of such a token is on the stack.
  static constexpr char kString = 's';
  static constexpr char kNumber = 'n';
  static constexpr char kBoolean = 'b';
  static constexpr char kNull = '0';

  [[noreturn]] void refuse(std::string_view expected, std::string_view found, const char* place) const {
    raise_error(lua_, fmt::format("Expected {} but found {} at character {}", expected, found, place - begin_ + 1));
  }

  [[noreturn]] void refuse_token(char token, std::string_view expected) const {
    constexpr std::string_view kTokens = "{}[]:,snb0";
    constexpr std::array<std::string_view, kTokens.size() + 1> kNames{
        "T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_COLON", "T_COMMA",
        "T_STRING",    "T_NUMBER",  "T_BOOLEAN",   "T_NULL",    "T_END"};
    refuse(expected, kNames[std::min(kTokens.find(token), kTokens.size())], token_begin_);
  }

  bool take(std::string_view word) noexcept {
    const bool is_there = std::strncmp(at_, word.data(), word.size()) == 0;
    at_ += is_there ? word.size() : 0;
    return is_there;
  }

  char next_token(std::string_view expected) {
    Budget::of(lua_).spend(8);
    token_begin_ = at_ += std::strspn(at_, " \t\r\n");
    const char first = *at_;
    if (first == '\0') return first;
    if (std::string_view("{}[]:,").contains(first)) return *at_++;
    if (first == '"') return read_string(expected);
    if (take("true") || take("false")) {
      lua_pushboolean(lua_, first == 't' ? 1 : 0);
      return kBoolean;
    }
    if (take("null")) {
      lua_pushlightuserdata(lua_, nullptr);
      return kNull;
    }
    const bool is_number = first == '-' || first == '+' || (first >= '0' && first <= '9') ||
                           ::strncasecmp(at_, "inf", 3) == 0 || ::strncasecmp(at_, "nan", 3) == 0;
    if (!is_number) refuse(expected, "invalid token", at_);
    char* end = nullptr;
    lua_pushnumber(lua_, std::strtod(at_, &end));
    if (end == at_) refuse(expected, "invalid number", at_);
    at_ = end;
    return kNumber;
  }

  char read_string(std::string_view expected) {
    CountedText text(lua_);
    for (++at_;;) {
      const std::size_t plain = std::strcspn(at_, "\"\\");
      text.append({at_, plain});
      at_ += plain;
      if (take("\"")) break;
      if (*at_ == '\0') refuse(expected, "unexpected end of string", at_);
      if (const std::size_t number = kEscapeLetters.find(at_[1]); number != std::string_view::npos) {
        text.append(kEscapedBytes[number]);
        at_ += 2;
      } else if (const char* const escape = at_; !read_code_point(text)) {
        refuse(expected, escape[1] == 'u' ? "invalid unicode escape code" : "invalid escape code", escape);
      }
    }
    push_text(lua_, text.view());
    return kString;
  }

  std::optional<unsigned> take_code_unit() noexcept {
    unsigned unit = 0;
    if (!take("\\u") || std::from_chars(at_, at_ + ::strnlen(at_, 4), unit, 16).ptr - at_ != 4) return std::nullopt;
    at_ += 4;
    return unit;
  }

  /// Appends UTF-8.
  bool read_code_point(CountedText& text) {
    const std::optional<unsigned> first = take_code_unit();
    if (!first || (*first & 0xFC00U) == 0xDC00) return false;
    unsigned point = *first;
    if ((point & 0xFC00U) == 0xD800) {
      const unsigned second = take_code_unit().value_or(0);
      if ((second & 0xFC00U) != 0xDC00) return false;
      point = 0x10000 + ((point & 0x3FFU) << 10U | (second & 0x3FFU));
    }
    constexpr std::array<unsigned, 4> kFirstBits{0, 0xC0, 0xE0, 0xF0};
    unsigned further = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
    text.append(static_cast<char>(kFirstBits[further] | point >> (6 * further)));
    while (further-- > 0)
      text.append(static_cast<char>(0x80U | (point >> (6 * further) & 0x3FU)));
    return true;
  }

  void read_value(char token, unsigned depth) {
    if (token == kString || token == kNumber || token == kBoolean || token == kNull) return;
    if (token != '{' && token != '[') refuse_token(token, "value");
    if (++depth > kDeepestJson)
      raise_error(lua_, fmt::format("Found too many nested data structures ({}) at character {}", depth, at_ - begin_));
    luaL_checkstack(lua_, 6, "too many nested tables");
    lua_newtable(lua_);
    const bool is_array = token == '[';
    const char closing = is_array ? ']' : '}';
    const std::string_view item = is_array ? "value" : "object key string";
    const std::string_view separator = is_array ? "comma or array end" : "comma or object end";
    if (token = next_token(item); token == closing) return;
    for (int number = 1;; ++number, token = next_token(item)) {
      if (!is_array) {
        if (token != kString) refuse_token(token, item);
        if (token = next_token("colon"); token != ':') refuse_token(token, "colon");
        token = next_token("value");
      }
      read_value(token, depth);
      is_array ? lua_rawseti(lua_, -2, number) : lua_rawset(lua_, -3);
      if (token = next_token(separator); token == closing) return;
      if (token != ',') refuse_token(token, separator);
    }
  }

  lua_State* const lua_;
  const char* const begin_;
  const char* at_;
  const char* token_begin_ = at_;
};

void check_one_argument(lua_State* lua) {
  if (lua_gettop(lua) != 1) raise_argument_error(lua, 1, "expected 1 argument");
}

int json_encode(lua_State* lua) {
  check_one_argument(lua);
  JsonEncoder encoder(lua);
  encoder.write(0);
  push_text(lua, encoder.text());
  return 1;
}

int json_decode(lua_State* lua) {
  check_one_argument(lua);
  const std::string_view text = text_argument(lua, 1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0'))
    raise_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  JsonDecoder(lua, text).read_document();
  return 1;
}

}  // namespace

void push_json_library(lua_State* lua) {
  lua_newtable(lua);
  set_function(lua, "decode", json_decode);
  set_function(lua, "encode", json_encode);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
}

}  // namespace dhtd::lua
