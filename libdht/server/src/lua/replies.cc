#include "lua/replies.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <string>

#include "base/split.h"
#include "lua/budget.h"

namespace dhtd::lua {
namespace {

constexpr unsigned kDeepestReply = 1000;

template <typename Number>
Number number_in(std::string_view text) noexcept {
  Number number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

/// Replaces the value on top of the stack by a table that has it in the field `tag`.
void wrap_in_table(lua_State* lua, const char* tag) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, tag);
}

/// `type` is that of an array, a map or a set.
void push_elements(lua_State* lua, char type, int count, std::string_view& bytes) {
  luaL_checkstack(lua, 4, "reply too deep");
  lua_createtable(lua, type == '*' ? count : 0, type == '*' ? 0 : count);
  for (int number = 1; number <= count; ++number) {
    Budget::of(lua).spend(8);
    push_reply(lua, bytes);
    if (type == '~') lua_pushboolean(lua, 1);
    if (type == '%') push_reply(lua, bytes);
    type == '*' ? lua_rawseti(lua, -2, number) : lua_rawset(lua, -3);
  }
  if (type != '*') wrap_in_table(lua, type == '%' ? "map" : "set");
}

std::string_view before_zero_byte(std::string_view text) noexcept { return text.substr(0, text.find('\0')); }

class ValueWriter {
 public:
  ValueWriter(lua_State* lua, redis::ReplyWriter& out, const ReplyRules& rules)
      : lua_(lua), budget_(Budget::of(lua)), out_(out), rules_(rules) {}

  void write(unsigned depth) {
    const int top = lua_gettop(lua_);
    const int type = lua_type(lua_, top);
    if (type == LUA_TSTRING) {
      out_.bulk(text_at(lua_, top));
    } else if (type == LUA_TNUMBER) {
      const double number = lua_tonumber(lua_, top);
      out_.integer(number >= -0x1p63 && number < 0x1p63 ? static_cast<std::int64_t>(number) : INT64_MIN);
    } else if (type == LUA_TBOOLEAN) {
      write_boolean(lua_toboolean(lua_, top) != 0);
    } else if (type == LUA_TTABLE) {
      if (depth == kDeepestReply) budget_.stop(ScriptEnd::too_deep);
      luaL_checkstack(lua_, 6, "reply too deep");
      write_table(top, depth + 1);
    } else {
      out_.null();
    }
    lua_settop(lua_, top - 1);
    budget_.spend(16);
    if (out_.size() > rules_.max_bytes) budget_.stop(ScriptEnd::reply_too_large);
  }

 private:
  void write_boolean(bool value) {
    if (rules_.has_booleans && out_.is_resp3()) {
      out_.raw(value ? "#t\r\n" : "#f\r\n");
    } else {
      value || rules_.has_booleans ? out_.integer(value ? 1 : 0) : out_.null();
    }
  }

  /// Leaves the field on the stack if it has this type.
  bool has_field(int table, std::string_view name, int type) {
    if (push_field(lua_, table, name) == type) return true;
    lua_pop(lua_, 1);
    return false;
  }

  void write_table(int table, unsigned depth) {
    if (has_field(table, "err", LUA_TSTRING)) {
      out_.error(as_error_text("-" + std::string(text_at(lua_, -1))).substr(1));
    } else if (has_field(table, "ok", LUA_TSTRING)) {
      out_.status(before_zero_byte(text_at(lua_, -1)));
    } else if (has_field(table, "double", LUA_TNUMBER)) {
      out_.floating(lua_tonumber(lua_, -1));
    } else if (has_field(table, "big_number", LUA_TSTRING)) {
      std::string digits(text_at(lua_, -1));
      std::ranges::replace_if(
          digits, [](char c) { return c == '\r' || c == '\n'; }, ' ');
      out_.is_resp3() ? out_.raw("(").raw(digits).raw("\r\n") : out_.bulk(digits);
    } else if (has_field(table, "verbatim_string", LUA_TTABLE) && has_field(table + 1, "format", LUA_TSTRING) &&
               has_field(table + 1, "string", LUA_TSTRING)) {
      std::string format(before_zero_byte(text_at(lua_, -2)).substr(0, 3));
      format.resize(3, ' ');
      out_.verbatim(text_at(lua_, -1), format);
    } else if (has_field(table, "map", LUA_TTABLE)) {
      write_keys(true, depth);
    } else if (has_field(table, "set", LUA_TTABLE)) {
      write_keys(false, depth);
    } else {
      write_array(table, depth);
    }
  }

  /// Of the table on top of the stack.
  void write_keys(bool with_values, unsigned depth) {
    const int table = lua_gettop(lua_);
    budget_.check_time();  // the table may have room for far more elements than it has
    std::size_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; lua_pop(lua_, 1))
      ++count;
    with_values ? out_.map(count) : out_.set(count);
    for (lua_pushnil(lua_); lua_next(lua_, table) != 0; --count) {
      lua_pushvalue(lua_, -2);
      write(depth);
      with_values ? write(depth) : lua_pop(lua_, 1);
    }
    // The collector may take the elements of a weak table meanwhile.
    for (count *= with_values ? 2 : 1; count > 0; --count)
      out_.null();
  }

  /// The first nil ends an array.
  void write_array(int table, unsigned depth) {
    int count = 0;
    for (lua_rawgeti(lua_, table, 1); !lua_isnil(lua_, -1); lua_rawgeti(lua_, table, ++count + 1))
      lua_pop(lua_, 1);
    budget_.spend(static_cast<std::size_t>(count));
    out_.array(static_cast<std::size_t>(count));
    for (int number = 1; number <= count; ++number) {
      lua_rawgeti(lua_, table, number);
      write(depth);
    }
  }

  lua_State* const lua_;
  Budget& budget_;
  redis::ReplyWriter& out_;
  const ReplyRules rules_;
};

}  // namespace

void push_tagged_text(lua_State* lua, const char* tag, std::string_view text) {
  push_text(lua, text);
  wrap_in_table(lua, tag);
}

void push_reply(lua_State* lua, std::string_view& bytes) {
  const char type = bytes.front();
  const std::string_view line = bytes.substr(1, bytes.find('\r') - 1);
  bytes.remove_prefix(line.size() + 3);
  if (type == ':') return lua_pushnumber(lua, static_cast<double>(number_in<std::int64_t>(line)));
  if (type == '+' || type == '-') return push_tagged_text(lua, type == '+' ? "ok" : "err", line);
  if (type == '_') return lua_pushnil(lua);
  if (type == ',') {
    lua_pushnumber(lua, number_in<double>(line));
    return wrap_in_table(lua, "double");
  }
  const int count = number_in<int>(line);
  if (count < 0) return lua_pushboolean(lua, 0);
  if (type != '$') return push_elements(lua, type, count, bytes);
  push_text(lua, bytes.substr(0, static_cast<std::size_t>(count)));
  bytes.remove_prefix(static_cast<std::size_t>(count) + 2);
}

void write_reply(lua_State* lua, redis::ReplyWriter& out, const ReplyRules& rules) {
  ValueWriter(lua, out, rules).write(0);
}

std::string_view as_error_text(std::string_view text) noexcept {
  return dht::base::trim(before_zero_byte(text), "\r\n");
}

}  // namespace dhtd::lua
