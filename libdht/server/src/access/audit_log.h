// AuditLog: logs who has changed the cluster or flushed it, and who was refused, and counts the refusals. Callers never
// pass a token, a value, or any text of a client that is not authenticated. They pass a key only for --audit-prefix.
//
// Thread rule: may be used from any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/log.h>
#include <dht/scheduler.h>
#include <dht/server_options.h>

#include "base/accounting/log_budget.h"

namespace dhtd::access {

enum class RefusalReason : std::uint8_t {
  not_loopback,  ///< the node has no tokens, and the client is on another machine
  tls_required,
  no_token,
  unknown_token,
  role,
  prefix,
  web_page,
  tls_error,
  unauthenticated_connection,  ///< closed, because it was too old or one of too many
  too_many_connections,
  request_memory,
  too_slow,
  malformed,
};
inline constexpr auto kRefusalReasonNames = std::to_array<std::string_view>(
    {"not_loopback", "tls_required", "no_token", "unknown_token", "role", "prefix", "web_page", "tls_error",
     "unauthenticated_connection", "too_many_connections", "request_memory", "too_slow", "malformed"});
static_assert(kRefusalReasonNames.size() == static_cast<std::size_t>(RefusalReason::malformed) + 1);

class AuditLog {
 public:
  AuditLog(dht::LogSink log, std::function<dht::Instant()> now, std::vector<std::string> prefixes = {})
      : log_(std::move(log)), now_(std::move(now)), prefixes_(std::move(prefixes)) {}

  /// Of the keys whose changes are logged: see AuditedTable.
  const std::vector<std::string>& prefixes() const noexcept { return prefixes_; }

  /// Logs an action with its result. `subject` says what and who. No LogBudget limits these lines.
  void log_result(std::string_view subject, std::string_view failure = {}, std::string_view detail = {}) const {
    std::string line(subject);
    line.append(failure.empty() ? " is done" : " has failed: ").append(failure);
    log_change(detail.empty() ? line : line.append(" (").append(detail).append(")"));
  }
  /// Logs that an action begins, because the node may end before the result. Returns the subject for `log_result`.
  std::string log_request(std::string_view what, std::string_view who) const {
    std::string subject = subject_of(what, who);
    log_change(subject);
    return subject;
  }
  static std::string subject_of(std::string_view what, std::string_view who) {
    return std::string(what).append(" requested by ").append(who);
  }

  /// Counts and logs. Each reason has its own LogBudget, so a flood of one kind hides no other kind.
  void log_refusal(RefusalReason reason, std::string_view who, std::string_view what) {
    count_refusal(reason);
    const auto index = static_cast<std::size_t>(reason);
    std::string line = "access refused (";
    line.append(kRefusalReasonNames[index]).append(") to ").append(who).append(": ").append(what);
    budgets_[index].write(log_, now_().since_start, dht::LogLevel::warning, std::move(line));
  }
  void count_refusal(RefusalReason reason) noexcept { ++refusals_[static_cast<std::size_t>(reason)]; }
  std::uint64_t refusals(RefusalReason reason) const noexcept { return refusals_[static_cast<std::size_t>(reason)]; }

 private:
  void log_change(std::string_view line) const {
    log_(dht::LogLevel::info, std::string(dht::kAuditLinePrefix).append(line));
  }

  const dht::LogSink log_;
  const std::function<dht::Instant()> now_;
  const std::vector<std::string> prefixes_;
  std::array<std::atomic<std::uint64_t>, kRefusalReasonNames.size()> refusals_{};
  std::array<dht::base::LogBudget, kRefusalReasonNames.size()> budgets_{};
};

}  // namespace dhtd::access
