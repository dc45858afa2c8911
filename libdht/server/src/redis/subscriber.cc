#include "redis/subscriber.h"

#include <utility>

#include <dht/subscription.h>

#include "redis/error_texts.h"
#include "redis/service.h"

namespace dhtd::redis {
namespace {

void write_message(const dht::pubsub::Delivery& delivery, ReplyQueue& replies, RespVersion version) {
  const dht::pubsub::Message& message = *delivery.message;
  ReplyWriter out(replies.output().text(), version);
  if (delivery.pattern) {
    out.push(4).raw("$8\r\npmessage\r\n").bulk(*delivery.pattern);
  } else {
    out.push(3).raw(message.kind == TopicKind::channel ? "$7\r\nmessage\r\n" : "$8\r\nsmessage\r\n");
  }
  out.bulk(message.channel);
  if (message.payload.size() < listener::kSmallRequestBytes) {
    out.bulk(message.payload);
    return;
  }
  out.bulk_head(message.payload.size());
  replies.attach({delivery.message, message.payload});
  out.raw("\r\n");
}

}  // namespace

void Subscriber::subscribe(std::string_view command, TopicKind kind, Arguments names,
                           std::shared_ptr<dht::pubsub::Broker> broker, Replier replier) {
  if (!inbox_) {
    broker_ = broker;
    inbox_ = std::make_shared<dht::pubsub::Inbox>(dht::kDefaultMaxUnreadBytes, [weak = host_.weak_from_this()] {
      if (const auto host = weak.lock()) host->resume_later();
    });
  }
  pending_.emplace(PendingReply{.replier = std::move(replier), .earlier_messages = inbox_->size()});
  std::vector<Topic> added;
  for (const std::string_view name : names) {
    if (const auto [topic, is_new] = topics_.insert({kind, std::string(name)}); is_new) {
      added.push_back(*topic);
      topic_bytes_ += topic->memory_bytes();
      if (kind == TopicKind::shard_channel) ++shard_channels_;
    }
    write_confirmation(command, kind, name);
  }
  broker->subscribe(inbox_, added, kDeadline,
                    [this, host = host_.shared_from_this(), added](std::error_code error) mutable {
                      host->post([this, error, added = std::move(added)] { confirm(error, added); });
                    });
}

void Subscriber::confirm(std::error_code error, const std::vector<Topic>& added) {
  if (!pending_) return;
  pending_->is_confirmed = true;
  if (!error) return;
  pending_->bytes = error_reply(message_error_text(error));
  for (const Topic& topic : added)
    forget(topic);
  remove(added);
}

void Subscriber::unsubscribe(std::string_view command, TopicKind kind, Arguments names, Replier replier) {
  pending_.emplace(PendingReply{.replier = std::move(replier), .is_confirmed = true});
  std::vector<Topic> removed;
  for (const std::string_view name : names)
    removed.push_back({kind, std::string(name)});
  for (auto at = topics_.lower_bound({kind}); names.empty() && at != topics_.end() && at->kind == kind; ++at)
    removed.push_back(*at);
  for (const Topic& topic : removed) {
    forget(topic);
    write_confirmation(command, kind, topic.name);
  }
  if (removed.empty()) write_confirmation(command, kind, std::nullopt);
  remove(removed);
  if (inbox_) pending_->earlier_messages = inbox_->size();
  host_.resume_later();
}

void Subscriber::clear() {
  remove({topics_.begin(), topics_.end()});
  topics_.clear();
  shard_channels_ = topic_bytes_ = 0;
  inbox_.reset();
  pending_.reset();
}

void Subscriber::remove(const std::vector<Topic>& topics) {
  if (inbox_) broker_->unsubscribe(*inbox_, topics);
}

void Subscriber::forget(const Topic& topic) {
  if (topics_.erase(topic) == 0) return;
  topic_bytes_ -= topic.memory_bytes();
  if (topic.kind == TopicKind::shard_channel) --shard_channels_;
}

void Subscriber::write_confirmation(std::string_view command, TopicKind kind, std::optional<std::string_view> name) {
  if (!pending_) return;
  ReplyWriter out(pending_->bytes, pending_->replier.version());
  out.push(3).bulk(command);
  name ? out.bulk(*name) : out.null();
  out.integer(kind == TopicKind::shard_channel ? shard_channels_ : topics_.size() - shard_channels_);
}

void Subscriber::end_pending_reply() {
  if (!pending_ || !pending_->is_confirmed || pending_->earlier_messages > 0) return;
  pending_->replier.send_raw(pending_->bytes);
  pending_.reset();
  if (topics_.empty()) inbox_.reset();
}

std::error_code Subscriber::write_messages(ReplyQueue& replies, RespVersion version) {
  for (end_pending_reply(); inbox_ && (!pending_ || pending_->earlier_messages > 0); end_pending_reply()) {
    const std::optional<dht::pubsub::Delivery> delivery =
        replies.has_room_for_message() ? inbox_->take() : std::nullopt;
    if (!delivery) return inbox_->closing_error();
    write_message(*delivery, replies, version);
    if (pending_) --pending_->earlier_messages;
  }
  return {};
}

}  // namespace dhtd::redis
