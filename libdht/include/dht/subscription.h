// Subscription: the messages that `Table::publish`, or a Redis client, sends to some channels.
//
//   dht::Subscription news{table, {.channels = {"news"}}};
//   for (;;) handle(news.next().payload);
//
// A message that is published after the subscription was confirmed arrives once, in its publisher's order. If it may
// have been lost, the subscription ends. No message is stored: use a Watch to learn of every change of some entries.
//
// Errors of subscribing: not_applied, no_cluster, stopped (try again); invalid_argument (no channel, or a pattern is
// too long); too_large; access_denied; would_deadlock. These errors of `next` end the subscription, after the messages
// that have arrived: message_gap, stopped, access_denied, and overloaded (see `max_unread_bytes`).
//
// Thread rule: one `next` at a time, from any thread. `cancel` may be called from any thread. Handlers are called as
// those of the table. The subscription ends with its table.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <dht/table.h>

namespace dht {

inline constexpr std::size_t kDefaultMaxUnreadBytes = std::size_t{32} << 20U;

struct SubscriptionOptions {
  std::vector<std::string> channels{};
  std::vector<std::string> patterns{};        ///< as in Redis: `*`, `?`, `[a-z]`, and `\` to escape
  std::vector<std::string> shard_channels{};  ///< see `PublishOptions::is_sharded`
  /// If more than one message waits for `next`, and they are larger than this, they are dropped and the subscription
  /// ends.
  std::size_t max_unread_bytes = kDefaultMaxUnreadBytes;
  std::chrono::milliseconds deadline{5000};  ///< for the confirmation
};

/// A message arrives once for its channel, and once for each pattern that matches.
struct ChannelMessage {
  std::string channel{};
  std::string payload{};
  std::optional<std::string> pattern{};

  bool operator==(const ChannelMessage&) const = default;
};

class Subscription {
 public:
  using OpenHandler = Function<void(std::error_code, Subscription)>;
  using MessageHandler = Function<void(std::error_code, ChannelMessage)>;

  /// Has no channels, like an object that was moved from: `next` fails with Errc::stopped.
  Subscription() noexcept;
  /// Blocks until the subscription is confirmed. Throws std::system_error.
  Subscription(Table& table, const SubscriptionOptions& options);
  /// The same without blocking. See also `async_subscribe` (dht/asio.h).
  static void open(Table& table, const SubscriptionOptions& options, OpenHandler handler);
  /// Unsubscribes, and cancels a `next` that is in flight.
  ~Subscription();
  Subscription(Subscription&& other) noexcept;
  Subscription& operator=(Subscription&& other) noexcept;

  /// Gives `handler` the next message. See also `async_next` (dht/asio.h).
  void next(MessageHandler handler);
  /// The blocking forms, as in Table. Those without an error_code throw std::system_error.
  ChannelMessage next();
  ChannelMessage next(std::error_code& error);
  /// Returns nullopt if no message arrives within `time`, by the table's clock.
  std::optional<ChannelMessage> next(std::chrono::milliseconds time);
  /// Returns a message that has arrived already. Only `next` tells that the subscription has ended.
  std::optional<ChannelMessage> try_next();
  /// Makes a `next` that waits fail with Errc::cancelled. The subscription goes on.
  void cancel();

 private:
  class Impl;

  ChannelMessage await_message(std::optional<std::chrono::milliseconds> time, std::error_code& error);

  std::shared_ptr<Impl> impl_;  ///< shared with handlers
};

}  // namespace dht
