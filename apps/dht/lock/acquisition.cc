#include "lock/acquisition.h"

#include <algorithm>
#include <limits>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include <dht/collections.h>

#include "interrupt_notice.h"
#include "lock/uptime.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// Short, because only the end of a wait shows that the node is still there.
constexpr double kLongestLockWaitS = 5;
/// With --hold the job has one chance in its period, so a late start is better than none.
constexpr double kOutagePatienceWithHoldS = 600;
/// The part of the TTL that a write may take. The command must not start with too little time for a renewal.
constexpr double kSlowestWrite = 1.0 / 3;

/// The values of dht and of dht::Lock end in a word of 16 hexadecimal digits.
bool is_lock_value(const std::string& value) {
  const std::string word = value.substr(value.rfind(' ') + 1);
  return word.size() == 16 && word.find_first_not_of("0123456789abcdef") == std::string::npos;
}

/// Throws if the entry cannot be a lock. A lock that is built by hand looks like any other string with a TTL.
std::string describe_holder(const NodeAnswer& entry) {
  constexpr const char* kAdvice = "It was not changed. Give the lock a key of its own.";
  if (dht::type_of(entry.body) != dht::ValueType::string)
    throw CommandError(ExitCode::refused, fmt::format("The key has a collection, which is not a lock. {}", kAdvice));
  if (entry.ttl.empty()) {
    throw CommandError(ExitCode::refused,
                       fmt::format("The key has an entry without a TTL, which is not a lock. {}", kAdvice));
  }
  if (is_lock_value(entry.body))
    return fmt::format("The lock is held by \"{}\", for {} s unless it is renewed or released.",
                       shortened(printable(entry.body), 80), entry.ttl);
  return fmt::format("The key has data or a lock of another program, which expires in {} s.", entry.ttl);
}

/// A write may be applied after dht has given up. With the TTL of --hold it would keep all hosts from the job, so that
/// TTL is sent only to a cluster that has just answered.
bool take_lock(EntryLock& lock, const Invocation& call, InterruptNotice& notice) {
  const auto write = [&](double ttl_s) {
    notice.set(fmt::format("{} The lock may stay for up to {} s.", kNotStarted, ttl_s));
    return lock.write(ttl_s);
  };
  if (!write(call.lock_ttl_s)) return false;
  return call.lock_hold_s <= call.lock_ttl_s || write(call.lock_hold_s);
}

}  // namespace

double acquire_lock(std::optional<EntryLock>& lock, const Invocation& call) {
  constexpr double kNever = std::numeric_limits<double>::infinity();
  InterruptNotice notice(kNotStarted);
  const double give_up_s = uptime_s() + call.server.timeout_s.value_or(kNever);
  // `--timeout 0` skips the job because another host runs it, which an outage does not show.
  const bool has_time_limit = call.server.timeout_s.value_or(0) > 0;
  const double outage_patience_s = call.lock_hold_s > 0 ? kOutagePatienceWithHoldS : kDefaultTimeoutS;
  double outage_since_s = kNever;
  for (bool has_told = call.quiet;;) {
    try {
      if (!lock) lock.emplace(call);
      const double sent_s = uptime_s();
      if (take_lock(*lock, call, notice)) {
        if (uptime_s() < sent_s + kSlowestWrite * call.lock_ttl_s) return sent_s;
        throw CommandError(ExitCode::unavailable, "The cluster answers too slowly for this --ttl.");
      }
      notice.set(kNotStarted);
      outage_since_s = kNever;
      if (lock->entry().version == "0") continue;
      const std::string taken = describe_holder(lock->entry());
      const double left_s = give_up_s - uptime_s();
      // With --quiet, cron sends no mail from the hosts that did not get the lock.
      const bool is_silent = call.quiet && is_lock_value(lock->entry().body);
      if (left_s <= 0) throw CommandError(ExitCode::lock_is_taken, is_silent ? "" : taken);
      if (!std::exchange(has_told, true)) print_notice(taken + " Waiting.");
      lock->await_change(std::clamp(left_s, 0.01, kLongestLockWaitS));
    } catch (const CommandError& error) {
      const bool is_new_outage = outage_since_s == kNever;
      if (is_new_outage) outage_since_s = uptime_s();
      const bool is_over = uptime_s() >= (has_time_limit ? give_up_s : outage_since_s + outage_patience_s);
      // If no node has answered yet, --server is probably wrong.
      const bool may_retry = error.is_temporary() && (lock || call.lock_hold_s > 0);
      if (!may_retry || is_over) throw;
      if (is_new_outage && !call.quiet) print_notice(fmt::format("{} Retrying.", error.what()));
      std::this_thread::sleep_for(kPollInterval);
    }
  }
}

}  // namespace dht_tool
