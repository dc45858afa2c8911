// string.find, match, gmatch and gsub.

#include <algorithm>
#include <cstring>
#include <iterator>
#include <string>

#include "lua/libraries.h"
#include "lua/pattern_matcher.h"

namespace dhtd::lua {
namespace {

bool take_anchor(std::string_view& pattern) noexcept {
  const bool is_anchored = pattern.starts_with('^');
  pattern.remove_prefix(is_anchored ? 1 : 0);
  return is_anchored;
}

/// The third argument of find and match. A negative one counts from the end.
std::size_t start_offset(lua_State* lua, std::string_view text) {
  const lua_Integer given = luaL_optinteger(lua, 3, 1);
  return static_cast<std::size_t>(
      std::clamp<lua_Integer>(given < 0 ? given + std::ssize(text) : given - 1, 0, std::ssize(text)));
}

int push_no_match(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int push_bounds(lua_State* lua, std::size_t begin, std::size_t end) {
  push_size(lua, begin + 1);
  push_size(lua, end);
  return 2;
}

int search_pattern(lua_State* lua, bool tells_bounds) {
  const std::string_view text = text_argument(lua, 1);
  std::string_view pattern = text_argument(lua, 2);
  std::size_t at = start_offset(lua, text);
  const std::size_t last = take_anchor(pattern) ? at : text.size();
  for (PatternMatcher matcher(lua, text, pattern); at <= last; ++at) {
    const std::optional<std::size_t> end = matcher.match_at(at);
    if (!end) continue;
    const int bounds = tells_bounds ? push_bounds(lua, at, *end) : 0;
    return tells_bounds && matcher.captures() == 0 ? bounds : bounds + matcher.push_captures();
  }
  return push_no_match(lua);
}

int string_match(lua_State* lua) { return search_pattern(lua, false); }

int string_find(lua_State* lua) {
  const std::string_view text = text_argument(lua, 1);
  const std::string_view wanted = text_argument(lua, 2);
  if (lua_toboolean(lua, 4) == 0 && std::strpbrk(wanted.data(), "^$*+?.([%-") != nullptr)
    return search_pattern(lua, true);
  const std::string_view rest = text.substr(start_offset(lua, text));
  // Unlike `find`, memmem takes linear time.
  const auto* found = static_cast<const char*>(::memmem(rest.data(), rest.size(), wanted.data(), wanted.size()));
  if (found == nullptr) return push_no_match(lua);
  const auto begin = static_cast<std::size_t>(found - text.data());
  return push_bounds(lua, begin, begin + wanted.size());
}

/// Its upvalues are the text, the pattern and the offset of the next search.
int next_match(lua_State* lua) {
  const std::string_view text = text_at(lua, lua_upvalueindex(1));
  PatternMatcher matcher(lua, text, text_at(lua, lua_upvalueindex(2)));
  for (auto at = static_cast<std::size_t>(lua_tonumber(lua, lua_upvalueindex(3))); at <= text.size(); ++at) {
    const std::optional<std::size_t> end = matcher.match_at(at);
    if (!end) continue;
    push_size(lua, std::max(*end, at + 1));
    lua_replace(lua, lua_upvalueindex(3));
    return matcher.push_captures();
  }
  return 0;
}

int string_gmatch(lua_State* lua) {
  text_argument(lua, 1);
  text_argument(lua, 2);
  lua_settop(lua, 2);
  push_size(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

void append_template(lua_State* lua, const PatternMatcher& matcher, CountedText& out) {
  const std::string_view form = text_at(lua, 3);
  for (std::size_t i = 0; i < form.size(); ++i) {
    const bool is_escaped = form[i] == '%';
    const char byte = !is_escaped ? form[i] : ++i < form.size() ? form[i] : '\0';
    if (!is_escaped || byte < '0' || byte > '9') {
      out.append(byte);
    } else if (byte == '0') {
      out.append(matcher.whole_match());
    } else {
      matcher.push_capture(static_cast<std::size_t>(byte - '1'));
      out.append(text_at(lua, -1));
      lua_pop(lua, 1);
    }
  }
}

void append_replacement(lua_State* lua, const PatternMatcher& matcher, CountedText& out) {
  if (lua_isstring(lua, 3) != 0) return append_template(lua, matcher, out);
  if (lua_istable(lua, 3)) {
    matcher.push_capture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.push_captures(), 1);
  }
  const bool keeps_match = lua_toboolean(lua, -1) == 0;
  if (!keeps_match && lua_isstring(lua, -1) == 0)
    raise_error(lua, std::string("invalid replacement value (a ") + luaL_typename(lua, -1) + ")");
  out.append(keeps_match ? matcher.whole_match() : text_at(lua, -1));
  lua_pop(lua, 1);
}

int string_gsub(lua_State* lua) {
  const std::string_view text = text_argument(lua, 1);
  std::string_view pattern = text_argument(lua, 2);
  const bool is_anchored = take_anchor(pattern);
  const lua_Integer most = luaL_optinteger(lua, 4, std::ssize(text) + 1);
  if (lua_isstring(lua, 3) == 0 && !lua_istable(lua, 3) && !lua_isfunction(lua, 3))
    raise_argument_error(lua, 3, "string/function/table expected");
  PatternMatcher matcher(lua, text, pattern);
  CountedText out(lua);
  std::size_t copied = 0;
  lua_Integer count = 0;
  for (std::size_t at = 0; count < most && at <= (is_anchored ? 0 : text.size());) {
    const std::optional<std::size_t> end = matcher.match_at(at);
    if (end) {
      ++count;
      out.append(text.substr(copied, at - copied));
      append_replacement(lua, matcher, out);
      copied = *end;
    }
    at = std::max(end.value_or(0), at + 1);
  }
  out.append(text.substr(copied));
  push_text(lua, out.view());
  lua_pushnumber(lua, static_cast<double>(count));
  return 2;
}

}  // namespace

void add_pattern_functions(lua_State* lua) {
  set_function(lua, "find", string_find);
  set_function(lua, "gmatch", string_gmatch);
  set_function(lua, "gsub", string_gsub);
  set_function(lua, "match", string_match);
}

}  // namespace dhtd::lua
