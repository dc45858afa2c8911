// Subscription and Table::publish: the public face of a Broker.
#include <algorithm>
#include <atomic>
#include <mutex>
#include <utility>

#include <dht/subscription.h>

#include "pubsub/broker.h"
#include "pubsub/effects.h"
#include "table/table_user.h"
#include "table/time_budget.h"

namespace dht {
namespace {

using pubsub::Topic;
using pubsub::TopicKind;

std::vector<Topic> topics_in(const SubscriptionOptions& options) {
  std::vector<Topic> topics;
  const auto add = [&topics](TopicKind kind, const std::vector<std::string>& names) {
    for (const std::string& name : names)
      topics.push_back({kind, name});
  };
  add(TopicKind::channel, options.channels);
  add(TopicKind::pattern, options.patterns);
  add(TopicKind::shard_channel, options.shard_channels);
  std::ranges::sort(topics);
  topics.erase(std::unique(topics.begin(), topics.end()), topics.end());
  return topics;
}

ChannelMessage copy_of(const pubsub::Delivery& delivery, pubsub::HiddenBytes hidden) {
  return {delivery.message->channel.substr(hidden.of_channel), delivery.message->payload,
          delivery.pattern ? std::optional(delivery.pattern->substr(hidden.of_pattern)) : std::nullopt};
}

[[noreturn]] void throw_subscription_error(const base::TableUser* user, std::error_code error) {
  if (user != nullptr && user->table() == nullptr) throw std::system_error(error, user->explain(error));
  throw std::system_error(error,
                          error == Errc::overloaded
                              ? "the subscription has ended, because its unread messages were over max_unread_bytes"
                              : "subscription");
}

}  // namespace

class Subscription::Impl final : public base::TableUser {
 public:
  Impl(Table& used, const SubscriptionOptions& options)
      : TableUser(used), broker_(pubsub::broker_of(used)), topics_(topics_in(options)) {}

  static void subscribe(const std::shared_ptr<Impl>& self, const SubscriptionOptions& options,
                        pubsub::ConfirmHandler handler) {
    self->inbox_ = std::make_shared<pubsub::Inbox>(options.max_unread_bytes, [weak = std::weak_ptr(self)] {
      if (const auto impl = weak.lock()) impl->answer();
    });
    if (self->topics_.empty()) self->broker_ = std::make_shared<pubsub::RefusingBroker>(Errc::invalid_argument);
    self->broker_->subscribe(self->inbox_, self->topics_, options.deadline, std::move(handler));
  }
  void unsubscribe() {
    if (!is_unsubscribed_.exchange(true)) broker_->unsubscribe(*inbox_, topics_);
  }

  pubsub::Inbox& inbox() const noexcept { return *inbox_; }

  /// Returns the number of this call, for `interrupt`.
  std::uint64_t wait(MessageHandler handler) {
    const std::lock_guard lock(mutex_);
    handler_ = std::move(handler);
    return ++calls_;
  }

  /// Calls the waiting handler, if there is news for it.
  void answer() {
    pubsub::Effects effects;
    const std::lock_guard lock(mutex_);
    if (!handler_) return;
    if (const std::optional<pubsub::Delivery> delivery = inbox_->take())
      return effects.call(std::move(handler_), std::error_code(), copy_of(*delivery, inbox_->hidden()));
    if (const std::error_code error = inbox_->closing_error())
      effects.call(std::move(handler_), error, ChannelMessage());
  }

  void interrupt(std::error_code error, std::optional<std::uint64_t> only_call = {}) {
    pubsub::Effects effects;
    const std::lock_guard lock(mutex_);
    if (handler_ && only_call.value_or(calls_) == calls_) effects.call(std::move(handler_), error, ChannelMessage());
  }

 private:
  /// The broker of a Client cannot be called after the client's end.
  void on_table_end() noexcept override {
    unsubscribe();
    pubsub::Effects effects;
    inbox_->close(Errc::stopped, effects);
  }

  std::shared_ptr<pubsub::Broker> broker_;
  const std::vector<Topic> topics_;
  std::shared_ptr<pubsub::Inbox> inbox_;
  std::atomic<bool> is_unsubscribed_ = false;

