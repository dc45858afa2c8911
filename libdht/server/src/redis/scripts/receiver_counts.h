// ReceiverCounts: the results of PUBLISH in one script. Its messages are sent only after the commit, so the members are
// asked for their subscribers between two attempts. No guess will do: Redisson's caches stop publishing at a 0, and its
// JCache waits for one acknowledgement from each receiver.
//
// A member that does not answer in time is not counted, but still gets the message. After the last round of counting, a
// new channel counts only its matching patterns.
//
// Thread rule: may be used from any thread.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <dht/function.h>

#include "base/mutex.h"
#include "pubsub/broker.h"

namespace dhtd::redis {

class ReceiverCounts : public std::enable_shared_from_this<ReceiverCounts> {
 public:
  /// The result for a new channel is provisional until `ask_members` has counted its subscribers.
  std::uint64_t count(const dht::pubsub::Message& message);
  /// Returns true if a result was provisional, so that the script must run again.
  bool ask_members(const std::shared_ptr<dht::pubsub::Broker>& broker);
  bool is_waiting() const;
  /// May call `then` at once. Only one call may wait.
  void when_answered(dht::Function<void()> then);

 private:
  void ask(const std::shared_ptr<dht::pubsub::Broker>& broker, const dht::pubsub::TopicQuery& query);
  void take(dht::pubsub::TopicKind kind, const dht::pubsub::SubscriberCounts& counts);

  mutable dht::base::Mutex mutex_;
  std::array<dht::pubsub::SubscriberCounts, dht::pubsub::kTopicKinds> counts_ DHT_GUARDED_BY(mutex_);
  std::vector<dht::pubsub::TopicQuery> unasked_ DHT_GUARDED_BY(mutex_);  ///< at most one of each kind
  unsigned rounds_ DHT_GUARDED_BY(mutex_) = 0;
  std::size_t missing_answers_ DHT_GUARDED_BY(mutex_) = 0;
  dht::Function<void()> then_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dhtd::redis
