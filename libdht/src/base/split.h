// split_at_commas: the items of a list with commas.
//
// Thread rule: a pure function.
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

}  // namespace dht::base
