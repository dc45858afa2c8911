// Subscriber: the subscriptions of one connection. It writes their messages between the replies.
//
// A message must not precede the confirmation of its topic, or follow the reply that ends the subscription. So the
// reply to such a command waits for the messages that have arrived before, and later messages wait for the reply. These
// commands run alone, and take several turns if they have many topics.
//
// The broker confirms a slice of topics first, and then the KeyspaceNotifier. Both fill the same inbox.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <vector>

#include "pubsub/broker.h"
#include "redis/notifications/keyspace_notifier.h"
#include "redis/protocol/arguments.h"
#include "redis/reply_queue.h"

namespace dhtd::redis {

using dht::pubsub::Topic;
using dht::pubsub::TopicKind;

class Subscriber {
 public:
  /// `host` must own this object.
  Subscriber(listener::SessionHost& host, const RedisService& service) noexcept
      : host_(host), notifier_(host, service) {}
  ~Subscriber();
  Subscriber(const Subscriber&) = delete;
  Subscriber& operator=(const Subscriber&) = delete;

  /// `command` is the first word of each confirmation, and must outlive this object.
  void subscribe(std::string_view command, TopicKind kind, Arguments names, std::shared_ptr<dht::pubsub::Broker> broker,
                 access::Account& account, std::chrono::milliseconds deadline, Replier replier);
  /// No names mean all topics of this kind.
  void unsubscribe(std::string_view command, TopicKind kind, Arguments names, Replier replier);
  /// Ends all subscriptions, and drops their messages.
  void clear();

  /// Writes messages as far as the output has room. Returns an error if the connection must end.
  std::error_code write_messages(ReplyQueue& replies, RespVersion version);
  /// False if `write_messages` has nothing to do.
  bool is_active() const noexcept { return inbox_ || pending_; }
  bool is_subscribed() const noexcept { return !topics_.empty(); }
  bool has_messages() const noexcept { return inbox_ && inbox_->memory_bytes() != 0; }
  std::size_t held_bytes() const noexcept {
    return topic_bytes_ + ended_bytes_ + notifier_.held_bytes() + (pending_ ? pending_->held_bytes() : 0) +
           (inbox_ ? inbox_->memory_bytes() : 0);
  }

 private:
  struct PendingReply {
    Replier replier;
    std::string_view command;
    std::deque<Topic> due{};                        ///< the topics that the command has not dealt with
    std::deque<Topic> added{};                      ///< to take back after an error
    std::shared_ptr<dht::pubsub::Broker> broker{};  ///< that of the present token, which may not be the first one
    access::Account* account = nullptr;
    std::chrono::milliseconds deadline{};
    std::string error{};
    std::string bytes{};
    std::size_t earlier_messages = 0;
    bool is_confirmed = false;

    std::size_t held_bytes() const noexcept { return bytes.size() + (due.size() + added.size()) * sizeof(Topic); }
  };

  /// Subscriptions that have ended, but that the broker still knows.
  struct Ended {
    std::shared_ptr<dht::pubsub::Broker> broker;
    std::shared_ptr<dht::pubsub::Inbox> inbox;
    std::set<Topic> topics;
  };

  void add_slice();
  void watch_slice(const std::vector<Topic>& added);
  /// `error` is empty for a success.
  void confirm_slice(std::string error);
  void remove_slice();
  void remove_ended_slice();
  void remove_ended_later();
  void write_confirmation(TopicKind kind, std::optional<std::string_view> name);
  void end_pending_reply();

  listener::SessionHost& host_;
  KeyspaceNotifier notifier_;
  std::shared_ptr<dht::pubsub::Broker> broker_;
  std::shared_ptr<dht::pubsub::Inbox> inbox_;  ///< null without topics and a pending reply
  std::set<Topic> topics_;
  std::size_t shard_channels_ = 0;
  std::size_t topic_bytes_ = 0;
  std::optional<PendingReply> pending_;
  std::size_t doubtful_messages_ = 0;  ///< so many of the next messages may be for the topics of a refused command
  std::vector<Ended> ended_;
  std::size_t ended_bytes_ = 0;  ///< until the last of `ended_` is removed
};

}  // namespace dhtd::redis
