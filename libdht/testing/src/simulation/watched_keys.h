// The keys that WatchClient writes, and the rules that hold for them at each moment.
//
// Thread rule: plain values.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include <dht/changes.h>

namespace dht::testing::simulation {

inline constexpr std::string_view kWatchedPrefix = "watched/";
/// These entries only grow by one, so a missing or repeated change shows.
inline constexpr std::string_view kWatchedCounters = "watched/counter";
/// One transaction adds to both. The second key may be longer: see `KeyPartitions::key_beside`.
inline constexpr std::string_view kWatchedLeft = "watched/counter{pair}left";
inline constexpr std::string_view kWatchedRight = "watched/counter{pair}right";
/// A transaction creates and erases each key that has this in its name, so a watch sees only the erase.
inline constexpr std::string_view kBriefKeyMark = "/brief-";
/// Transactions of one group put and erase the keys that have this in their name.
inline constexpr std::string_view kFlagMark = "/flag";

/// Enough for a dht::Client to give up a connection that a fault has left half open.
inline constexpr std::chrono::seconds kWatchPatience{60};

/// What a watcher knows of the entries.
class WatchedView {
 public:
  const std::map<std::string, Entry>& entries() const noexcept { return entries_; }
  /// Zero for an absent key.
  std::int64_t count_of(std::string_view key) const {
    const auto found = entries_.find(std::string(key));
    return found == entries_.end() ? 0 : std::stoll(found->second.value);
  }
  bool has_whole_pair() const {
    for (const auto& [key, entry] : entries_) {
      if (key.find(kWatchedRight) != std::string::npos) return count_of(kWatchedLeft) == count_of(key);
    }
    return count_of(kWatchedLeft) == 0;
  }

  void apply(const WatchEvent& event) {
    if (event.kind == WatchEvent::Kind::put) entries_[event.key] = event.entry;
    if (event.kind == WatchEvent::Kind::erase) entries_.erase(event.key);
    if (event.kind == WatchEvent::Kind::reset) entries_.clear();
  }

 private:
  std::map<std::string, Entry> entries_;
};

}  // namespace dht::testing::simulation
