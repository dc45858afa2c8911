#include "redis/notifications/keyspace_channels.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/glob_pattern.h"
#include "model/key_events.h"

namespace dhtd::redis {
namespace {

constexpr std::string_view kCommonStem = "__key";
constexpr std::string_view kKeyspaceStem = "__keyspace@";
constexpr std::string_view kKeyeventStem = "__keyevent@";

constexpr std::string_view kSetEvent = "set";
constexpr std::string_view kDelEvent = "del";
constexpr std::string_view kExpiredEvent = "expired";
constexpr std::string_view kEvictedEvent = "evicted";

std::string channel_name(std::string_view stem, unsigned database, std::string_view subject) {
  return std::string(stem).append(std::to_string(database)).append("__:").append(subject);
}

/// For a change that lists no events.
std::string_view event_name_of(const dht::WatchEvent& change) noexcept {
  if (change.kind == dht::WatchEvent::Kind::put) return kSetEvent;
  if (change.cause == dht::ChangeCause::expiry) return kExpiredEvent;
  return change.cause == dht::ChangeCause::eviction ? kEvictedEvent : kDelEvent;
}

/// The channels that a topic gets.
class ChannelSet {
 public:
  explicit ChannelSet(const dht::pubsub::Topic& topic) : name_(topic.name) {
    if (topic.kind == dht::pubsub::TopicKind::pattern) pattern_.emplace(name_);
  }

  bool contains(std::string_view channel) const noexcept {
    return pattern_ ? pattern_->matches(channel) : channel == name_;
  }
  /// See GlobPattern.
  std::optional<std::string> prefix_after(std::string_view beginning) const {
    if (pattern_) return pattern_->prefix_after(beginning);
    if (!name_.starts_with(beginning)) return std::nullopt;
    return std::string(name_.substr(beginning.size()));
  }

 private:
  const std::string_view name_;
  std::optional<dht::base::GlobPattern> pattern_;
};

/// Nullopt if the channels need no key of this database.
std::optional<std::string> key_prefix_in(unsigned database, const ChannelSet& channels, std::string_view allowed) {
  const auto is_wanted = [&](std::string_view event) {
    return !event.empty() && channels.contains(channel_name(kKeyeventStem, database, event));
  };
  if (is_wanted(kExpiredEvent) || is_wanted(kEvictedEvent) || std::ranges::any_of(dht::base::kKeyEventNames, is_wanted))
    return std::string(allowed);
  const std::optional<std::string> rest = channels.prefix_after(channel_name(kKeyspaceStem, database, allowed));
  if (!rest) return std::nullopt;
  return std::string(allowed).append(*rest);
}

}  // namespace

bool may_get_notifications(const dht::pubsub::Topic& topic) noexcept {
  return topic.kind != dht::pubsub::TopicKind::shard_channel && topic.name.starts_with(kCommonStem);
}

bool is_only_for_notifications(const dht::pubsub::Topic& topic) noexcept {
  if (!may_get_notifications(topic)) return false;
  // A pattern may have a wildcard in place of the "@" that ends the stem.
  const std::string_view stem_ends = topic.kind == dht::pubsub::TopicKind::pattern ? "@*?[\\" : "@";
  const std::string_view word = std::string_view(topic.name).substr(0, topic.name.find_first_of(stem_ends));
  const auto is_word_of = [word](std::string_view stem) { return word == stem.substr(0, stem.size() - 1); };
  return word.size() < topic.name.size() && (is_word_of(kKeyspaceStem) || is_word_of(kKeyeventStem));
}

std::vector<KeyRange> key_ranges_of(const dht::pubsub::Topic& topic, std::string_view allowed_prefix) {
  if (!may_get_notifications(topic)) return {};
  const ChannelSet channels(topic);
  std::vector<KeyRange> ranges;
  for (unsigned database = 0; database < access::Database::kCount; ++database) {
    std::optional<std::string> prefix = key_prefix_in(database, channels, allowed_prefix);
    if (!prefix) continue;
    ranges.push_back({database, *std::move(prefix)});
    if (ranges.back() == KeyRange{}) break;
  }
  return ranges;
}

void for_each_notification(access::Database database, const dht::WatchEvent& change,
                           dht::Function<void(dht::pubsub::Message)> visit) {
  const auto notify = [&](std::string_view event) {
    visit({.channel = channel_name(kKeyspaceStem, database.number(), change.key), .payload = std::string(event)});
    visit({.channel = channel_name(kKeyeventStem, database.number(), event), .payload = change.key});
  };
  if (change.events.empty()) notify(event_name_of(change));
  for (const char event : change.events) {
    const auto number = static_cast<unsigned char>(event);
    if (event == std::to_underlying(dht::base::KeyEvent::none)) continue;
    // A later release may know more events.
    notify(number < dht::base::kKeyEventNames.size() ? dht::base::kKeyEventNames[number] : event_name_of(change));
  }
}

}  // namespace dhtd::redis
