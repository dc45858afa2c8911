// FakeBroker: the pub/sub of a FakeTable. Every call completes inline.
//
// Thread rule: as for a Broker.
#pragma once

#include <memory>
#include <mutex>
#include <utility>

#include "pubsub/broker.h"
#include "pubsub/subscriber_table.h"

namespace dht::testing {

class FakeBroker final : public pubsub::Broker {
 public:
  explicit FakeBroker(std::size_t max_payload_bytes) noexcept : max_payload_bytes_(max_payload_bytes) {}

  void publish(pubsub::Message message, std::chrono::milliseconds /*deadline*/, PublishHandler handler) override {
    pubsub::Effects effects;
    const std::lock_guard lock(mutex_);
    if (is_too_large(message, max_payload_bytes_))
      return effects.call(std::move(handler), make_error_code(Errc::too_large), std::uint64_t{0});
    const std::uint64_t receivers =
        subscribers_.deliver(std::make_shared<const pubsub::Message>(std::move(message)), effects);
    effects.call(std::move(handler), std::error_code(), receivers);
  }
  void subscribe(const std::shared_ptr<pubsub::Inbox>& inbox, std::span<const pubsub::Topic> topics,
                 std::chrono::milliseconds /*deadline*/, pubsub::ConfirmHandler handler) override {
    pubsub::Effects effects;
    const std::lock_guard lock(mutex_);
    effects.call(std::move(handler), subscribers_.add(inbox, topics));
  }
  void unsubscribe(const pubsub::Inbox& inbox, std::span<const pubsub::Topic> topics) override {
    const std::lock_guard lock(mutex_);
    subscribers_.remove(inbox, topics);
  }
  void count(pubsub::TopicQuery query, std::chrono::milliseconds /*deadline*/, pubsub::CountHandler handler) override {
    pubsub::Effects effects;
    const std::lock_guard lock(mutex_);
    effects.call(std::move(handler), std::error_code(), subscribers_.count(query));
  }

  void close_all(std::error_code reason) {
    pubsub::Effects effects;
    const std::lock_guard lock(mutex_);
    subscribers_.close_all(reason, effects);
  }

 private:
  const std::size_t max_payload_bytes_;
  std::mutex mutex_;
  pubsub::SubscriberTable subscribers_;
};

}  // namespace dht::testing
