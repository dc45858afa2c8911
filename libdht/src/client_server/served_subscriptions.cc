#include "client_server/served_subscriptions.h"

#include <utility>

#include <dht/subscription.h>

namespace dht::client {
namespace {

/// Each counts as a waiting read, and must leave room for others.
constexpr std::size_t kMostSubscriptions = 256;
/// A reply ends with the message that fills it.
constexpr std::size_t kDeliveryPageBytes = std::size_t{1} << 20U;

}  // namespace

std::size_t ServedSubscriptions::memory_bytes_of(std::span<const pubsub::Topic> topics) noexcept {
  std::size_t bytes = 0;
  for (const pubsub::Topic& topic : topics)
    bytes += topic.memory_bytes();
  return bytes;
}

void ServedSubscriptions::subscribe(pubsub::SubscriptionFrame request, std::shared_ptr<pubsub::Broker> broker,
                                    std::chrono::milliseconds deadline, std::function<void()> wake,
                                    ReplyHandler handler) {
  if (served_.contains(request.id)) return handler(Errc::invalid_argument, {});
  if (served_.size() == kMostSubscriptions) return handler(Errc::overloaded, {});
  const std::size_t topic_bytes = memory_bytes_of(request.topics);
  const Served& served = served_[request.id] = {
      std::move(broker), std::make_shared<pubsub::Inbox>(kDefaultMaxUnreadBytes, std::move(wake)),
      std::move(request.topics), topic_bytes};
  served.broker->subscribe(served.inbox, served.topics, deadline,
                           [handler = std::move(handler)](std::error_code error) mutable { handler(error, {}); });
}

void ServedSubscriptions::receive(std::uint64_t id, ReplyHandler handler, bool has_room) {
  const auto found = served_.find(id);
  if (found == served_.end() || found->second.waiting) return handler(Errc::message_gap, {});
  found->second.waiting = std::move(handler);
  answer(id, has_room);
}

void ServedSubscriptions::answer(std::uint64_t id, bool has_room) {
  const auto found = served_.find(id);
  if (found == served_.end() || !found->second.waiting) return;
  Served& served = found->second;
  std::vector<pubsub::Delivery> page;
  for (std::size_t bytes = 0; has_room && bytes < kDeliveryPageBytes;) {
    std::optional<pubsub::Delivery> next = served.inbox->take();
    if (!next) break;
    bytes += next->message->memory_bytes() + (next->pattern ? next->pattern->size() : 0);
    page.push_back(*std::move(next));
  }
  const std::error_code error = page.empty() ? served.inbox->closing_error() : std::error_code();
  if (error || !page.empty() || (!has_room && served.inbox->size() != 0))
    std::exchange(served.waiting, nullptr)(error, pubsub::encode_deliveries(page));
}

void ServedSubscriptions::unsubscribe(std::uint64_t id) {
  const auto ended = served_.extract(id);
  if (!ended) return;
  Served& served = ended.mapped();
  served.broker->unsubscribe(*served.inbox, served.topics);
  if (served.waiting) served.waiting(Errc::message_gap, {});
}

void ServedSubscriptions::clear() {
  while (!served_.empty())
    unsubscribe(served_.begin()->first);
}

std::size_t ServedSubscriptions::memory_bytes() const noexcept {
  std::size_t bytes = 0;
  for (const auto& [id, served] : served_)
    bytes += served.topic_bytes + served.inbox->memory_bytes();
  return bytes;
}

}  // namespace dht::client
