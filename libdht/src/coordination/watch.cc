#include <utility>
#include <vector>

#include <dht/watch.h>

#include "base/handler_scope.h"
#include "coordination/cancellable_query.h"
#include "coordination/watch_state.h"
#include "table/table_user.h"

namespace dht {

class Watch::Impl final : public base::TableUser, public std::enable_shared_from_this<Impl> {
 public:
  Impl(Table& used, WatchOptions options)
      : TableUser(used), state_(std::move(options), used.time_source()), request_(used) {}

  const std::string& prefix() const noexcept { return state_.options().prefix; }
  void cancel() {
    if (table() != nullptr) request_.cancel();
  }

  std::optional<WatchEvent> try_next() {
    if (taken_ == events_.size()) return std::nullopt;
    return std::move(events_[taken_++]);
  }

  void next(WatchHandler handler) {
    if (table() != nullptr) request_.allow();
    if (std::optional<WatchEvent> event = try_next()) {
      return base::HandlerScope::give(
          [handler = std::move(handler), event = *std::move(event)]() mutable { handler({}, std::move(event)); });
    }
    read(std::move(handler));
  }

  const std::string& refusal() const noexcept { return refusal_; }

 private:
  void read(WatchHandler handler) {
    if (table() == nullptr) return void(base::refuse(Errc::stopped, std::move(handler)));
    const ChangeQuery query = state_.query();
    expect_answer_within(client::longest_answer_time(query));
    request_.send(query, [self = shared_from_this(), handler = std::move(handler)](std::error_code error,
                                                                                   ChangePage page) mutable {
      self->on_page(error, std::move(page), std::move(handler));
    });
  }

  void on_page(std::error_code error, ChangePage page, WatchHandler handler) {
    if (table() == nullptr) return void(base::refuse(Errc::stopped, std::move(handler)));
    events_.clear();
    taken_ = 0;
    Status status = state_.take(error, std::move(page), events_);
    refusal_ = std::move(status.message);
    if (status) return handler(status.code, {});
    std::optional<WatchEvent> event = try_next();
    event ? handler({}, *std::move(event)) : read(std::move(handler));
  }

  client::WatchState state_;
  client::CancellableQuery request_;
  std::vector<WatchEvent> events_;
  std::size_t taken_ = 0;
  std::string refusal_;
};

Watch::Watch(Table& table, WatchOptions options) : impl_(base::TableUser::make<Impl>(table, std::move(options))) {}

Watch::~Watch() {
  if (impl_) impl_->is_inherited() ? base::abandon(impl_) : cancel();
}

Watch::Watch(Watch&& other) noexcept = default;

Watch& Watch::operator=(Watch&& other) noexcept {
  Watch former(std::move(other));
  std::swap(impl_, former.impl_);
  return *this;
}

void Watch::next(WatchHandler handler) {
  const std::shared_ptr<Impl> impl = impl_;  // the handler may destroy the watch
  if (impl) return impl->next(std::move(handler));
  base::refuse(Errc::stopped, std::move(handler));
}

WatchEvent Watch::next(std::error_code& error) {
  error.clear();
  if (std::optional<WatchEvent> event = try_next()) return *std::move(event);
  Table* const table = impl_ ? impl_->table() : nullptr;
  if (table == nullptr || !base::BlockingCall::is_allowed(*table)) {
    error = table != nullptr ? Errc::would_deadlock : Errc::stopped;
    return {};
  }
  base::AwaitedResult<WatchEvent> awaited;
  next(awaited.handler());
  const bool is_late = !impl_->wait_for(awaited.completion());
  if (is_late) {
    cancel();
    // The answer may have an event, which must not be lost.
    awaited.completion().set_limit(nullptr);
    awaited.completion().wait();
  }
  return awaited.take(error, is_late);
}

WatchEvent Watch::next() {
  std::error_code error;
  WatchEvent event = next(error);
  if (error) client::throw_watch_error(impl_.get(), {error, explain()}, impl_ ? impl_->prefix() : "");
  return event;
}

std::optional<WatchEvent> Watch::try_next() {
  return impl_ && !impl_->is_inherited() ? impl_->try_next() : std::nullopt;
}

void Watch::cancel() {
  if (const std::shared_ptr<Impl> impl = impl_) impl->cancel();
}

std::string Watch::explain() const {
  if (!impl_) return "the watch was moved from";
  return impl_->table() != nullptr ? impl_->refusal() : impl_->explain(Errc::stopped);
}

}  // namespace dht
