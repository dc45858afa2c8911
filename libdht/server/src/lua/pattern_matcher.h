// PatternMatcher: matches a pattern at one position of a text, within the script's budget.
// Source: the Lua 5.1 Reference Manual, 5.4.1.
//
// Thread rule: as for the lua_State.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

#include "lua/budget.h"

namespace dhtd::lua {

class PatternMatcher {
 public:
  /// The views must outlive this object. An anchor must be removed from the pattern.
  PatternMatcher(lua_State* lua, std::string_view text, std::string_view pattern);

  /// Returns where the match ends. Raises an error if it comes to a malformed part of the pattern.
  std::optional<std::size_t> match_at(std::size_t begin);

  // For the last match. In a pattern without captures, the whole match is the first capture.
  std::string_view whole_match() const noexcept { return whole_; }
  std::size_t captures() const noexcept { return count_; }
  void push_capture(std::size_t number) const;
  /// Returns their number.
  int push_captures() const;

 private:
  using End = std::optional<std::size_t>;
  struct Capture {
    enum class State : std::uint8_t { open, closed, position };
    State state;
    std::size_t begin;
    std::size_t size;
  };

  /// `rest` is the part of the pattern that is not matched yet.
  End match(std::size_t at, std::string_view rest, unsigned depth);
  End match_repeated(std::size_t at, std::string_view set, std::string_view rest, unsigned depth);
  End open_capture(std::size_t at, std::string_view rest, unsigned depth);
  End close_capture(std::size_t at, std::string_view rest, unsigned depth);
  /// These three take their item from `rest`.
  End match_balanced(std::size_t at, std::string_view& rest);
  End match_frontier(std::size_t at, std::string_view& rest);
  End match_capture_again(std::size_t at, std::string_view& rest);
  std::string_view take_set(std::string_view& rest);
  bool is_in_set_at(std::size_t at, std::string_view set);

  lua_State* const lua_;
  Budget& budget_;
  const std::string_view text_;
  const std::string_view pattern_;
  std::string_view whole_;
  std::array<Capture, LUA_MAXCAPTURES> captures_;
  std::size_t count_ = 0;
};

}  // namespace dhtd::lua
