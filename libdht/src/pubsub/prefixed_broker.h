// PrefixedBroker: the channels of another broker that begin with a prefix, under their names without it.
//
// Thread rule: as for a Broker.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "pubsub/broker.h"

namespace dht::pubsub {

class PrefixedBroker final : public Broker {
 public:
  PrefixedBroker(std::shared_ptr<Broker> inner, std::string prefix);

  void publish(Message message, std::chrono::milliseconds deadline, PublishHandler handler) override;
  /// Call this once for each inbox, before anybody reads it.
  void subscribe(const std::shared_ptr<Inbox>& inbox, std::span<const Topic> topics, std::chrono::milliseconds deadline,
                 ConfirmHandler handler) override;
  void unsubscribe(const Inbox& inbox, std::span<const Topic> topics) override;
  void count(TopicQuery query, std::chrono::milliseconds deadline, CountHandler handler) override;

 private:
  const std::string& prefix_of(TopicKind kind) const { return kind == TopicKind::pattern ? pattern_prefix_ : prefix_; }
  std::vector<Topic> with_prefix(std::span<const Topic> topics) const;

  const std::shared_ptr<Broker> inner_;
  const std::string prefix_;
  const std::string pattern_prefix_;  ///< matches only `prefix_`
};

}  // namespace dht::pubsub
