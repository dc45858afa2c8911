// The channels of keyspace notifications: which keys a subscription needs, and which messages a change gives.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <compare>
#include <string>
#include <string_view>
#include <vector>

#include <dht/changes.h>
#include <dht/function.h>

#include "access/database.h"
#include "pubsub/message.h"

namespace dhtd::redis {

/// The keys of one database that begin with a prefix. The default range is the whole table, with all databases.
struct KeyRange {
  unsigned database = 0;
  std::string prefix{};

  auto operator<=>(const KeyRange&) const = default;
};

/// True if the topic begins with "__key". No other one gets notifications, so `PSUBSCRIBE *` does not watch the table.
bool may_get_notifications(const dht::pubsub::Topic& topic) noexcept;
/// True if the topic is meant for nothing but keyspace notifications.
bool is_only_for_notifications(const dht::pubsub::Topic& topic) noexcept;

/// The narrowest ranges that have all keys with `allowed_prefix` of which the topic gets notifications. They do not
/// overlap. A pattern must be valid for a GlobPattern.
std::vector<KeyRange> key_ranges_of(const dht::pubsub::Topic& topic, std::string_view allowed_prefix);

/// For each event of the change, the messages on the key's channel and on the event's channel, in the order of Redis.
/// `change` is a put or an erase, and its key lacks the prefix of the database.
void for_each_notification(access::Database database, const dht::WatchEvent& change,
                           dht::Function<void(dht::pubsub::Message)> visit);

}  // namespace dhtd::redis
