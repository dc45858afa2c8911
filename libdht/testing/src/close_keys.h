// close_keys: finds keys whose places in the scan order are close. A storage may index only the first bits of a
// position, and must still sort such keys. By chance they occur only in large partitions.
//
// Thread rule: pure function.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <dht/storage.h>

namespace dht::testing {

/// Returns the keys of the closest `pairs` of neighbours among `candidates`.
inline std::vector<std::string> close_keys(std::uint64_t scan_seed, const std::vector<std::string>& candidates,
                                           std::size_t pairs) {
  std::vector<std::pair<ScanCursor, std::size_t>> places;
  places.reserve(candidates.size());
  for (const std::string& key : candidates)
    places.emplace_back(scan_position(scan_seed, key), places.size());
  std::ranges::sort(places);

  std::vector<std::pair<ScanCursor, std::size_t>> gaps;
  for (std::size_t i = 1; i < places.size(); ++i)
    gaps.emplace_back(places[i].first - places[i - 1].first, i);
  std::ranges::sort(gaps);
  gaps.resize(std::min(gaps.size(), pairs));

  std::set<std::string> keys;
  for (const auto& [gap, i] : gaps) {
    keys.insert(candidates[places[i - 1].second]);
    keys.insert(candidates[places[i].second]);
  }
  return {keys.begin(), keys.end()};
}

}  // namespace dht::testing
