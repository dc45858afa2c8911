// Finds the prefixes of a key in an ordered map, without a look at most other entries.
//
// Thread rule: that of the map.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace dht::base {

/// Calls `accepts(entry)` for the entries whose keys are prefixes of `key`, the longest first, until it returns true.
bool any_prefix_of(auto& map, std::string_view key, const auto& accepts) {
  for (auto at = map.upper_bound(key); at != map.begin();) {
    const std::string_view candidate = (--at)->first;
    const auto common = static_cast<std::size_t>(std::ranges::mismatch(candidate, key).in1 - candidate.begin());
    key = key.substr(0, common);
    if (common < candidate.size()) {
      at = map.upper_bound(key);
    } else if (accepts(*at)) {
      return true;
    }
  }
  return false;
}

void for_each_prefix_of(auto& map, std::string_view key, const auto& visit) {
  any_prefix_of(map, key, [&visit](auto& entry) {
    visit(entry);
    return false;
  });
}

}  // namespace dht::base
