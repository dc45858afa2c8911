#include "delivered_messages.h"

#include <charconv>
#include <map>
#include <string_view>
#include <utility>

#include <fmt/format.h>

namespace dht::testing::simulation {

std::size_t DeliveredMessages::publish(std::string publisher, std::string channel) {
  messages_.push_back({std::move(publisher), std::move(channel)});
  return messages_.size() - 1;
}

std::size_t DeliveredMessages::subscribe(std::string subscriber, std::set<std::string> channels) {
  subscribers_.push_back({std::move(subscriber), std::move(channels), messages_.size()});
  return subscribers_.size() - 1;
}

void DeliveredMessages::receive(std::size_t subscription, const ChannelMessage& message) {
  Subscriber& subscriber = subscribers_[subscription];
  std::size_t number = messages_.size();
  std::from_chars(message.payload.data(), message.payload.data() + message.payload.size(), number);
  if (number < messages_.size() && message.payload == std::to_string(number) &&
      message.channel == messages_[number].channel && subscriber.channels.contains(message.channel)) {
    subscriber.received.push_back(number);
  } else if (!stray_) {
    stray_ = fmt::format("the subscription on {} has got \"{}\" on {}, which nobody has published to it",
                         subscriber.name, message.payload, message.channel);
  }
}

std::optional<std::string> DeliveredMessages::wrong_delivery() const {
  for (const Subscriber& subscriber : subscribers_) {
    std::vector<bool> has(messages_.size());
    for (const std::size_t number : subscriber.received) {
      if (has[number]) return report(subscriber, number, "has arrived twice");
      if (messages_[number].outcome == Operation::Outcome::not_applied)
        return report(subscriber, number, "was refused, but has arrived");
      has[number] = true;
    }
  }
  return stray_;
}

std::optional<std::string> DeliveredMessages::unreported_gap() const {
  for (const Subscriber& subscriber : subscribers_) {
    if (subscriber.has_ended) continue;
    if (auto gap = gap_of(subscriber)) return gap;
  }
  return std::nullopt;
}

std::optional<std::string> DeliveredMessages::gap_of(const Subscriber& subscriber) const {
  const auto is_due = [&](std::size_t number) {
    return number >= subscriber.first_due && messages_[number].outcome == Operation::Outcome::done &&
           subscriber.channels.contains(messages_[number].channel);
  };
  std::vector<bool> has(messages_.size());
  std::map<std::string_view, std::size_t> last_of;  // by publisher
  for (const std::size_t number : subscriber.received) {
    has[number] = true;
    if (is_due(number) && std::exchange(last_of[messages_[number].publisher], number) > number)
      return report(subscriber, number, "has arrived after a later one");
  }
  for (std::size_t number = subscriber.first_due; number < messages_.size(); ++number) {
    if (is_due(number) && !has[number]) return report(subscriber, number, "was acknowledged, but has not arrived");
  }
  return std::nullopt;
}

std::string DeliveredMessages::report(const Subscriber& subscriber, std::size_t message, const char* what) const {
  return fmt::format("message {} of {} {} at the subscription on {}", message, messages_[message].publisher, what,
                     subscriber.name);
}

}  // namespace dht::testing::simulation
