// ClientBroker: the pub/sub of a Client. A subscription lives on one connection, and ends with it. The client always
// has one request in flight for its next messages.
//
// Thread rule: as for a Broker. An inbox subscribes once, and unsubscribes from all its topics together.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "client/request.h"
#include "pubsub/broker.h"

namespace dht::client {

class ClientBroker final : public pubsub::Broker {
 public:
  /// `submit` must end every request before this object is destroyed.
  explicit ClientBroker(std::function<void(Request&&)> submit) : submit_(std::move(submit)) {}

  void publish(pubsub::Message message, std::chrono::milliseconds deadline, PublishHandler handler) override;
  void subscribe(const std::shared_ptr<pubsub::Inbox>& inbox, std::span<const pubsub::Topic> topics,
                 std::chrono::milliseconds deadline, pubsub::ConfirmHandler handler) override;
  void unsubscribe(const pubsub::Inbox& inbox, std::span<const pubsub::Topic> topics) override;
  void count(pubsub::TopicQuery query, std::chrono::milliseconds deadline, pubsub::CountHandler handler) override;

 private:
  struct Remote {
    std::uint64_t id = 0;
    std::shared_ptr<Affinity> affinity{};
  };

  void receive(const Remote& remote, const std::shared_ptr<pubsub::Inbox>& inbox);

  const std::function<void(Request&&)> submit_;
  std::mutex mutex_;  // guards the members below
  std::map<const pubsub::Inbox*, Remote> subscriptions_;
  std::uint64_t last_id_ = 0;
};

}  // namespace dht::client
