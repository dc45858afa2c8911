// Inbox: the messages that wait for one subscriber. A broker adds them, and the subscriber takes them. Once an inbox is
// closed it gets no more.
//
// Thread rule: all methods may be called from any thread. No other lock is taken under its own.
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <system_error>

#include "base/mutex.h"
#include "pubsub/effects.h"
#include "pubsub/message.h"

namespace dht::pubsub {

/// How many bytes at the beginning of names the subscriber does not see; see PrefixedBroker.
struct HiddenBytes {
  std::size_t of_channel = 0;
  std::size_t of_pattern = 0;
};

class Inbox : public std::enable_shared_from_this<Inbox> {
 public:
  /// `wake` is called on any thread when an empty inbox gets a message, and when the inbox is closed. It is
  /// also called each time the inbox has grown by some KiB, so that the subscriber can count this memory.
  Inbox(std::size_t max_bytes, std::function<void()> wake) : max_bytes_(max_bytes), wake_(std::move(wake)) {}

  /// From now on the inbox takes only authorized messages, channels with this prefix, and `open_channel`, a constant.
  /// The next such message closes it if `is_revoked` is true. Returns false, and changes nothing, if the inbox has the
  /// rights of another token.
  bool restrict(std::string prefix, std::shared_ptr<const std::atomic<bool>> is_revoked,
                std::string_view open_channel = {});
  /// Returns false if the subscriber does not get the message. At the limit all messages are dropped, and the inbox is
  /// closed with Errc::overloaded.
  bool add(Delivery delivery, Effects& effects);
  void close(std::error_code reason, Effects& effects);

  std::optional<Delivery> take();
  /// Why the inbox is closed. No error while it is open, or still has messages.
  std::error_code closing_error() const;
  std::size_t size() const;
  /// Counts a message that several inboxes share only in part.
  std::size_t memory_bytes() const noexcept { return memory_bytes_.load(std::memory_order_relaxed); }

  /// Call this only before the inbox can get messages.
  void hide(HiddenBytes more) noexcept {
    hidden_.of_channel += more.of_channel;
    hidden_.of_pattern += more.of_pattern;
  }
  HiddenBytes hidden() const noexcept { return hidden_; }

 private:
  void wake(Effects& effects);

  const std::size_t max_bytes_;
  const std::function<void()> wake_;
  HiddenBytes hidden_;
  std::atomic<std::size_t> memory_bytes_ = 0;  ///< changes only under the lock

  mutable base::Mutex mutex_;
  std::deque<Delivery> deliveries_ DHT_GUARDED_BY(mutex_);
  std::size_t bytes_ DHT_GUARDED_BY(mutex_) = 0;
  std::error_code closure_ DHT_GUARDED_BY(mutex_);
  std::string prefix_ DHT_GUARDED_BY(mutex_);
  std::string_view open_channel_ DHT_GUARDED_BY(mutex_);
  std::shared_ptr<const std::atomic<bool>> is_revoked_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::pubsub
