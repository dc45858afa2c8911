// The plain values of pub/sub.
//
// Thread rule: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace dht::pubsub {

/// The channels of the sharded Redis commands have names of their own, and no pattern matches them.
enum class TopicKind : std::uint8_t { channel, shard_channel, pattern };
inline constexpr std::size_t kTopicKinds = 3;

/// What a subscriber asks for.
struct Topic {
  TopicKind kind = TopicKind::channel;
  std::string name{};

  auto operator<=>(const Topic&) const = default;
  /// About what a subscription to it costs. A compiled pattern has 32 bytes for each byte that it names.
  std::size_t memory_bytes() const noexcept {
    if (kind != TopicKind::pattern) return 3 * name.size() + 300;
    return 3 * name.size() + 1200 + 32 * (name.contains('[') ? 256 : name.size());
  }
};

struct Message {
  TopicKind kind = TopicKind::channel;  ///< never `pattern`
  std::string channel{};
  std::string payload{};
  /// True for a keyspace notification, whose key was checked instead of its channel. Never sent to another node.
  bool is_authorized = false;

  bool operator==(const Message&) const = default;
  /// With the overhead of a place in a queue.
  std::size_t memory_bytes() const noexcept { return 128 + channel.size() + payload.size(); }
};

/// A message for one subscriber.
struct Delivery {
  std::shared_ptr<const Message> message{};
  std::shared_ptr<const std::string> pattern{};  ///< null if the subscriber has named the channel
  std::size_t receivers = 1;                     ///< how many inboxes share the message
};

/// Asks how many subscribers some topics have.
struct TopicQuery {
  TopicKind kind = TopicKind::channel;
  bool wants_all = false;  ///< of this kind, and not only `names`
  std::vector<std::string> names{};
  bool only_own = false;  ///< asks no other member

  bool operator==(const TopicQuery&) const = default;
};
/// Has only topics with subscribers.
using SubscriberCounts = std::map<std::string, std::uint64_t, std::less<>>;

}  // namespace dht::pubsub
