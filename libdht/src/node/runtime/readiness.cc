#include "node/runtime/readiness.h"

#include <memory>
#include <mutex>
#include <utility>

#include "base/handler_scope.h"
#include "table/table_user.h"

namespace dht::node {
namespace {

class ReadinessPoll final : public base::TableUser, public std::enable_shared_from_this<ReadinessPoll> {
 public:
  struct Call {
    Function<std::optional<std::error_code>()> look;
    std::stop_token stop;
    Function<void(std::error_code)> handler;
  };

  ReadinessPoll(Table& used, std::chrono::milliseconds timeout, Call call)
      : TableUser(used), timers_(*used.time_source()), budget_(&timers_, timeout), call_(std::move(call)) {}

  void poll() {
    std::unique_lock lock(mutex_);
    if (!call_.handler) return;
    std::optional<std::error_code> result = table() != nullptr ? call_.look() : make_error_code(Errc::stopped);
    if (!result && call_.stop.stop_requested()) result = Errc::cancelled;
    if (!result && budget_.is_spent()) result = std::make_error_code(std::errc::timed_out);
    timer_ = result ? nullptr : timers_.call_later(kInterval, [self = shared_from_this()] { self->poll(); });
    if (!result) return;
    Function<void()> answer = [handler = std::move(call_.handler), error = *result]() mutable { handler(error); };
    lock.unlock();
    base::HandlerScope::give(std::move(answer));
  }

 private:
  static constexpr std::chrono::milliseconds kInterval{5};

  void on_table_end() noexcept override { poll(); }

  Scheduler& timers_;
  const base::TimeBudget budget_;
  std::mutex mutex_;  // guards the members below
  Call call_;
  std::unique_ptr<Scheduler::Timer> timer_;
};

}  // namespace

void poll_readiness(Table& table, Function<std::optional<std::error_code>()> look, std::chrono::milliseconds timeout,
                    const std::stop_token& stop, Function<void(std::error_code)> handler) {
  base::TableUser::make<ReadinessPoll>(table, timeout, ReadinessPoll::Call{std::move(look), stop, std::move(handler)})
      ->poll();
}

}  // namespace dht::node
