// TreeSweep: lets this node's primaries erase the pages of trees that have ended, and logs corrupt trees.
//
// Thread rule: `run` on the strand, the other methods from any thread.
#pragma once

#include <atomic>
#include <string>

#include <dht/log.h>

#include "node/session/table/background_writes.h"
#include "node/session/table/partition_set.h"
#include "node/session/table/session_host.h"

namespace dht::node {

class TreeSweep {
 public:
  TreeSweep(PartitionTable& table, const BackgroundWrites& background_writes, SessionHost& host, const LogSink& log)
      : table_(table), background_writes_(background_writes), host_(host), log_(log) {}

  /// Call it for `ReplicaActions::has_garbage`.
  void note_garbage(PartitionId partition) {
    with_garbage_.add(partition);
    if (!has_work_ && !has_work_.exchange(true)) host_.wake_housekeeping();
  }
  void note_corrupt(const std::string& key);
  /// Called regularly. Returns true if it should run again at once.
  bool run(Instant now);
  bool has_work() const noexcept { return has_work_; }

 private:
  enum class Progress : std::uint8_t { done, deferred, going_on };

  Progress sweep(PartitionSlot& slot, Instant now, ReplicaActions& effects) const;
  void log_corrupt(Instant now);

  PartitionTable& table_;
  const BackgroundWrites& background_writes_;
  SessionHost& host_;
  const LogSink& log_;
  PartitionSet with_garbage_{table_.size()};
  std::atomic<bool> has_work_ = false;
  Instant next_log_{Duration::min()};

  base::Mutex mutex_;
  std::string corrupt_key_ DHT_GUARDED_BY(mutex_);  ///< not logged yet
};

}  // namespace dht::node
