// The command `lock`: runs a command while it holds a lock.
#include <algorithm>
#include <cstdlib>
#include <functional>
#include <future>
#include <limits>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <sys/wait.h>

#include <dht/collections.h>

#include "commands/commands.h"
#include "entry_lock.h"
#include "guarded_command.h"
#include "interrupt_notice.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

// Parts of the TTL, counted from the sending of the last successful write. As for dht::Lock, the last fifth covers an
// early expiry, and clocks of different rates.
constexpr double kRenewAfter = 1.0 / 5;
constexpr double kTerminateAfter = 2.0 / 3;
constexpr double kKillAfter = 4.0 / 5;

/// Short, because only the end of a wait shows that the node is still there.
constexpr double kLongestLockWaitS = 5;

constexpr const char* kNotStarted = "The command was not started.";
constexpr const char* kEntryIsGone = "Its entry has expired, or was deleted or overwritten.";

/// Returns the time at which the successful write was sent.
double acquire_lock(EntryLock& lock, const Invocation& call, InterruptNotice& notice) {
  constexpr double kNever = std::numeric_limits<double>::infinity();
  const double give_up_s = uptime_s() + call.server.timeout_s.value_or(kNever);
  double outage_since_s = kNever;
  for (bool has_told = call.quiet;;) {
    try {
      notice.set(fmt::format("{} The lock may stay for up to {} s.", kNotStarted, call.lock_ttl_s));
      const double sent_s = uptime_s();
      if (lock.write()) {
        // The command must not start with too little time for a renewal.
        if (uptime_s() < sent_s + kTerminateAfter / 2 * call.lock_ttl_s) return sent_s;
        throw CommandError(ExitCode::unavailable, "The cluster answers too slowly for this --ttl.");
      }
      notice.set(kNotStarted);
      outage_since_s = kNever;
      if (lock.entry().version == "0") continue;
      if (dht::type_of(lock.entry().body) != dht::ValueType::string)
        throw CommandError(ExitCode::refused, "The key has a collection.");
      const std::string taken = fmt::format("The lock is held by \"{}\".", shortened(printable(lock.entry().body), 80));
      const double left_s = give_up_s - uptime_s();
      if (left_s <= 0) throw CommandError(ExitCode::lock_is_taken, taken);
      if (!std::exchange(has_told, true)) print_notice(taken + " Waiting.");
      lock.await_change(std::clamp(left_s, 0.01, kLongestLockWaitS));
    } catch (const CommandError& error) {
      outage_since_s = std::min(outage_since_s, uptime_s());
      const bool is_over = uptime_s() >= (call.server.timeout_s ? give_up_s : outage_since_s + kDefaultTimeoutS);
      if (!error.is_temporary() || is_over) throw;
      std::this_thread::sleep_for(kPollInterval);
    }
  }
}

/// Renews until `ended` is ready. Returns why the last renewal has failed, or an empty text.
std::string renew_lock(EntryLock& lock, const GuardedCommand& command, double ttl_s, double written_s,
                       const std::future<void>& ended) {
  std::string failure;
  while (ended.wait_for(kPollInterval) == std::future_status::timeout) {
    const double sent_s = uptime_s();
    if (sent_s < written_s + kRenewAfter * ttl_s) continue;
    try {
      if (!lock.write()) {
        command.set_deadline(std::min(uptime_s(), written_s + kTerminateAfter * ttl_s));
        return kEntryIsGone;
      }
      written_s = sent_s;
      command.set_deadline(written_s + kTerminateAfter * ttl_s);
      failure.clear();
    } catch (const std::exception& error) {
      failure = error.what();
    }
  }
  return failure;
}

/// A failure is no error, because the entry expires anyway.
void try_to_release(EntryLock& lock, const Invocation& call) try { lock.release(); } catch (const CommandError& error) {
  print_notice(fmt::format("Warning: the lock may stay for up to {} s. {}", call.lock_ttl_s, error.what()));
}

/// Returns false if the lock was lost already.
bool release_lock(EntryLock& lock, const Invocation& call) {
  try {
    return lock.release();
  } catch (const CommandError&) {
    // At the next node of --server. An absent entry is no loss, because the first attempt may have deleted it.
    try_to_release(lock, call);
    return true;
  }
}

}  // namespace

void run_lock(const Invocation& call) {
  if (call.locked_command.empty())
    throw CommandError(ExitCode::bad_usage, "COMMAND is required: dht lock KEY -- COMMAND. See 'dht lock --help'.");
  std::optional<EntryLock> lock;
  double sent_s = 0;
  try {
    InterruptNotice notice(kNotStarted);
    sent_s = acquire_lock(lock.emplace(call), call, notice);
  } catch (const CommandError& error) {
    // With --quiet, cron sends no mail from the hosts that did not get the lock.
    if (error.code() == ExitCode::lock_is_taken && call.quiet) throw CommandError(error.code(), "");
    if (lock && error.is_temporary()) try_to_release(*lock, call);
    throw CommandError(error.is_temporary() ? ExitCode::unavailable : error.code(),
                       fmt::format("{} {}", kNotStarted, error.what()));
  }

  ::setenv("DHT_FENCING_TOKEN", lock->entry().version.c_str(), 1);  // NOLINT(concurrency-mt-unsafe): one thread runs
  const double ttl_s = call.lock_ttl_s;
  GuardedCommand command(call.locked_command, sent_s + kTerminateAfter * ttl_s, (kKillAfter - kTerminateAfter) * ttl_s);
  std::promise<void> ended;
  auto renewals = std::async(std::launch::async, renew_lock, std::ref(*lock), std::cref(command), ttl_s, sent_s,
                             ended.get_future());
  const std::optional<int> status = command.wait();
  ended.set_value();
  const std::string failure = renewals.get();
  if (!status) {
    throw CommandError(ExitCode::lock_is_lost,
                       fmt::format("The lock was lost, so the command was ended, and its work may be incomplete. {}",
                                   failure.empty() ? "No renewal came in time: dht may have been paused." : failure));
  }
  const int exit_code = WIFEXITED(*status) ? WEXITSTATUS(*status) : 128 + WTERMSIG(*status);
  if (!release_lock(*lock, call)) {
    throw CommandError(ExitCode::lock_is_lost,
                       fmt::format("The lock was lost, and the command has ended with code {}, perhaps too late. {}",
                                   exit_code, kEntryIsGone));
  }
  if (WIFSIGNALED(*status) && WTERMSIG(*status) == SIGINT) end_by_signal(SIGINT);
  if (exit_code != 0) throw CommandError(static_cast<ExitCode>(exit_code), "");
}

}  // namespace dht_tool
