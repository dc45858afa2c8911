// WatchObserver keeps one Watch going, and checks its events: each change comes once and in order, and a transaction
// comes whole. It uses one table for good, or goes from member to member with its token.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <dht/testing/manual_scheduler.h>
#include <dht/watch.h>

#include "dice.h"
#include "operation_recorder.h"
#include "watched_keys.h"

namespace dht::testing::simulation {

class WatchObserver final : public std::enable_shared_from_this<WatchObserver> {
 public:
  /// A null `table` means the members. The observer pauses for up to `rest` between two pages.
  WatchObserver(OperationRecorder& recorder, Table* table, Duration rest, std::uint64_t seed);

  void start() { read(); }
  void set_listener(Function<void(const WatchEvent&)> listener) { listener_ = std::move(listener); }
  /// Call this before a burst of OwnEvents in a cluster that is not raised. One caller's put of a flag and another
  /// one's erase may then give only the erase.
  void expect_merged_flags() noexcept { has_merged_flags_ = true; }
  const WatchedView& view() const noexcept { return view_; }
  unsigned resets() const noexcept { return resets_; }

 private:
  void read();
  bool resume_at_a_member();
  void on_event(std::error_code error, WatchEvent event);
  void check(const WatchEvent& event);
  void complain(std::string reason);

  OperationRecorder& recorder_;
  const bool roams_;
  const Duration rest_;
  Dice dice_;
  ManualScheduler scheduler_;
  std::unique_ptr<Scheduler::Timer> timer_;
  Function<void(const WatchEvent&)> listener_;  ///< gets each event; may be empty
  std::optional<Watch> watch_;
  std::size_t place_ = 0;
  std::string token_;
  WatchedView view_;
  bool has_merged_flags_ = false;
  bool is_synced_ = false;
  bool may_repeat_ = false;         ///< the watch was resumed
  std::set<std::string> repeated_;  ///< the keys that have had a change since then
  unsigned resets_ = 0;
};

}  // namespace dht::testing::simulation
