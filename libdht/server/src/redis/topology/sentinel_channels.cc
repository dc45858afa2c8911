#include "redis/topology/sentinel_channels.h"

#include <utility>

#include "base/mutex.h"
#include "pubsub/subscriber_table.h"

namespace dhtd::redis {

struct SentinelChannels::Subscribers {
  dht::base::Mutex mutex;
  dht::pubsub::SubscriberTable table DHT_GUARDED_BY(mutex);
};

class SentinelChannels::TokenBroker final : public dht::pubsub::Broker {
 public:
  TokenBroker(std::shared_ptr<Subscribers> subscribers, std::shared_ptr<const std::atomic<bool>> is_revoked) noexcept
      : subscribers_(std::move(subscribers)), is_revoked_(std::move(is_revoked)) {}

  void subscribe(const std::shared_ptr<dht::pubsub::Inbox>& inbox, std::span<const dht::pubsub::Topic> topics,
                 std::chrono::milliseconds /*deadline*/, dht::pubsub::ConfirmHandler handler) override {
    if (!inbox->restrict({}, is_revoked_)) return handler(dht::Errc::access_denied);
    dht::pubsub::Effects effects;
    const dht::base::Lock lock(subscribers_->mutex);
    effects.call(std::move(handler), subscribers_->table.add(inbox, topics));
  }
  void unsubscribe(const dht::pubsub::Inbox& inbox, std::span<const dht::pubsub::Topic> topics) override {
    const dht::base::Lock lock(subscribers_->mutex);
    subscribers_->table.remove(inbox, topics);
  }
  void publish(dht::pubsub::Message /*message*/, std::chrono::milliseconds /*deadline*/,
               dht::PublishHandler handler) override {
    handler(dht::Errc::access_denied, 0);
  }
  void count(dht::pubsub::TopicQuery /*query*/, std::chrono::milliseconds /*deadline*/,
             dht::pubsub::CountHandler handler) override {
    handler(dht::Errc::access_denied, {});
  }

 private:
  const std::shared_ptr<Subscribers> subscribers_;
  const std::shared_ptr<const std::atomic<bool>> is_revoked_;
};

SentinelChannels::SentinelChannels() : subscribers_(std::make_shared<Subscribers>()) {}

std::shared_ptr<dht::pubsub::Broker> SentinelChannels::broker(
    std::shared_ptr<const std::atomic<bool>> is_revoked) const {
  return std::make_shared<TokenBroker>(subscribers_, std::move(is_revoked));
}

void SentinelChannels::publish(std::string_view channel, std::string text, dht::pubsub::Effects& effects) {
  const auto message = std::make_shared<const dht::pubsub::Message>(
      dht::pubsub::Message{.channel = std::string(channel), .payload = std::move(text)});
  const dht::base::Lock lock(subscribers_->mutex);
  subscribers_->table.deliver(message, effects);
}

void SentinelChannels::disconnect_all(dht::pubsub::Effects& effects) {
  const dht::base::Lock lock(subscribers_->mutex);
  subscribers_->table.close_all(dht::Errc::unreachable, effects);
}

}  // namespace dhtd::redis
