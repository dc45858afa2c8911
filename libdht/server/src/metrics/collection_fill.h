// CollectionFill: warns in the log while a hash, set or sorted set is near the size limit of a value, because some
// clients hide the error of a full one.
//
// Thread rule: call `check` from one thread at a time, and `ratio` from any thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include <dht/log.h>
#include <dht/scheduler.h>

namespace dhtd::metrics {

class CollectionFill {
 public:
  CollectionFill(std::size_t max_value_bytes, dht::LogSink log)
      : max_value_bytes_(max_value_bytes), log_(std::move(log)) {}

  double ratio(std::size_t bytes) const noexcept {
    return static_cast<double>(bytes) / static_cast<double>(max_value_bytes_);
  }

  /// The line names no key, because keys may be secrets.
  void check(std::size_t largest_bytes, dht::Instant now) {
    if (ratio(largest_bytes) < kWarningRatio || (warned_at_ && now - *warned_at_ < kBetweenWarnings)) return;
    warned_at_ = now;
    log_(dht::LogLevel::warning,
         fmt::format(
             "a hash, set or sorted set is nearly full: it has {} of {} bytes (option --max-value-bytes). At the "
             "limit, additions fail. 'dht top' lists its key among the largest values while it is in use. Remove "
             "elements, spread them over several keys, or raise the limit.",
             largest_bytes, max_value_bytes_));
  }

 private:
  static constexpr double kWarningRatio = 0.8;
  static constexpr std::chrono::minutes kBetweenWarnings{10};

  const std::size_t max_value_bytes_;
  const dht::LogSink log_;
  std::optional<dht::Instant> warned_at_;
};

}  // namespace dhtd::metrics
