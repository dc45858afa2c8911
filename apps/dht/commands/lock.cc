// The command `lock`: runs a command while it holds a lock.
#include <algorithm>
#include <cstdlib>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <sys/wait.h>

#include "commands/commands.h"
#include "interrupt_notice.h"
#include "lock/acquisition.h"
#include "lock/entry_lock.h"
#include "lock/guarded_command.h"
#include "lock/supervisor.h"
#include "lock/uptime.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

// Parts of the TTL, counted from the sending of the last successful write. As for dht::Lock, the last fifth covers an
// early expiry, and clocks of different rates.
constexpr double kRenewAfter = 1.0 / 5;
constexpr double kTerminateAfter = 2.0 / 3;
constexpr double kKillAfter = 4.0 / 5;

constexpr const char* kEntryIsGone = "Its entry has expired, or was deleted or overwritten.";

/// The times of a lock that is held. No write lets the entry expire before the end of --hold.
struct LockTerm {
  double ttl_s = 0;
  double acquired_s = 0;
  double hold_s = 0;

  double hold_left_s(double now_s) const { return acquired_s + hold_s - now_s; }
  double ttl_of_write_s(double sent_s) const { return std::max(ttl_s, hold_left_s(sent_s)); }
  double deadline_after_write_s(double sent_s) const { return sent_s + kTerminateAfter * ttl_of_write_s(sent_s); }
};

/// Renews until `ended` is ready. Returns why the last renewal has failed, or an empty text.
std::string renew_lock(EntryLock& lock, const GuardedCommand& command, const LockTerm& term,
                       const std::future<void>& ended) {
  std::string failure;
  for (double written_s = term.acquired_s; ended.wait_for(kPollInterval) == std::future_status::timeout;) {
    const double sent_s = uptime_s();
    if (sent_s < written_s + kRenewAfter * term.ttl_s) continue;
    try {
      if (!lock.write(term.ttl_of_write_s(sent_s))) {
        command.set_deadline(std::min(uptime_s(), term.deadline_after_write_s(written_s)));
        return kEntryIsGone;
      }
      written_s = sent_s;
      command.set_deadline(term.deadline_after_write_s(written_s));
      failure.clear();
    } catch (const std::exception& error) {
      failure = error.what();
    }
  }
  return failure;
}

/// A failure is no error, because the entry expires anyway.
void try_to_release(EntryLock& lock, double after_s) try { lock.release(after_s); } catch (const CommandError& error) {
  if (after_s > 0) return;  // the entry must stay anyway
  print_notice(fmt::format("Warning: the lock may stay for up to {:.0f} s. {}", lock.ttl_s(), error.what()));
}

/// Returns false if the lock was lost already.
bool release_lock(EntryLock& lock, const LockTerm& term) {
  try {
    return lock.release(term.hold_left_s(uptime_s()));
  } catch (const CommandError&) {
    // At the next node of --server. An absent entry is no loss, because the first attempt may have deleted it.
    try_to_release(lock, term.hold_left_s(uptime_s()));
    return true;
  }
}

[[noreturn]] void fail_for_loss(const CommandOutcome& outcome, const std::string& renewal_failure) {
  std::string cause = renewal_failure;
  if (cause.empty()) cause = "No renewal came in time: dht may have been paused.";
  if (outcome.cause == CommandOutcome::Cause::supervisor_died) cause = "The supervisor of the command has died.";
  throw CommandError(ExitCode::lock_is_lost,
                     fmt::format("The lock was lost, so the command was ended, and its work may be incomplete. {}{}",
                                 cause, survivors_sentence(outcome.survivors)));
}

int exit_code_of_command(const CommandOutcome& outcome) {
  return WIFEXITED(outcome.status) ? WEXITSTATUS(outcome.status) : 128 + WTERMSIG(outcome.status);
}

void print_ended_processes(const CommandOutcome& outcome) {
  const char* const advice =
      outcome.interrupt != 0 ? "" : " Let the command wait for them or end them, or raise --linger.";
  print_notice(
      fmt::format("dht: The command has ended with code {}, but left processes that were told to end: {}. "
                  "Their work may be incomplete.{}{}",
                  exit_code_of_command(outcome), outcome.ended, advice, survivors_sentence(outcome.survivors)));
}

void exit_like_command(const CommandOutcome& outcome) {
  const int exit_code = exit_code_of_command(outcome);
  const bool ctrl_c_ended_command = WIFSIGNALED(outcome.status) && WTERMSIG(outcome.status) == SIGINT;
  if (ctrl_c_ended_command || outcome.interrupt == SIGINT) end_by_signal(SIGINT);
  if (exit_code != 0) throw CommandError(static_cast<ExitCode>(exit_code), "");
  if (!outcome.ended.empty()) throw CommandError(ExitCode::lock_ended_processes, "");
}

}  // namespace

void run_lock(const Invocation& call) {
  if (call.locked_command.empty())
    throw CommandError(ExitCode::bad_usage, "COMMAND is required: dht lock KEY -- COMMAND. See 'dht lock --help'.");
  std::optional<EntryLock> lock;
  std::optional<GuardedCommand> command;
  LockTerm term{.ttl_s = call.lock_ttl_s, .hold_s = call.lock_hold_s};
  try {
    Inheritance inheritance = Inheritance::record();
    term.acquired_s = acquire_lock(lock, call);
    ::setenv("DHT_FENCING_TOKEN", lock->entry().version.c_str(), 1);  // NOLINT(concurrency-mt-unsafe): one thread runs
    const SupervisionTimes times{.deadline_s = term.deadline_after_write_s(term.acquired_s),
                                 .grace_s = (kKillAfter - kTerminateAfter) * term.ttl_s,
                                 .linger_s = call.lock_linger_s};
    command.emplace(call.locked_command, times, std::move(inheritance));
  } catch (const CommandError& error) {
    if (*error.what() == '\0') throw;
    if (lock && error.is_temporary()) try_to_release(*lock, 0);
    throw CommandError(error.is_temporary() ? ExitCode::unavailable : error.code(),
                       fmt::format("{} {}", kNotStarted, error.what()));
  }

  std::future<std::string> renewals;
  std::promise<void> ended;  // is destroyed first, so that an exception ends the renewals
  renewals = std::async(std::launch::async, renew_lock, std::ref(*lock), std::cref(*command), term, ended.get_future());
  const CommandOutcome outcome = command->wait([&](const std::string& names) {
    if (call.quiet) return;
    print_notice(
        fmt::format("The command has ended. Waiting up to {} s for its processes: {}.", call.lock_linger_s, names));
  });
  ended.set_value();
  const std::string renewal_failure = renewals.get();
  if (outcome.cause != CommandOutcome::Cause::own_end) fail_for_loss(outcome, renewal_failure);
  if (!outcome.ended.empty()) print_ended_processes(outcome);
  if (!release_lock(*lock, term)) {
    throw CommandError(ExitCode::lock_is_lost,
                       fmt::format("The lock was lost, and the command has ended with code {}, perhaps too late. {}",
                                   exit_code_of_command(outcome), kEntryIsGone));
  }
  exit_like_command(outcome);
}

}  // namespace dht_tool
