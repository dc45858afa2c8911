#include <utility>
#include <vector>

#include <dht/watch.h>

#include "base/handler_scope.h"
#include "coordination/change_request.h"
#include "coordination/watch_state.h"

namespace dht {

class Watch::Impl final : public std::enable_shared_from_this<Impl> {
 public:
  Impl(Table& table, WatchOptions options) : table_(table), state_(std::move(options), table.time_source()) {}

  Table& table() const noexcept { return table_; }
  const std::string& prefix() const noexcept { return state_.options().prefix; }
  client::ChangeRequest& request() noexcept { return request_; }

  std::optional<WatchEvent> try_next() {
    if (taken_ == events_.size()) return std::nullopt;
    return std::move(events_[taken_++]);
  }

  void next(WatchHandler handler) {
    request_.allow();
    if (std::optional<WatchEvent> event = try_next()) {
      return base::HandlerScope::give(
          [handler = std::move(handler), event = *std::move(event)]() mutable { handler({}, std::move(event)); });
    }
    read(std::move(handler));
  }

  const std::string& refusal() const noexcept { return refusal_; }

 private:
  void read(WatchHandler handler) {
    request_.send(state_.query(), [self = shared_from_this(), handler = std::move(handler)](std::error_code error,
                                                                                            ChangePage page) mutable {
      self->on_page(error, std::move(page), std::move(handler));
    });
  }

  void on_page(std::error_code error, ChangePage page, WatchHandler handler) {
    events_.clear();
    taken_ = 0;
    Status status = state_.take(error, std::move(page), events_);
    refusal_ = std::move(status.message);
    if (status) return handler(status.code, {});
    std::optional<WatchEvent> event = try_next();
    event ? handler({}, *std::move(event)) : read(std::move(handler));
  }

  Table& table_;
  client::WatchState state_;
  client::ChangeRequest request_{table_};
  std::vector<WatchEvent> events_;
  std::size_t taken_ = 0;
  std::string refusal_;
};

Watch::Watch(Table& table, WatchOptions options) : impl_(std::make_shared<Impl>(table, std::move(options))) {}

Watch::~Watch() {
  if (impl_) cancel();
}

Watch::Watch(Watch&& other) noexcept = default;

Watch& Watch::operator=(Watch&& other) noexcept {
  Watch former(std::move(other));
  std::swap(impl_, former.impl_);
  return *this;
}

void Watch::next(WatchHandler handler) {
  const std::shared_ptr<Impl> impl = impl_;  // the handler may destroy the watch
  impl->next(std::move(handler));
}

WatchEvent Watch::next(std::error_code& error) {
  error.clear();
  if (std::optional<WatchEvent> event = try_next()) return *std::move(event);
  if (!impl_->table().may_block()) {
    error = Errc::would_deadlock;
    return {};
  }
  WatchEvent result;
  WaitableEvent completion;
  next([&](std::error_code failure, WatchEvent event) {
    error = failure;
    result = std::move(event);
    completion.signal();
  });
  impl_->table().do_wait(completion);
  return result;
}

WatchEvent Watch::next() {
  std::error_code error;
  WatchEvent event = next(error);
  if (error) client::throw_watch_error(impl_->table(), {error, impl_->refusal()}, impl_->prefix());
  return event;
}

std::optional<WatchEvent> Watch::try_next() { return impl_->try_next(); }

void Watch::cancel() { impl_->request().cancel(); }

std::string Watch::explain() const { return impl_->refusal(); }

}  // namespace dht
