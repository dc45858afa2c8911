// split_at_commas: the items of a list with commas. trim: a text without the blanks at its ends.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace dht::base {

/// Keeps empty items, so the result is never empty.
inline std::vector<std::string> split_at_commas(std::string_view text) {
  std::vector<std::string> items;
  for (std::size_t at = 0; at <= text.size(); at += items.back().size() + 1)
    items.emplace_back(text.substr(at, std::min(text.find(',', at), text.size()) - at));
  return items;
}

inline std::string_view trim(std::string_view text, std::string_view blanks = " \t") noexcept {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  return text.substr(0, text.find_last_not_of(blanks) + 1);
}

}  // namespace dht::base
