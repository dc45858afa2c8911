// OwnEvents makes up transactions over several partitions that share their keys, so that a node sends them in groups.
// It checks that one watch delivers each acknowledged change as an event of its own, with the value and the version
// that its caller got.
//
// A *span* is the time from a watch's `synced` to its next reset. A change is *due* once its span has the same or a
// later version of the counter in its partition, so a reset waives only what the watch had not reached yet.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <dht/changes.h>
#include <dht/transaction.h>

#include "../dice.h"
#include "../key_partitions.h"

namespace dht::testing::simulation {

class OwnEvents {
 public:
  struct Write {
    std::vector<TransactionStep> steps{};
    std::optional<std::size_t> span{};  ///< nullopt if its changes need no events of their own
  };

  /// `has_names`: the watch uses a node. A dht::Client gets no `WatchEvent::events`.
  OwnEvents(const KeyPartitions& partitions, bool has_names, std::uint64_t seed)
      : partitions_(partitions), has_names_(has_names), dice_(seed) {}

  /// The transactions that one node gets at once. `is_raised`: all nodes have kSharedKeysProtocol.
  std::vector<Write> draw_burst(bool is_raised);
  void note_success(const Write& write, const TransactionResult& result);
  void note_event(const WatchEvent& event);

  /// True if an acknowledged change of the present span is not due yet.
  bool is_behind() const;
  /// Describes the first change that is due, and has not exactly one event.
  std::optional<std::string> first_fault() const;

 private:
  /// An acknowledged change.
  struct Expected {
    std::size_t span = 0;
    std::string counter{};  ///< in the same partition
    Version counter_version = 0;
    WatchEvent event{};
    std::optional<Value> erased{};  ///< the value that an erase has found, unless the same transaction has put it
  };
  using EventsByKey = std::map<std::string, std::vector<WatchEvent>, std::less<>>;

  void add_steps_beside(const std::string& counter, std::vector<TransactionStep>& steps);
  bool is_due(const Expected& expected) const;
  std::size_t count_events(const Expected& expected) const;

  const KeyPartitions& partitions_;
  const bool has_names_;
  Dice dice_;
  std::uint64_t values_ = 0;
  bool is_synced_ = false;
  std::vector<EventsByKey> spans_{1};  ///< each begins with its listing
  std::vector<Expected> expected_;
};

}  // namespace dht::testing::simulation
