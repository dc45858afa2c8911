// CommandError: ends a command with a sentence for people and an exit code for scripts. An empty sentence is not
// printed.
//
// Thread rule: a plain value.
#pragma once

#include <stdexcept>
#include <string>

namespace dht_tool {

/// Scripts rely on these numbers.
enum class ExitCode {
  done = 0,
  negative_answer =
      1,  ///< the key is absent, a condition does not hold, a copy is faulty, or no member is left to stop
  bad_usage = 2,
  unavailable = 3,      ///< the command may be repeated
  outcome_unknown = 4,  ///< a change may have been made or not
  refused = 5,          ///< a repeated command would fail again
  bad_file = 6,
  backup_shrank = 7,    ///< the backup is made, but is so much smaller that no old one was deleted
  backup_degraded = 8,  ///< the backup is made, but members are missing, so no old one was deleted
  // `dht lock` also passes on the exit code of its command, so these are numbers that few programs use.
  lock_ended_processes = 74,
  lock_is_taken = 75,
  lock_is_lost = 76,
};

/// What an HTTP answer says beyond its status.
enum class AnswerKind {
  usual,
  of_proxy,  ///< from a proxy, or from any other server that is no dhtd
};

class CommandError : public std::runtime_error {
 public:
  CommandError(ExitCode code, const std::string& sentence, long http_status = 0, AnswerKind kind = AnswerKind::usual)
      : std::runtime_error(sentence), code_(code), http_status_(http_status), kind_(kind) {}
  ExitCode code() const noexcept { return code_; }
  /// Zero if the error is not a node's answer.
  long http_status() const noexcept { return http_status_; }
  bool is_of_proxy() const noexcept { return kind_ == AnswerKind::of_proxy; }
  bool is_temporary() const noexcept { return code_ == ExitCode::unavailable || code_ == ExitCode::outcome_unknown; }

 private:
  ExitCode code_;
  long http_status_;
  AnswerKind kind_;
};

}  // namespace dht_tool
