// SnapshotObserver makes one consistent export after the other, each through any member.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include <dht/testing/manual_scheduler.h>

#include "coordination/snapshot_reader.h"
#include "dice.h"
#include "watched_keys.h"
#include "world.h"

namespace dht::testing::simulation {

class SnapshotObserver final : public std::enable_shared_from_this<SnapshotObserver> {
 public:
  /// `on_snapshot` gets each complete export of the home cluster.
  SnapshotObserver(World& world, std::uint64_t seed, Function<void(const WatchedView&)> on_snapshot)
      : world_(world), dice_(seed), scheduler_(world.timeline(), seed), on_snapshot_(std::move(on_snapshot)) {}

  void start();
  /// The export in flight is not reported.
  void stop() {
    is_stopped_ = true;
    timer_.reset();
  }

 private:
  void begin();
  void read();
  void on_page(const Status& status, const client::SnapshotPage& page);
  bool is_usable() const;

  World& world_;
  Dice dice_;
  ManualScheduler scheduler_;
  Function<void(const WatchedView&)> on_snapshot_;
  std::unique_ptr<Scheduler::Timer> timer_;
  std::size_t place_ = 0;
  std::shared_ptr<client::SnapshotReader> reader_;  ///< shared with its handler
  WatchedView view_;
  bool is_stopped_ = false;
};

}  // namespace dht::testing::simulation
