// WatchState: turns the pages of `Table::read_changes` into the events of a watch. It drops repeated changes, begins
// anew after a gap, and adds `synced`, `progress` and `reset`. Its owner asks the table.
//
// Thread rule: one thread at a time.
#pragma once

#include <algorithm>
#include <chrono>
#include <string>
#include <system_error>
#include <vector>

#include <dht/watch.h>

#include "table/table_user.h"
#include "table/time_budget.h"

namespace dht::client {

class WatchState {
 public:
  /// A null `clock` means real time.
  WatchState(WatchOptions options, const Scheduler* clock);

  const WatchOptions& options() const noexcept { return options_; }
  /// The query for the next page. Its views are valid until `take`.
  ChangeQuery query() const;
  /// Takes the result of `query()`, and appends its events. After an error the watch stands where it stood.
  Status take(std::error_code error, ChangePage page, std::vector<WatchEvent>& events);
  /// Makes a `synced` follow when all changes that were acknowledged before the next query are delivered. An error of
  /// that query cancels this. Do not call it while a query is in flight.
  void catch_up() noexcept { catches_up_ = true; }

  /// That of the last page.
  std::chrono::milliseconds age() const noexcept { return age_; }

 private:
  Status reset(std::vector<WatchEvent>& events);
  void note(const PartitionStamp& position);

  const WatchOptions options_;
  const Scheduler* const clock_;
  std::string cursor_;
  std::string token_;
  std::vector<ChangeStamp> delivered_;  ///< by partition
  bool catches_up_ = false;
  bool awaits_synced_ = true;
  unsigned resets_ = 0;  ///< since the last `synced`
  std::chrono::milliseconds age_{0};
  base::TimeBudget until_progress_;
};

/// Throws std::system_error with the status' message, or with what the table knows about its code.
[[noreturn]] void throw_watch_error(const base::TableUser* user, const Status& status, std::string_view prefix);

/// A table answers the query within this time, if only with an error.
inline std::chrono::milliseconds longest_answer_time(const ChangeQuery& query) {
  return std::min(std::max(query.deadline, query.wait), base::kLongestTime) + base::BlockingCall::kGrace;
}

}  // namespace dht::client
