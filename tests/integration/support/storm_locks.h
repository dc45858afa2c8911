// StormLocks: clients compete for locks with a ttl. Most locks are released, the others are abandoned. A holder is
// certain of its lock until its release is sent, or until the ttl may be over. The checks:
// - While a holder is certain, the lock is not granted again, and the holder's release is not refused.
// - A later holder has a higher fencing token.
//
// Thread rule: see StormWorkload.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "support/storm_workload.h"

namespace dht::integration {

class StormLocks final : public StormWorkload {
 public:
  StormLocks();

  WorkloadRequest step(const WorkloadTurn& turn) override;
  void finish(WholeCluster& cluster, const StormClock& clock) override;

 private:
  struct LockHolder {
    Version token = 0;
    Instant asked;
    Instant granted;
    Instant earliest_end;
    Instant release_due;  ///< `kNever` if the lock is abandoned
    Instant release_sent = testing::Operation::kNever;
  };

  /// The last holder of the lock, if its release is due. The caller must send this release.
  std::optional<LockHolder> begin_release(const std::string& key, const StormClock& clock);
  WorkloadRequest acquire(const WorkloadTurn& turn, const std::string& key);
  WorkloadRequest release(const WorkloadTurn& turn, const std::string& key, const LockHolder& holder);
  /// The token of `second` is not below the token of `first`.
  void check_succession(const std::string& key, const LockHolder& first, const LockHolder& second);

  std::mutex mutex_;
  std::map<std::string, std::vector<LockHolder>> holders_;
};

}  // namespace dht::integration
