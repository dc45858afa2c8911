// SentinelChannels: the pub/sub of one node's Sentinel port. It carries only this node's announcements and no message
// of a program, so every token may subscribe to every channel.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include "pubsub/broker.h"

namespace dhtd::redis {

class SentinelChannels {
 public:
  SentinelChannels();

  /// For the subscriptions of one token. The broker may outlive this object.
  std::shared_ptr<dht::pubsub::Broker> broker(std::shared_ptr<const std::atomic<bool>> is_revoked) const;
  void publish(std::string_view channel, std::string text, dht::pubsub::Effects& effects);
  void disconnect_all(dht::pubsub::Effects& effects);

 private:
  struct Subscribers;
  class TokenBroker;

  const std::shared_ptr<Subscribers> subscribers_;
};

}  // namespace dhtd::redis
