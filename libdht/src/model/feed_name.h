// The name of a feed (replica/journal.h): its kind and its prefix in one string. A feed of values has only its prefix,
// as in release 0.8.0. The other kinds need kSharedKeysProtocol, and begin with a mark that no key of a client has.
//
// Thread rule: pure functions. Views borrow the name.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include <dht/changes.h>

#include "base/prefix_search.h"
#include "model/tree/head.h"

namespace dht::base {

/// What a feed gets of a large collection.
enum class FeedKind : char {
  values,           ///< its flat form, up to the limit of a value. So each edit of it costs as much as its size
  summaries = 's',  ///< its head
  pages = 'x',      ///< its head and its pages
};

struct FeedName {
  FeedKind kind = FeedKind::values;
  std::string_view prefix{};

  static FeedName of(std::string_view name) noexcept {
    if (name.size() <= kReservedKeyPrefix.size() || !is_reserved_key(name)) return {FeedKind::values, name};
    return {static_cast<FeedKind>(name[kReservedKeyPrefix.size()]), name.substr(kReservedKeyPrefix.size() + 1)};
  }
  std::string text() const {
    if (kind == FeedKind::values) return std::string(prefix);
    return (std::string(kReservedKeyPrefix) + static_cast<char>(kind)).append(prefix);
  }
  bool covers(std::string_view key) const noexcept {
    if (!is_reserved_key(key)) return key.starts_with(prefix);
    const std::optional<PageName> page = kind == FeedKind::pages ? page_of_key(key) : std::nullopt;
    return page && page->owner.starts_with(prefix);
  }
};

/// Calls `accepts(entry)` for the entries of an ordered map whose names cover `key`, until it returns true.
bool any_feed_of(auto& by_name, std::string_view key, const auto& accepts) {
  const bool is_hidden = is_reserved_key(key);
  if (!is_hidden && any_prefix_of(by_name, key, accepts)) return true;
  if (by_name.empty() || by_name.rbegin()->first < kReservedKeyPrefix) return false;
  if (is_hidden) {
    const std::optional<PageName> page = page_of_key(key);
    if (!page) return false;
    key = page->owner;
  }
  key = key.substr(0, kMaxWatchedPrefixBytes);
  std::array<char, kReservedKeyPrefix.size() + 1 + kMaxWatchedPrefixBytes> name;
  char* const kind = std::ranges::copy(kReservedKeyPrefix, name.data()).out;
  const std::string_view marked(name.data(), std::ranges::copy(key, kind + 1).out);
  const auto accepts_marked = [&](auto& entry) {
    return entry.first.size() > kReservedKeyPrefix.size() && accepts(entry);
  };
  *kind = static_cast<char>(FeedKind::summaries);
  if (!is_hidden && any_prefix_of(by_name, marked, accepts_marked)) return true;
  *kind = static_cast<char>(FeedKind::pages);
  return any_prefix_of(by_name, marked, accepts_marked);
}

void for_each_feed_of(auto& by_name, std::string_view key, const auto& visit) {
  any_feed_of(by_name, key, [&visit](auto& entry) {
    visit(entry);
    return false;
  });
}

}  // namespace dht::base
