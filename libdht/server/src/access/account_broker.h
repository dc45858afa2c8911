// AccountBroker: pub/sub as one account may use it. A token's prefix limits channels as it limits keys. So a pattern
// gets, and a count has, only the channels with this prefix.
//
// Thread rule: as for a Broker. Only `unsubscribe` may be called after the end of the account.
#pragma once

#include <algorithm>
#include <memory>
#include <utility>

#include "access/account.h"
#include "pubsub/broker.h"

namespace dhtd::access {

/// Its messages send clients, with their tokens, to another address. So every token may subscribe to it, and only the
/// role operate may publish.
inline constexpr std::string_view kSentinelChannel = "+switch-master";

class AccountBroker final : public dht::pubsub::Broker {
 public:
  AccountBroker(const Account& account, std::shared_ptr<Broker> inner) : account_(account), inner_(std::move(inner)) {}

  void publish(dht::pubsub::Message message, std::chrono::milliseconds deadline, dht::PublishHandler handler) override {
    const Role needed = message.channel == kSentinelChannel ? Role::operate : Role::write;
    if (!account_.authorize(needed, message.channel)) return handler(dht::Errc::access_denied, 0);
    inner_->publish(std::move(message), deadline, std::move(handler));
  }
  void subscribe(const std::shared_ptr<dht::pubsub::Inbox>& inbox, std::span<const dht::pubsub::Topic> topics,
                 std::chrono::milliseconds deadline, dht::pubsub::ConfirmHandler handler) override {
    const std::string& prefix = account_.token().prefix;
    const auto is_allowed = [&](const dht::pubsub::Topic& topic) {
      const bool is_open = topic.kind == dht::pubsub::TopicKind::pattern || topic.name == kSentinelChannel;
      return account_.authorize(Role::read, is_open ? prefix : topic.name);
    };
    if (!std::ranges::all_of(topics, is_allowed)) return handler(dht::Errc::access_denied);
    if (!inbox->restrict(prefix, account_.revocation(), kSentinelChannel)) {
      dht::pubsub::Effects effects;
      inbox->close(dht::Errc::access_denied, effects);
      return handler(dht::Errc::access_denied);
    }
    inner_->subscribe(inbox, topics, deadline, std::move(handler));
  }
  void unsubscribe(const dht::pubsub::Inbox& inbox, std::span<const dht::pubsub::Topic> topics) override {
    inner_->unsubscribe(inbox, topics);
  }
  void count(dht::pubsub::TopicQuery query, std::chrono::milliseconds deadline,
             dht::pubsub::CountHandler handler) override {
    if (!account_.authorize(Role::read, account_.token().prefix)) return handler(dht::Errc::access_denied, {});
    inner_->count(std::move(query), deadline,
                  [prefix = account_.token().prefix, handler = std::move(handler)](
                      std::error_code error, dht::pubsub::SubscriberCounts counts) mutable {
                    std::erase_if(counts, [&prefix](const auto& item) { return !item.first.starts_with(prefix); });
                    handler(error, std::move(counts));
                  });
  }

 private:
  const Account& account_;
  const std::shared_ptr<Broker> inner_;
};

}  // namespace dhtd::access
