// DeliveredMessages: the promise of pub/sub (libdht/doc/reference/pubsub.md).
//
// No subscription gets a message twice, a refused message, or a message of another channel. A subscription that does
// not end gets each acknowledged message that was published after its confirmation, in its publisher's order. A node
// may learn of a gap only after further messages, so the last rule does not hold for a subscription that ends.
//
// Thread rule: one object, one thread.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <dht/subscription.h>
#include <dht/testing/history.h>

namespace dht::testing::simulation {

class DeliveredMessages {
 public:
  /// Returns the message's number, whose decimal text is its payload. Its outcome is unknown until `answer`.
  std::size_t publish(std::string publisher, std::string channel);
  void answer(std::size_t message, Operation::Outcome outcome) { messages_[message].outcome = outcome; }

  /// Call this at the confirmation. Returns the subscription's number.
  std::size_t subscribe(std::string subscriber, std::set<std::string> channels);
  void receive(std::size_t subscription, const ChannelMessage& message);
  void end(std::size_t subscription) { subscribers_[subscription].has_ended = true; }

  /// Names a message that a subscription has got, and must not get.
  std::optional<std::string> wrong_delivery() const;
  /// Names a message that an open subscription lacks, or has got out of order. The subscription may yet get it, or end.
  std::optional<std::string> unreported_gap() const;

 private:
  struct Message {
    std::string publisher{};
    std::string channel{};
    Operation::Outcome outcome = Operation::Outcome::unknown;
  };
  struct Subscriber {
    std::string name{};
    std::set<std::string> channels{};
    std::size_t first_due = 0;  ///< the first message after the confirmation
    std::vector<std::size_t> received{};
    bool has_ended = false;
  };

  std::optional<std::string> gap_of(const Subscriber& subscriber) const;
  std::string report(const Subscriber& subscriber, std::size_t message, const char* what) const;

  std::vector<Message> messages_;
  std::vector<Subscriber> subscribers_;
  std::optional<std::string> stray_;  ///< the first delivery that fits no message or no channel of its subscription
};

}  // namespace dht::testing::simulation
