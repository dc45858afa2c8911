#include "lua/pattern_matcher.h"

#include <algorithm>
#include <cctype>

namespace dhtd::lua {
namespace {

/// The limit of later versions of Lua.
constexpr unsigned kDeepestMatch = 200;

/// `name` is the byte after a percent sign.
bool is_in_class(unsigned char byte, unsigned char name) noexcept {
  constexpr std::string_view kNames = "acdlpsuwxz";
  constexpr std::array<int (*)(int), kNames.size()> kTests{
      isalpha, iscntrl, isdigit, islower,  ispunct,
      isspace, isupper, isalnum, isxdigit, [](int c) { return c == 0 ? 1 : 0; }};
  const std::size_t number = kNames.find(static_cast<char>(std::tolower(name)));
  if (number == std::string_view::npos) return byte == name;
  return (kTests[number](byte) != 0) == (std::islower(name) != 0);
}

/// `set` is a byte, a dot, a class, or a union of them in brackets.
bool is_in_set(unsigned char byte, std::string_view set) noexcept {
  const auto at = [&set](std::size_t index) { return static_cast<unsigned char>(set[index]); };
  if (set.size() == 1) return set[0] == '.' || at(0) == byte;
  if (set[0] == '%') return is_in_class(byte, at(1));
  const bool is_complement = set[1] == '^';
  const std::size_t end = set.size() - 1;
  bool is_found = false;
  for (std::size_t i = is_complement ? 2 : 1; i < end && !is_found; ++i) {
    if (set[i] == '%') {
      is_found = is_in_class(byte, at(++i));
    } else if (set[i + 1] == '-' && i + 2 < end) {
      is_found = at(i) <= byte && byte <= at(i + 2);
      i += 2;
    } else {
      is_found = at(i) == byte;
    }
  }
  return is_found != is_complement;
}

}  // namespace

PatternMatcher::PatternMatcher(lua_State* lua, std::string_view text, std::string_view pattern)
    : lua_(lua), budget_(Budget::of(lua)), text_(text), pattern_(pattern.substr(0, pattern.find('\0'))) {}

std::optional<std::size_t> PatternMatcher::match_at(std::size_t begin) {
  count_ = 0;
  const End end = match(begin, pattern_, 0);
  if (end) whole_ = text_.substr(begin, *end - begin);
  return end;
}

PatternMatcher::End PatternMatcher::match(std::size_t at, std::string_view rest, unsigned depth) {
  if (depth > kDeepestMatch) budget_.stop(ScriptEnd::too_deep);
  for (;;) {
    budget_.spend(1);
    if (rest.empty()) return at;
    if (rest == "$") return at == text_.size() ? End(at) : std::nullopt;
    if (rest[0] == '(') return open_capture(at, rest.substr(1), depth + 1);
    if (rest[0] == ')') return close_capture(at, rest.substr(1), depth + 1);
    End next;
    const char escaped = rest[0] == '%' && rest.size() > 1 ? rest[1] : '\0';
    if (escaped == 'b') {
      next = match_balanced(at, rest);
    } else if (escaped == 'f') {
      next = match_frontier(at, rest);
    } else if (escaped >= '0' && escaped <= '9') {
      next = match_capture_again(at, rest);
    } else {
      const std::string_view set = take_set(rest);
      if (!rest.empty() && std::string_view("*+-?").contains(rest[0])) return match_repeated(at, set, rest, depth + 1);
      if (is_in_set_at(at, set)) next = at + 1;
    }
    if (!next) return std::nullopt;
    at = *next;
  }
}

/// `rest` begins with the sign of the repetition.
PatternMatcher::End PatternMatcher::match_repeated(std::size_t at, std::string_view set, std::string_view rest,
                                                   unsigned depth) {
  const char sign = rest[0];
  rest.remove_prefix(1);
  if (sign == '-') {
    for (;; ++at) {
      if (const End end = match(at, rest, depth); end || !is_in_set_at(at, set)) return end;
    }
  }
  std::size_t count = 0;
  while ((sign != '?' || count == 0) && is_in_set_at(at + count, set))
    ++count;
  for (const std::size_t least = sign == '+' ? 1 : 0; count + 1 > least; --count) {
    if (const End end = match(at + count, rest, depth)) return end;
  }
  return std::nullopt;
}

PatternMatcher::End PatternMatcher::open_capture(std::size_t at, std::string_view rest, unsigned depth) {
  if (count_ == captures_.size()) raise_error(lua_, "too many captures");
  const bool is_position = rest.starts_with(')');
  captures_[count_++] = {is_position ? Capture::State::position : Capture::State::open, at, 0};
  const End end = match(at, rest.substr(is_position ? 1 : 0), depth);
  if (!end) --count_;
  return end;
}

PatternMatcher::End PatternMatcher::close_capture(std::size_t at, std::string_view rest, unsigned depth) {
  std::size_t number = count_;
  while (number > 0 && captures_[number - 1].state != Capture::State::open)
    --number;
  if (number == 0) raise_error(lua_, "invalid pattern capture");
  Capture& capture = captures_[number - 1];
  capture = {Capture::State::closed, capture.begin, at - capture.begin};
  const End end = match(at, rest, depth);
  if (!end) capture.state = Capture::State::open;
  return end;
}

PatternMatcher::End PatternMatcher::match_balanced(std::size_t at, std::string_view& rest) {
  if (rest.size() < 4) raise_error(lua_, "unbalanced pattern");
  const char opening = rest[2];
  const char closing = rest[3];
  rest.remove_prefix(4);
  if (at == text_.size() || text_[at] != opening) return std::nullopt;
  for (std::size_t unclosed = 1; ++at < text_.size();) {
    budget_.spend(1);
    if (text_[at] == closing && --unclosed == 0) return at + 1;
    if (text_[at] == opening) ++unclosed;
  }
  return std::nullopt;
}

PatternMatcher::End PatternMatcher::match_frontier(std::size_t at, std::string_view& rest) {
  rest.remove_prefix(2);
  if (!rest.starts_with('[')) raise_error(lua_, "missing '[' after '%f' in pattern");
  const std::string_view set = take_set(rest);
  // A zero byte stands before and after the text.
  const auto has = [&](std::size_t index) {
    return is_in_set(index < text_.size() ? static_cast<unsigned char>(text_[index]) : 0, set);
  };
  return !has(at - 1) && has(at) ? End(at) : std::nullopt;
}

PatternMatcher::End PatternMatcher::match_capture_again(std::size_t at, std::string_view& rest) {
  const auto number = static_cast<std::size_t>(rest[1] - '1');
  rest.remove_prefix(2);
  if (number >= count_ || captures_[number].state == Capture::State::open) raise_error(lua_, "invalid capture index");
  const auto [state, begin, size] = captures_[number];
  budget_.spend(size / 8);
  const bool repeats = state == Capture::State::closed && text_.substr(at).starts_with(text_.substr(begin, size));
  return repeats ? End(at + size) : std::nullopt;
}

std::string_view PatternMatcher::take_set(std::string_view& rest) {
  std::size_t size = rest[0] == '%' ? 2 : 1;
  if (size > rest.size()) raise_error(lua_, "malformed pattern (ends with '%')");
  if (rest[0] == '[') {
    // A closing bracket at the beginning is a member.
    const std::size_t first = rest.starts_with("[^") ? 2 : 1;
    for (size = first; size < rest.size() && (size == first || rest[size] != ']');)
      size += rest[size] == '%' ? 2U : 1U;
    if (++size > rest.size()) raise_error(lua_, "malformed pattern (missing ']')");
    budget_.spend(size);
  }
  const std::string_view set = rest.substr(0, size);
  rest.remove_prefix(size);
  return set;
}

bool PatternMatcher::is_in_set_at(std::size_t at, std::string_view set) {
  budget_.spend(set.size());
  return at < text_.size() && is_in_set(static_cast<unsigned char>(text_[at]), set);
}

void PatternMatcher::push_capture(std::size_t number) const {
  if (number == 0 && count_ == 0) return push_text(lua_, whole_);
  if (number >= count_) raise_error(lua_, "invalid capture index");
  const auto [state, begin, size] = captures_[number];
  if (state == Capture::State::open) raise_error(lua_, "unfinished capture");
  state == Capture::State::position ? push_size(lua_, begin + 1) : push_text(lua_, text_.substr(begin, size));
}

int PatternMatcher::push_captures() const {
  const std::size_t count = std::max<std::size_t>(count_, 1);
  luaL_checkstack(lua_, static_cast<int>(count), "too many captures");
  for (std::size_t number = 0; number < count; ++number)
    push_capture(number);
  return static_cast<int>(count);
}

}  // namespace dhtd::lua