  std::mutex mutex_;  // guards the members below
  MessageHandler handler_;
  std::uint64_t calls_ = 0;
};

Subscription::Subscription() noexcept = default;

Subscription::Subscription(Table& table, const SubscriptionOptions& options) {
  std::error_code error;
  *this = base::BlockingCall::run<Subscription>(table, options.deadline, Errc::not_applied, error, [&](auto handler) {
    open(table, options, std::move(handler));
    return OperationId{0};
  });
  if (error) throw_table_error(table, error, "subscribing", {});
}

void Subscription::open(Table& table, const SubscriptionOptions& options, OpenHandler handler) {
  Subscription opened;
  const auto impl = opened.impl_ = base::TableUser::make<Impl>(table, options);
  Impl::subscribe(impl, options,
                  [opened = std::move(opened), handler = std::move(handler)](std::error_code error) mutable {
                    if (error) opened = {};
                    handler(error, std::move(opened));
                  });
}

Subscription::~Subscription() {
  if (!impl_) return;
  if (impl_->is_inherited()) {
    base::abandon(impl_);
    return;
  }
  impl_->unsubscribe();
  cancel();
}

Subscription::Subscription(Subscription&& other) noexcept = default;

Subscription& Subscription::operator=(Subscription&& other) noexcept {
  Subscription former(std::move(other));
  std::swap(impl_, former.impl_);
  return *this;
}

void Subscription::next(MessageHandler handler) {
  const std::shared_ptr<Impl> impl = impl_;  // the handler may destroy the subscription
  if (!impl || impl->is_inherited()) return void(base::refuse(Errc::stopped, std::move(handler)));
  impl->wait(std::move(handler));
  impl->answer();
}

ChannelMessage Subscription::await_message(std::optional<std::chrono::milliseconds> time, std::error_code& error) {
  error.clear();
  if (std::optional<ChannelMessage> message = try_next()) return *std::move(message);
  Table* const table = impl_ ? impl_->table() : nullptr;
  if (table == nullptr || !base::BlockingCall::is_allowed(*table)) {
    error = table != nullptr ? Errc::would_deadlock : Errc::stopped;
    return {};
  }
  Scheduler* const timers = table->time_source();
  ChannelMessage result;
  WaitableEvent completion;
  const std::uint64_t call = impl_->wait([&](std::error_code failure, ChannelMessage message) {
    error = failure;
    result = std::move(message);
    completion.signal();
  });
  impl_->answer();
  std::unique_ptr<Scheduler::Timer> timer;
  if (time && (timers == nullptr || time->count() <= 0)) {
    impl_->interrupt(time->count() <= 0 ? make_error_code(Errc::unchanged)
                                        : make_error_code(std::errc::operation_not_supported));
  } else if (time) {
    timer = timers->call_later(std::min(*time, base::kLongestTime),
                               [impl = impl_, call] { impl->interrupt(Errc::unchanged, call); });
  }
  if (time && !base::BlockingCall::wait(*table, completion, *time)) impl_->interrupt(Errc::unchanged, call);
  if (!completion.is_done()) base::BlockingCall::wait(*table, completion, nullptr);
  return result;
}

ChannelMessage Subscription::next(std::error_code& error) { return await_message(std::nullopt, error); }

ChannelMessage Subscription::next() {
  std::error_code error;
  ChannelMessage message = next(error);
  if (error) throw_subscription_error(impl_.get(), error);
  return message;
}

std::optional<ChannelMessage> Subscription::next(std::chrono::milliseconds time) {
  std::error_code error;
  ChannelMessage message = await_message(time, error);
  if (error == Errc::unchanged) return std::nullopt;
  if (error) throw_subscription_error(impl_.get(), error);
  return message;
}

std::optional<ChannelMessage> Subscription::try_next() {
  const std::optional<pubsub::Delivery> delivery =
      impl_ && !impl_->is_inherited() ? impl_->inbox().take() : std::nullopt;
  return delivery ? std::optional(copy_of(*delivery, impl_->inbox().hidden())) : std::nullopt;
}

void Subscription::cancel() {
  if (const std::shared_ptr<Impl> impl = impl_; impl && !impl->is_inherited()) impl->interrupt(Errc::cancelled);
}

void Table::publish(std::string_view channel, std::string_view payload, const PublishOptions& options,
                    PublishHandler handler) {
  const TopicKind kind = options.is_sharded ? TopicKind::shard_channel : TopicKind::channel;
  pubsub::broker_of(*this)->publish({kind, std::string(channel), std::string(payload)}, options.deadline,
                                    std::move(handler));
}

std::uint64_t Table::publish(std::string_view channel, std::string_view payload, const PublishOptions& options,
                             std::error_code& error) {
  return base::BlockingCall::run<std::uint64_t>(*this, options.deadline, Errc::outcome_unknown, error,
                                                [&](auto handler) {
                                                  publish(channel, payload, options, std::move(handler));
                                                  return OperationId{0};
                                                });
}

std::uint64_t Table::publish(std::string_view channel, std::string_view payload, const PublishOptions& options) {
  std::error_code error;
  const std::uint64_t receivers = publish(channel, payload, options, error);
  const bool is_unknown = error == Errc::outcome_unknown;
  if (error)
    throw_table_error(*this, error, is_unknown ? "publishing, which may have reached some subscribers" : "publishing",
                      {});
  return receivers;
}

}  // namespace dht
