#include "metrics/request_metrics.h"

#include <fmt/format.h>

namespace dhtd::metrics {

void RequestMeter::time_ended_requests() {
  const dht::Instant now = options_.now();
  for (const auto& [ticket, count, logged] : ended_) {
    const OperationLabel& operation = operations_[ticket.operation];
    const dht::Duration duration = now - ticket.began;
    add(times_us_[ticket.operation], count * static_cast<std::uint64_t>(duration / std::chrono::microseconds(1)));
    if (!operation.is_timed) continue;
    durations_.add(duration, count);
    if (duration <= options_.slow || logged >= count) continue;
    slow_lines_.write(options_.log, now.since_start, dht::LogLevel::warning,
                      fmt::format("slow request: {} {} took {:.3f} ms{}", protocol_, operation.name,
                                  std::chrono::duration<double, std::milli>(duration).count(),
                                  count > logged + 1 ? fmt::format(" ({} times)", count - logged) : ""));
  }
  ended_.clear();
}

std::shared_ptr<RequestMeter> RequestMetrics::add_meter() {
  const std::lock_guard lock(mutex_);
  return meters_.emplace_back(std::make_shared<RequestMeter>(protocol_, operations_, options_));
}

RequestMetrics::Counts RequestMetrics::counts(std::size_t operation) const {
  const std::lock_guard lock(mutex_);
  Counts sums{};
  for (const auto& meter : meters_) {
    for (std::size_t result = 0; result < sums.size(); ++result)
      sums[result] += meter->count(operation, static_cast<RequestResult>(result));
  }
  return sums;
}

std::chrono::microseconds RequestMetrics::time_of(std::size_t operation) const {
  const std::lock_guard lock(mutex_);
  std::chrono::microseconds sum{0};
  for (const auto& meter : meters_)
    sum += meter->time_of(operation);
  return sum;
}

void RequestMetrics::add_durations_to(dht::DurationHistogram& sum) const {
  const std::lock_guard lock(mutex_);
  for (const auto& meter : meters_)
    sum.add(meter->durations());
}

std::int64_t RequestMetrics::connections() const {
  const std::lock_guard lock(mutex_);
  std::int64_t sum = 0;
  for (const auto& meter : meters_)
    sum += meter->connections();
  return sum;
}

}  // namespace dhtd::metrics
