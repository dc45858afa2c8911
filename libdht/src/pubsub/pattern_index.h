// PatternIndex: finds the patterns that may match a channel, without a look at the others.
//
// Each pattern is filed under an anchor: a few literal bytes that every matching channel contains. Of its possible
// anchors a pattern gets the one that the fewest others have. A search looks up the substrings of the channel. A
// pattern without literal bytes has the empty anchor, and is always found.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/glob_pattern.h"

namespace dht::pubsub {

/// A `Key` identifies a pattern.
template <typename Key>
class PatternIndex {
 public:
  /// Returns the anchor, for `remove`.
  std::string add(const base::GlobPattern& pattern, Key key) {
    std::string_view best;
    for (const std::string_view literal : pattern.literals()) {
      const std::size_t size = std::min(literal.size(), kLongestAnchor);
      for (const std::string_view anchor : {literal.substr(0, size), literal.substr(literal.size() - size)}) {
        if (best.empty() || (size > 0 && std::pair(users_of(anchor), best.size()) < std::pair(users_of(best), size)))
          best = anchor;
      }
    }
    anchors_.at(best.size())[std::string(best)].insert(key);
    return std::string(best);
  }

  void remove(const std::string& anchor, Key key) {
    Anchors& anchors = anchors_.at(anchor.size());
    const auto found = anchors.find(anchor);
    found->second.erase(key);
    if (found->second.empty()) anchors.erase(found);
  }

  /// Each pattern is in the result once.
  std::vector<Key> candidates_for(std::string_view channel) const {
    std::vector<const std::set<Key>*> hits;
    for (std::size_t size = 0; size <= std::min(kLongestAnchor, channel.size()); ++size) {
      const Anchors& anchors = anchors_.at(size);
      const std::size_t last = size == 0 ? 0 : channel.size() - size;
      for (std::size_t at = 0; at <= last && !anchors.empty(); ++at) {
        if (const auto found = anchors.find(channel.substr(at, size)); found != anchors.end())
          hits.push_back(&found->second);
      }
    }
    std::ranges::sort(hits);
    hits.erase(std::unique(hits.begin(), hits.end()), hits.end());
    std::vector<Key> keys;
    for (const std::set<Key>* const hit : hits)
      keys.insert(keys.end(), hit->begin(), hit->end());
    return keys;
  }

 private:
  static constexpr std::size_t kLongestAnchor = 16;
  using Anchors = std::map<std::string, std::set<Key>, std::less<>>;

  std::size_t users_of(std::string_view anchor) const {
    const Anchors& anchors = anchors_.at(anchor.size());
    const auto found = anchors.find(anchor);
    return found == anchors.end() ? 0 : found->second.size();
  }

  std::array<Anchors, kLongestAnchor + 1> anchors_;  ///< by their size
};

}  // namespace dht::pubsub
