// RequestMeter: counts and times the requests of one protocol on one worker. RequestMetrics: the sum of all meters of a
// protocol.
//
// Reading the clock costs more than counting. So a meter reads it only twice for each *step* of its worker: a task in
// which the worker handles requests and writes answers. All requests that begin in a step get the start time of the
// step's first request. All requests that are answered in a step get the step's end time.
//
// Thread rule: only its worker changes a RequestMeter. All const methods and `add_meter` may be called from any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/log.h>
#include <dht/metrics.h>
#include <dht/scheduler.h>

#include "activity/client.h"
#include "base/accounting/log_budget.h"

namespace dhtd::metrics {

enum class RequestResult : std::uint8_t {
  ok,
  not_found,
  rejected,     ///< the request is wrong, or its condition does not hold
  denied,       ///< by access control
  unavailable,  ///< not carried out; may be sent again
  outcome_unknown,
  full,
};
inline constexpr auto kResultNames = std::to_array<std::string_view>(
    {"ok", "not_found", "rejected", "denied", "unavailable", "outcome_unknown", "full"});

struct OperationLabel {
  std::string_view name;
  bool is_timed = true;  ///< false if the request is meant to take long, such as a join
};

struct MeterOptions {
  std::function<dht::Instant()> now;
  dht::Duration slow = dht::Duration::max();  ///< a request that takes longer is logged, also without its client
  dht::LogSink log{};
};

class RequestMeter {
 public:
  struct Ticket {
    dht::Instant began{};
    std::size_t operation = 0;

    bool operator==(const Ticket&) const = default;
  };

  /// `protocol` and `operations` must be static.
  RequestMeter(std::string_view protocol, std::span<const OperationLabel> operations, MeterOptions options)
      : protocol_(protocol),
        operations_(operations),
        options_(std::move(options)),
        counts_(operations.size()),
        times_us_(operations.size()) {}

  /// `operation` is an index into `operations`.
  Ticket begin(std::size_t operation) {
    if (!step_began_) step_began_ = options_.now();
    return {*step_began_, operation};
  }
  void end(const Ticket& ticket, RequestResult result) {
    add(counts_[ticket.operation][static_cast<std::size_t>(result)], 1);
    if (ended_.empty() || ended_.back().ticket != ticket) ended_.push_back({ticket});
    ++ended_.back().count;
    last_result_ = result;
  }
  /// Tells `client` if the request that has ended last was slow. Only then it calls `key_of` for the ShownKey. For
  /// `rest` see `Client::add_slow`. This reads the clock, so call it only for a request that may have been slow.
  template <typename KeyOf>
  void time_last(activity::Client& client, dht::base::DelayCause rest, KeyOf key_of) {
    if (ended_.empty() || !operations_[ended_.back().ticket.operation].is_timed) return;
    const dht::Instant now = options_.now();
    const Ticket& ticket = ended_.back().ticket;
    if (!client.activity().is_slow(now - ticket.began) || !client.admit_slow(now - ticket.began)) return;
    if (now - ticket.began > options_.slow) ++ended_.back().logged;
    client.add_slow({.protocol = protocol_,
                     .operation = operations_[ticket.operation].name,
                     .result = kResultNames[static_cast<std::size_t>(last_result_)],
                     .key = key_of(),
                     .duration = now - ticket.began},
                    now, rest);
  }
  void end_step() {
    step_began_.reset();
    if (!ended_.empty()) time_ended_requests();
  }
  void add_connections(std::int64_t count) noexcept { connections_ += count; }

  std::string_view protocol() const noexcept { return protocol_; }
  const OperationLabel& label_of(std::size_t operation) const noexcept { return operations_[operation]; }
  std::string name_of(std::size_t operation) const {
    return std::string(protocol_) + ' ' + std::string(operations_[operation].name);
  }
  std::uint64_t count(std::size_t operation, RequestResult result) const noexcept {
    return counts_[operation][static_cast<std::size_t>(result)].load(std::memory_order_relaxed);
  }
  std::chrono::microseconds time_of(std::size_t operation) const noexcept {
    return std::chrono::microseconds(times_us_[operation].load());
  }
  const dht::DurationHistogram& durations() const noexcept { return durations_; }
  std::int64_t connections() const noexcept { return connections_; }

 private:
  struct EndedRequests {
    Ticket ticket;
    std::uint32_t count = 0;
    std::uint32_t logged = 0;
  };

  /// Only one thread writes, so no locked instruction is needed.
  static void add(std::atomic<std::uint64_t>& sum, std::uint64_t amount) noexcept {
    sum.store(sum.load(std::memory_order_relaxed) + amount, std::memory_order_relaxed);
  }
  void time_ended_requests();

  const std::string_view protocol_;
  const std::span<const OperationLabel> operations_;
  const MeterOptions options_;
  std::optional<dht::Instant> step_began_;
  RequestResult last_result_{};
  std::vector<EndedRequests> ended_;  ///< in this step
  std::vector<std::array<std::atomic<std::uint64_t>, kResultNames.size()>> counts_;
  std::vector<std::atomic<std::uint64_t>> times_us_;
  dht::DurationHistogram durations_;
  std::atomic<std::int64_t> connections_ = 0;
  dht::base::LogBudget slow_lines_;
};

class RequestMetrics {
 public:
  /// The arguments are those of each RequestMeter.
  RequestMetrics(std::string_view protocol, std::span<const OperationLabel> operations, MeterOptions options)
      : protocol_(protocol), operations_(operations), options_(std::move(options)) {}

  std::shared_ptr<RequestMeter> add_meter();

  std::string_view protocol() const noexcept { return protocol_; }
  std::span<const OperationLabel> operations() const noexcept { return operations_; }
  /// Has one count for each RequestResult.
  using Counts = std::array<std::uint64_t, kResultNames.size()>;
  Counts counts(std::size_t operation) const;
  /// The durations of all requests of this operation together.
  std::chrono::microseconds time_of(std::size_t operation) const;
  void add_durations_to(dht::DurationHistogram& sum) const;
  std::int64_t connections() const;

 private:
  const std::string_view protocol_;
  const std::span<const OperationLabel> operations_;
  const MeterOptions options_;
  mutable std::mutex mutex_;
  std::vector<std::shared_ptr<RequestMeter>> meters_;
};

}  // namespace dhtd::metrics
