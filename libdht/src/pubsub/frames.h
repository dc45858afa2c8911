// The bytes of pub/sub between nodes, and between a client and its server.
//
// The fields have the forms of codec/fixed.h. Frames between nodes have no header, and travel on the replication lane.
//
// A Client sends `publish`, `subscribe`, `receive` and `unsubscribe`, and gets a body_reply for each. The reply to
// `publish` is the number of receivers as decimal text. The reply to `receive` comes when there are messages, and is a
// list of deliveries, which is empty if the connection has no room. All requests of a subscription, and messages that
// are in flight together, use one connection.
//
// Thread rule: plain values and pure functions. Each decoder returns nullopt if the bytes are malformed.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "pubsub/message.h"

namespace dht::pubsub {

/// A node numbers its messages from 1. It begins a new stream, with a random id, in each process and cluster.
struct StreamPosition {
  std::uint64_t stream = 0;
  std::uint64_t number = 0;

  bool operator==(const StreamPosition&) const = default;
};

/// Without a message it only tells the number of the sender's last one.
struct PublicationFrame {
  StreamPosition position{};
  std::uint64_t settled = 0;  ///< the sender will send the receiver no message up to this number again
  std::optional<Message> message{};

  bool operator==(const PublicationFrame&) const = default;
};
/// The payload must follow these bytes. `message` may be null.
std::string encode_publication_head(StreamPosition position, std::uint64_t settled, const Message* message);
std::optional<PublicationFrame> decode_publication(std::string_view bytes);

struct AckFrame {
  StreamPosition position{};
  std::uint64_t receivers = 0;
  std::uint64_t map_revision = 0;  ///< of the receiver

  bool operator==(const AckFrame&) const = default;
};
std::string encode(const AckFrame& ack);
std::optional<AckFrame> decode_ack(std::string_view bytes);

struct CensusFrame {
  std::uint64_t id = 0;
  TopicQuery query{};

  bool operator==(const CensusFrame&) const = default;
};
std::string encode(const CensusFrame& census);
std::optional<CensusFrame> decode_census(std::string_view bytes);

struct CensusReplyFrame {
  /// `complete`: the asker also gets every message after `position`.
  enum class Status : std::uint8_t { ask_again, complete, too_large };

  std::uint64_t id = 0;
  Status status = Status::ask_again;
  StreamPosition position{};
  SubscriberCounts counts{};

  bool operator==(const CensusReplyFrame&) const = default;
};
std::string encode(const CensusReplyFrame& reply);
std::optional<CensusReplyFrame> decode_census_reply(std::string_view bytes);

// Between a client and its server.

/// The body of `subscribe`. In `receive` and `unsubscribe` there are no topics.
struct SubscriptionFrame {
  std::uint64_t id = 0;
  std::vector<Topic> topics{};

  bool operator==(const SubscriptionFrame&) const = default;
};
std::string encode(const SubscriptionFrame& subscription);
std::optional<SubscriptionFrame> decode_subscription(std::string_view bytes);

std::string encode_deliveries(std::span<const Delivery> deliveries);
std::optional<std::vector<Delivery>> decode_deliveries(std::string_view bytes);

}  // namespace dht::pubsub
