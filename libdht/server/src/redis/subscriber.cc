#include "redis/subscriber.h"

#include <utility>

#include <dht/subscription.h>

#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kTopicsInSlice = 128;
constexpr const char* kNoMemoryForWatches =
    "TRYAGAIN nothing was subscribed, because there is no memory for more keyspace notifications (option "
    "--max-request-memory). Use one pattern for many keys.";

std::deque<Topic> topics_in(TopicKind kind, Arguments names) {
  std::deque<Topic> topics;
  for (const std::string_view name : names)
    topics.push_back({kind, std::string(name)});
  return topics;
}

/// A token may get the notifications of its keys, although the broker refuses it their channels.
std::vector<Topic> topics_for_broker(std::vector<Topic> topics, const access::Account& account) {
  std::erase_if(topics, [&account](const Topic& topic) {
    return topic.kind == TopicKind::channel && is_only_for_notifications(topic) && !account.may_use(topic.name);
  });
  return topics;
}

Topic topic_of(const dht::pubsub::Delivery& delivery) {
  return delivery.pattern ? Topic{TopicKind::pattern, *delivery.pattern}
                          : Topic{delivery.message->kind, delivery.message->channel};
}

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
                           std::shared_ptr<dht::pubsub::Broker> broker, access::Account& account,
                           std::chrono::milliseconds deadline, Replier replier) {
  if (!inbox_) {
    doubtful_messages_ = 0;
    broker_ = broker;
    inbox_ = std::make_shared<dht::pubsub::Inbox>(dht::kDefaultMaxUnreadBytes, [weak = host_.weak_from_this()] {
      if (const auto host = weak.lock()) host->resume_later();
    });
  }
  PendingReply& pending = pending_.emplace(PendingReply{std::move(replier), command, topics_in(kind, names)});
  pending.broker = std::move(broker);
  pending.account = &account;
  pending.deadline = deadline;
  pending.earlier_messages = inbox_->size();
  add_slice();
}

void Subscriber::add_slice() {
  if (!pending_) return;
  std::vector<Topic> added;
  for (std::size_t left = kTopicsInSlice; left > 0 && !pending_->due.empty(); --left, pending_->due.pop_front()) {
    const Topic& topic = pending_->due.front();
    if (topics_.insert(topic).second) {
      added.push_back(pending_->added.emplace_back(topic));
      topic_bytes_ += topic.memory_bytes();
      if (topic.kind == TopicKind::shard_channel) ++shard_channels_;
    }
    write_confirmation(topic.kind, topic.name);
  }
  const std::vector<Topic> published = topics_for_broker(added, *pending_->account);
  auto on_subscribed = [this, host = host_.shared_from_this(),
                        added = std::move(added)](std::error_code error) mutable {
    host->post([this, error, added = std::move(added)] {
      if (error) return confirm_slice(message_error_text(error));
      watch_slice(added);
    });
  };
  pending_->broker->subscribe(inbox_, published, pending_->deadline, std::move(on_subscribed));
}

void Subscriber::watch_slice(const std::vector<Topic>& added) {
  if (!pending_) return;
  try {
    for (const Topic& topic : added) {
      const bool is_watched = notifier_.add(topic, inbox_, *pending_->account);
      if (is_watched && !host_.memory().try_keep(held_bytes())) throw CommandError(kNoMemoryForWatches);
    }
  } catch (const CommandError& error) {
    return confirm_slice(error.what());
  }
  notifier_.confirm([this](std::string error) { confirm_slice(std::move(error)); });
}

void Subscriber::confirm_slice(std::string error) {
  if (!pending_) return;
  if (!error.empty()) {
    pending_->error = std::move(error);
    pending_->due = std::move(pending_->added);
    return remove_slice();
  }
  pending_->is_confirmed = pending_->due.empty();
  if (!pending_->is_confirmed) add_slice();
}

void Subscriber::unsubscribe(std::string_view command, TopicKind kind, Arguments names, Replier replier) {
  pending_.emplace(PendingReply{std::move(replier), command, topics_in(kind, names)});
  for (auto at = topics_.lower_bound({kind}); names.empty() && at != topics_.end() && at->kind == kind; ++at)
    pending_->due.push_back(*at);
  if (pending_->due.empty()) write_confirmation(kind, std::nullopt);
  remove_slice();
}

void Subscriber::remove_slice() {
  if (!pending_) return;
  std::vector<Topic> removed;
  for (; removed.size() < kTopicsInSlice && !pending_->due.empty(); pending_->due.pop_front()) {
    const Topic& topic = removed.emplace_back(std::move(pending_->due.front()));
    if (topics_.erase(topic) != 0) {
      notifier_.remove(topic);
      topic_bytes_ -= topic.memory_bytes();
      if (topic.kind == TopicKind::shard_channel) --shard_channels_;
    }
    write_confirmation(topic.kind, topic.name);
  }
  if (inbox_) broker_->unsubscribe(*inbox_, removed);
  if (!pending_->due.empty()) return host_.post([this] { remove_slice(); });
  if (!pending_->error.empty()) {
    pending_->bytes = error_reply(pending_->error);
    doubtful_messages_ = inbox_ ? inbox_->size() : 0;
  }
  if (inbox_ && pending_->error.empty()) pending_->earlier_messages = inbox_->size();
  pending_->is_confirmed = true;
  host_.resume_later();
}

void Subscriber::clear() {
  notifier_.clear();
  if (inbox_) {
    ended_.push_back({broker_, std::move(inbox_), std::exchange(topics_, {})});
    ended_bytes_ += topic_bytes_;
    remove_ended_slice();
    remove_ended_later();
  }
  shard_channels_ = topic_bytes_ = 0;
  pending_.reset();
}

Subscriber::~Subscriber() {
  if (inbox_) ended_.push_back({broker_, inbox_, std::move(topics_)});
  while (!ended_.empty())
    remove_ended_slice();
}

void Subscriber::remove_ended_slice() {
  if (ended_.empty()) return;
  Ended& ended = ended_.back();
  std::vector<Topic> removed;
  while (removed.size() < kTopicsInSlice && !ended.topics.empty())
    removed.push_back(std::move(ended.topics.extract(ended.topics.begin()).value()));
  ended.broker->unsubscribe(*ended.inbox, removed);
  if (ended.topics.empty()) ended_.pop_back();
  if (ended_.empty()) ended_bytes_ = 0;
}

void Subscriber::remove_ended_later() {
  if (ended_.empty()) return;
  dht::pubsub::Effects effects;
  ended_.back().inbox->close(dht::Errc::cancelled, effects);
  host_.post([this] {
    remove_ended_slice();
    remove_ended_later();
  });
}

void Subscriber::write_confirmation(TopicKind kind, std::optional<std::string_view> name) {
  if (!pending_) return;
  ReplyWriter out(pending_->bytes, pending_->replier.version());
  out.push(3).bulk(pending_->command);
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
    if (doubtful_messages_ == 0 || topics_.contains(topic_of(*delivery))) write_message(*delivery, replies, version);
    if (doubtful_messages_ > 0) --doubtful_messages_;
    if (pending_) --pending_->earlier_messages;
  }
  return {};
}

}  // namespace dhtd::redis
