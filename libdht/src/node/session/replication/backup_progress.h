// BackupProgress: distinguishes a slow backup from a stuck one. A single stream may wait long behind the reads of other
// partitions. Giving the backup up would then cost copies, and cause even more reads.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <map>
#include <set>

#include <dht/scheduler.h>
#include <dht/types.h>

#include "base/mutex.h"

namespace dht::node {

class BackupProgress {
 public:
  void note_ack(NodeId backup) { note(backup, &Signs::acked_at); }
  void note_break(NodeId backup) { note(backup, &Signs::broken_at); }

  /// Removes the backups from `overdue` that acknowledge other changes over a sound connection. Call it often, with the
  /// backups that have a stream without recent progress as `slow`. Only these are watched.
  void spare_busy(std::set<NodeId>& overdue, const std::set<NodeId>& slow, Instant now, Duration patience) {
    const base::Lock lock(mutex_);
    now_ = now;
    std::erase_if(watched_, [&slow](const auto& item) { return !slow.contains(item.first); });
    for (const NodeId backup : slow) {
      Signs& signs = watched_[backup];
      if (!overdue.contains(backup)) signs.in_time_at = now;
      if (signs.acked_at > now - patience / 2 && signs.broken_at < now - patience &&
          signs.in_time_at > now - kMostPatiences * patience)
        overdue.erase(backup);
    }
    is_watching_ = !watched_.empty();
  }

 private:
  /// One read may hang for ever while the others go on.
  static constexpr int kMostPatiences = 10;

  struct Signs {
    Instant acked_at{Duration::min()};
    Instant broken_at{Duration::min()};
    Instant in_time_at{Duration::min()};
  };
  void note(NodeId backup, Instant Signs::*sign) {
    if (!is_watching_) return;
    const base::Lock lock(mutex_);
    if (const auto found = watched_.find(backup); found != watched_.end()) found->second.*sign = now_;
  }

  std::atomic<bool> is_watching_ = false;
  base::Mutex mutex_;
  std::map<NodeId, Signs> watched_ DHT_GUARDED_BY(mutex_);
  Instant now_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
