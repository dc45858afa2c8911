// KeyspaceNotifier: the watches behind the keyspace notifications of one connection. They put their messages into the
// inbox of its Subscriber. If a watch ends after its confirmation, the notifier closes this inbox.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <dht/error.h>

#include "access/account.h"
#include "listener/protocol.h"
#include "pubsub/inbox.h"
#include "redis/notifications/keyspace_channels.h"
#include "redis/service.h"

namespace dhtd::redis {

class KeyspaceWatch;

class KeyspaceNotifier {
 public:
  /// Gets the text of an error, which is empty for a success.
  using ConfirmHandler = dht::Function<void(std::string)>;

  /// `host` must own this object.
  KeyspaceNotifier(listener::SessionHost& host, const RedisService& service) noexcept
      : host_(host), service_(service) {}

  /// Returns false if the topic gets no notifications. Throws CommandError if it asks for some that cannot be sent.
  /// All present topics must have the same inbox and account, and a pattern must be valid.
  bool add(const dht::pubsub::Topic& topic, const std::shared_ptr<dht::pubsub::Inbox>& inbox, access::Account& account);
  /// Calls `handler`, perhaps at once, when the added topics can miss no later change. After an error, remove them.
  void confirm(ConfirmHandler handler);
  void remove(const dht::pubsub::Topic& topic);
  void clear() noexcept;

  std::size_t held_bytes() const noexcept { return topic_bytes_ + watches_.size() * watch_bytes_; }

 private:
  KeyspaceWatch& watch_of(const KeyRange& range, access::Account& account);
  void require_ordinary_topic(const dht::pubsub::Topic& topic);
  void on_synced(const KeyRange& range);
  void on_end(const KeyRange& range, const dht::Status& status);
  void answer(std::string error);

  listener::SessionHost& host_;
  const RedisService& service_;
  std::shared_ptr<dht::pubsub::Inbox> inbox_;  ///< null without topics
  std::map<dht::pubsub::Topic, std::vector<KeyRange>> topics_;
  std::map<KeyRange, std::shared_ptr<KeyspaceWatch>> watches_;
  std::set<KeyRange> unsynced_;  ///< the new watches of the topics that wait for their confirmation
  ConfirmHandler on_confirmed_;
  std::size_t topic_bytes_ = 0;
  std::size_t watch_bytes_ = 0;  ///< of each watch
};

}  // namespace dhtd::redis
