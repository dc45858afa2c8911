#include "pubsub/prefixed_broker.h"

#include <string_view>
#include <utility>

namespace dht::pubsub {
namespace {

std::string as_pattern(std::string_view text) {
  std::string pattern;
  for (const char byte : text) {
    if (std::string_view("*?[]\\").contains(byte)) pattern += '\\';
    pattern += byte;
  }
  return pattern;
}

}  // namespace

PrefixedBroker::PrefixedBroker(std::shared_ptr<Broker> inner, std::string prefix)
    : inner_(std::move(inner)), prefix_(std::move(prefix)), pattern_prefix_(as_pattern(prefix_)) {}

std::vector<Topic> PrefixedBroker::with_prefix(std::span<const Topic> topics) const {
  std::vector<Topic> full(topics.begin(), topics.end());
  for (Topic& topic : full)
    topic.name.insert(0, prefix_of(topic.kind));
  return full;
}

void PrefixedBroker::publish(Message message, std::chrono::milliseconds deadline, PublishHandler handler) {
  message.channel.insert(0, prefix_);
  inner_->publish(std::move(message), deadline, std::move(handler));
}

void PrefixedBroker::subscribe(const std::shared_ptr<Inbox>& inbox, std::span<const Topic> topics,
                               std::chrono::milliseconds deadline, ConfirmHandler handler) {
  inbox->hide({prefix_.size(), pattern_prefix_.size()});
  inner_->subscribe(inbox, with_prefix(topics), deadline, std::move(handler));
}

void PrefixedBroker::unsubscribe(const Inbox& inbox, std::span<const Topic> topics) {
  inner_->unsubscribe(inbox, with_prefix(topics));
}

void PrefixedBroker::count(TopicQuery query, std::chrono::milliseconds deadline, CountHandler handler) {
  const std::string& prefix = prefix_of(query.kind);
  for (std::string& name : query.names)
    name.insert(0, prefix);
  auto on_counts = [prefix, handler = std::move(handler)](std::error_code error, const SubscriberCounts& all) mutable {
    SubscriberCounts own;
    for (const auto& [name, count] : all) {
      if (name.starts_with(prefix)) own.emplace(name.substr(prefix.size()), count);
    }
    handler(error, std::move(own));
  };
  inner_->count(std::move(query), deadline, std::move(on_counts));
}

}  // namespace dht::pubsub
