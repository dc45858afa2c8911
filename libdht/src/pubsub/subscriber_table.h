// SubscriberTable: which inboxes of this process get the messages of a channel.
//
// Thread rule: its broker's lock guards it.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <vector>

#include "base/glob_pattern.h"
#include "pubsub/effects.h"
#include "pubsub/inbox.h"
#include "pubsub/pattern_index.h"

namespace dht::pubsub {

/// For a channel or pattern. The time to find and match patterns grows with the channel.
inline constexpr std::size_t kMaxChannelBytes = 1024;

inline bool is_too_large(const Message& message, std::size_t max_payload_bytes) noexcept {
  return message.channel.size() > kMaxChannelBytes || message.payload.size() > max_payload_bytes;
}

class SubscriberTable {
 public:
  /// After an error the inbox may have some of the topics.
  std::error_code add(const std::shared_ptr<Inbox>& inbox, std::span<const Topic> topics);
  void remove(const Inbox& inbox, std::span<const Topic> topics);
  /// Returns how often the message was put into an inbox.
  std::uint64_t deliver(const std::shared_ptr<const Message>& message, Effects& effects);
  /// Closes and removes all inboxes.
  void close_all(std::error_code reason, Effects& effects);

  SubscriberCounts count(const TopicQuery& query) const;
  bool empty() const noexcept;

 private:
  struct Subscribers {
    std::vector<std::shared_ptr<Inbox>> inboxes{};
    std::shared_ptr<const std::string> pattern{};  ///< null for a channel
    std::optional<base::GlobPattern> matcher{};
    std::string anchor{};  ///< of the pattern, in `patterns_`
  };
  using Topics = std::map<std::string, Subscribers, std::less<>>;

  Topics& topics_of(TopicKind kind) { return topics_.at(static_cast<std::size_t>(kind)); }

  std::array<Topics, kTopicKinds> topics_;
  PatternIndex<const Subscribers*> patterns_;
};

}  // namespace dht::pubsub
