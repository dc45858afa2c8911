// Broker: the pub/sub of a table (`Table::broker`).
//
// Implementations: ClusterBroker in a node, client::ClientBroker, and those of the fake table and of dhtd's accounts.
//
// Thread rule: all methods may be called from any thread. Each handler is called exactly once, on any thread, perhaps
// inside the call, and never under a lock.
#pragma once

#include <chrono>
#include <memory>
#include <span>
#include <system_error>
#include <utility>

#include <dht/table.h>

#include "base/handler_scope.h"
#include "pubsub/inbox.h"
#include "pubsub/message.h"

namespace dht::pubsub {

using ConfirmHandler = Function<void(std::error_code)>;
using CountHandler = Function<void(std::error_code, SubscriberCounts)>;

class Broker {
 public:
  virtual ~Broker() = default;

  virtual void publish(Message message, std::chrono::milliseconds deadline, PublishHandler handler) = 0;
  /// The inbox must not have these topics yet. It may get messages before the confirmation. The caller must call
  /// `unsubscribe`, also after an error.
  virtual void subscribe(const std::shared_ptr<Inbox>& inbox, std::span<const Topic> topics,
                         std::chrono::milliseconds deadline, ConfirmHandler handler) = 0;
  virtual void unsubscribe(const Inbox& inbox, std::span<const Topic> topics) = 0;
  virtual void count(TopicQuery query, std::chrono::milliseconds deadline, CountHandler handler) = 0;
};

class RefusingBroker final : public Broker {
 public:
  explicit RefusingBroker(std::error_code error) noexcept : error_(error) {}

  void publish(Message /*message*/, std::chrono::milliseconds /*deadline*/, PublishHandler handler) override {
    base::refuse(error_, std::move(handler));
  }
  void subscribe(const std::shared_ptr<Inbox>& /*inbox*/, std::span<const Topic> /*topics*/,
                 std::chrono::milliseconds /*deadline*/, ConfirmHandler handler) override {
    base::refuse(error_, std::move(handler));
  }
  void unsubscribe(const Inbox& /*inbox*/, std::span<const Topic> /*topics*/) override {}
  void count(TopicQuery /*query*/, std::chrono::milliseconds /*deadline*/, CountHandler handler) override {
    base::refuse(error_, std::move(handler));
  }

 private:
  const std::error_code error_;
};

inline std::shared_ptr<Broker> stopped_broker() { return std::make_shared<RefusingBroker>(Errc::stopped); }

/// Never null.
inline std::shared_ptr<Broker> broker_of(Table& table) {
  if (std::shared_ptr<Broker> broker = table.broker()) return broker;
  return std::make_shared<RefusingBroker>(std::make_error_code(std::errc::operation_not_supported));
}

}  // namespace dht::pubsub
