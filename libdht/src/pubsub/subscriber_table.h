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
#include "pubsub/inbox.h"

namespace dht::pubsub {

/// The limit of a key holds for a channel, and that of a value for a payload.
struct MessageLimits {
  std::size_t max_key_bytes = 0;
  std::size_t max_value_bytes = 0;

  bool allows(const Message& message) const noexcept {
    return message.channel.size() <= max_key_bytes && message.payload.size() <= max_value_bytes;
  }
};

class SubscriberTable {
 public:
  /// After an error the inbox may have some of the topics.
  std::error_code add(const std::shared_ptr<Inbox>& inbox, std::span<const Topic> topics, const MessageLimits& limits);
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
  };
  using Topics = std::map<std::string, Subscribers, std::less<>>;

  Topics& topics_of(TopicKind kind) { return topics_.at(static_cast<std::size_t>(kind)); }

  std::array<Topics, kTopicKinds> topics_;
};

}  // namespace dht::pubsub
