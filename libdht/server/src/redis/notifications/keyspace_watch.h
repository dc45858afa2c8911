// KeyspaceWatch: one watch of a connection. It turns the changes of a KeyRange into notifications for the topics that
// need this range. The topics share the watch, so that the events of a key keep their order across them.
//
// The watch lists no entries, and cannot repair a gap, because a subscriber has no event for it. So it ends at a gap.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <chrono>
#include <memory>
#include <system_error>

#include <dht/error.h>

#include "access/account.h"
#include "coordination/cancellable_query.h"
#include "coordination/watch_state.h"
#include "listener/protocol.h"
#include "pubsub/subscriber_table.h"
#include "redis/notifications/keyspace_channels.h"

namespace dhtd::redis {

class KeyspaceWatch final : public std::enable_shared_from_this<KeyspaceWatch> {
 public:
  struct Handlers {
    dht::Function<void()> on_synced;                 ///< no later change can be missed
    dht::Function<void(const dht::Status&)> on_end;  ///< after a gap or an error
  };

  /// `host` must own this object. The watch has the rights of `account`.
  KeyspaceWatch(listener::SessionHost& host, access::Account& account, KeyRange range,
                std::chrono::milliseconds deadline);
  ~KeyspaceWatch() { request_.cancel(); }
  KeyspaceWatch(const KeyspaceWatch&) = delete;
  KeyspaceWatch& operator=(const KeyspaceWatch&) = delete;

  dht::pubsub::SubscriberTable& topics() noexcept { return topics_; }
  /// Call this once. The handlers run in later tasks, and may destroy this object.
  void start(Handlers handlers);

 private:
  void read();
  void on_page(std::error_code error, dht::ChangePage page);
  void notify(dht::WatchEvent change, dht::pubsub::Effects& effects);

  listener::SessionHost& host_;
  const KeyRange range_;
  dht::client::WatchState state_;
  dht::client::CancellableQuery request_;
  dht::pubsub::SubscriberTable topics_;
  Handlers handlers_;
  bool is_synced_ = false;
};

}  // namespace dhtd::redis
