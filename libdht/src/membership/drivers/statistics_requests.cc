#include "membership/drivers/statistics_requests.h"

#include <utility>

namespace dht::cluster {

namespace {

/// An operator who asks for the status should not wait long for a leader that has just died.
constexpr Duration kStatisticsTimeout = std::chrono::milliseconds(500);

}  // namespace

void StatisticsRequests::add(StatisticsHandler handler) {
  std::unique_lock lock(mutex_);
  if (is_stopped_) {
    lock.unlock();
    return handler(Errc::stopped, nullptr);
  }
  waiting_.push_back(std::move(handler));
  if (waiting_.size() > 1) return;
  lock.unlock();
  member_.scheduler().post([this] { ask(); });
}

void StatisticsRequests::stop() {
  std::deque<StatisticsHandler> handlers;
  {
    std::lock_guard lock(mutex_);
    is_stopped_ = true;
    handlers.swap(waiting_);
  }
  for (StatisticsHandler& handler : handlers)
    handler(Errc::stopped, nullptr);
}

void StatisticsRequests::ask() {
  const auto on_answer = [this](std::error_code, const wire::Answer& given) {
    std::unique_lock lock(mutex_);
    const std::size_t count = waiting_.size();
    lock.unlock();
    if (count > 0) answer(count, given.statistics);
  };
  const ClusterMapPtr map = member_.map();
  wire::Call call = member_.make_call(wire::CallKind::statistics);
  if (map->leader == member_.id())
    return leader_.on_call(std::move(call), [on_answer](const wire::Answer& given) { on_answer({}, given); });
  member_.calls().call(*map, map->leader, std::move(call), kStatisticsTimeout, on_answer);
}

void StatisticsRequests::answer(std::size_t count, const ClusterStatisticsPtr& statistics) {
  std::unique_lock lock(mutex_);
  StatisticsHandler handler = std::move(waiting_.front());
  waiting_.pop_front();
  const bool has_more = !waiting_.empty();
  lock.unlock();
  if (has_more) {
    member_.scheduler().post([this, count, statistics] { count > 1 ? answer(count - 1, statistics) : ask(); });
  }
  handler(statistics ? std::error_code() : Errc::unreachable, statistics);
}

}  // namespace dht::cluster
