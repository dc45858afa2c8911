#include "client/client_broker.h"

#include "base/integer_text.h"
#include "pubsub/frames.h"
#include "table/time_budget.h"

namespace dht::client {
namespace {

Request make_body_request(wire::MessageType type, std::string_view body, std::chrono::milliseconds time,
                          request::Handler<request::BrokerCall> handler) {
  Request request = make_request(request::BrokerCall{body}, time, std::move(handler));
  request.type = type;
  return request;
}

}  // namespace

void ClientBroker::publish(pubsub::Message message, std::chrono::milliseconds deadline, PublishHandler handler) {
  if (message.channel.size() > kMaxKeyBytes || message.payload.size() > kMaxValueBytes)
    return void(base::refuse(Errc::too_large, std::move(handler)));
  Request request = make_body_request(
      wire::MessageType::publish, pubsub::encode_publication_head({}, 0, &message).append(message.payload), deadline,
      [handler = std::move(handler)](std::error_code error, std::string_view receivers) mutable {
        handler(error, static_cast<std::uint64_t>(base::parse_integer(receivers).value_or(0)));
      });
  request.may_write = true;
  submit_(std::move(request));
}

void ClientBroker::subscribe(const std::shared_ptr<pubsub::Inbox>& inbox, std::span<const pubsub::Topic> topics,
                             std::chrono::milliseconds deadline, pubsub::ConfirmHandler handler) {
  Remote remote{.affinity = std::make_shared<Affinity>()};
  {
    const std::lock_guard lock(mutex_);
    remote.id = ++last_id_;
    subscriptions_[inbox.get()] = remote;
  }
  Request request = make_body_request(
      wire::MessageType::subscribe, encode(pubsub::SubscriptionFrame{remote.id, {topics.begin(), topics.end()}}),
      deadline,
      [this, remote, inbox, handler = std::move(handler)](std::error_code error, std::string_view /*body*/) mutable {
        if (!error) receive(remote, inbox);
        handler(error);
      });
  request.affinity = remote.affinity;
  submit_(std::move(request));
}

void ClientBroker::receive(const Remote& remote, const std::shared_ptr<pubsub::Inbox>& inbox) {
  Request request = make_body_request(
      wire::MessageType::receive, encode(pubsub::SubscriptionFrame{remote.id}), base::kLongestTime,
      [this, remote, inbox](std::error_code error, std::string_view body) {
        auto deliveries = error ? std::nullopt : pubsub::decode_deliveries(body);
        pubsub::Effects effects;
        bool is_open = deliveries.has_value();
        for (pubsub::Delivery& delivery : std::move(deliveries).value_or(std::vector<pubsub::Delivery>()))
          is_open = inbox->add(std::move(delivery), effects);
        if (is_open) return receive(remote, inbox);
        const bool is_told_as_is = error == Errc::stopped || error == Errc::access_denied || error == Errc::overloaded;
        inbox->close(is_told_as_is ? error : Errc::message_gap, effects);
        unsubscribe(*inbox, {});
      });
  request.affinity = remote.affinity;
  request.waits_for_change = true;
  submit_(std::move(request));
}

void ClientBroker::unsubscribe(const pubsub::Inbox& inbox, std::span<const pubsub::Topic> /*topics*/) {
  constexpr std::chrono::seconds kDeadline{60};
  std::unique_lock lock(mutex_);
  const auto ended = subscriptions_.extract(&inbox);
  lock.unlock();
  if (!ended) return;
  Request request =
      make_body_request(wire::MessageType::unsubscribe, encode(pubsub::SubscriptionFrame{ended.mapped().id}), kDeadline,
                        [](std::error_code /*error*/, std::string_view /*body*/) {});
  request.affinity = ended.mapped().affinity;
  submit_(std::move(request));
}

void ClientBroker::count(pubsub::TopicQuery query, std::chrono::milliseconds deadline, pubsub::CountHandler handler) {
  pubsub::RefusingBroker(std::make_error_code(std::errc::operation_not_supported))
      .count(std::move(query), deadline, std::move(handler));
}

}  // namespace dht::client
