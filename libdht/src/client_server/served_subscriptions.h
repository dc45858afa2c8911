// ServedSubscriptions: the subscriptions of one connection of a Client, on the server's side.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "pubsub/broker.h"
#include "pubsub/frames.h"

namespace dht::client {

class ServedSubscriptions {
 public:
  /// Gets the body of the reply.
  using ReplyHandler = Function<void(std::error_code, std::string)>;

  ServedSubscriptions() = default;
  ServedSubscriptions(const ServedSubscriptions&) = delete;
  ServedSubscriptions& operator=(const ServedSubscriptions&) = delete;
  ~ServedSubscriptions() { clear(); }

  static std::size_t memory_bytes_of(std::span<const pubsub::Topic> topics) noexcept;

  /// `wake` is called on any thread. It must cause a call of `answer` on the connection's thread.
  void subscribe(pubsub::SubscriptionFrame request, std::shared_ptr<pubsub::Broker> broker,
                 std::chrono::milliseconds deadline, std::function<void()> wake, ReplyHandler handler);
  /// Calls `handler` when there are messages, or when the subscription has ended. Without `has_room` the reply has no
  /// messages, and the client asks again.
  void receive(std::uint64_t id, ReplyHandler handler, bool has_room);
  void answer(std::uint64_t id, bool has_room);
  void unsubscribe(std::uint64_t id);
  void clear();

  std::size_t memory_bytes() const noexcept;

 private:
  struct Served {
    std::shared_ptr<pubsub::Broker> broker{};
    std::shared_ptr<pubsub::Inbox> inbox{};
    std::vector<pubsub::Topic> topics{};
    std::size_t topic_bytes = 0;
    ReplyHandler waiting{};
  };

  std::map<std::uint64_t, Served> served_;
};

}  // namespace dht::client
