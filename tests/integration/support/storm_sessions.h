// StormSessions: clients write each session once, with a ttl, and read it before and after its end. The checks:
// - A session is not absent before its ttl may be over.
// - A session that was seen absent is never present again.
// - After the storm every session ends, on every node.
//
// Thread rule: see StormWorkload.
#pragma once

#include <atomic>
#include <cstddef>
#include <deque>
#include <mutex>
#include <string>

#include "support/storm_workload.h"

namespace dht::integration {

class StormSessions final : public StormWorkload {
 public:
  StormSessions();

  WorkloadRequest step(const WorkloadTurn& turn) override;
  void finish(WholeCluster& cluster, const StormClock& clock) override;

 private:
  struct SessionRecord {
    const std::string key;
    const Instant earliest_end;
    Instant seen_absent = testing::Operation::kNever;  ///< when the first answer "absent" arrived
  };

  /// A session to read, or null if the client must create one.
  SessionRecord* draw(std::mt19937_64& random);
  WorkloadRequest create(const WorkloadTurn& turn);
  void check_read(SessionRecord& session, const testing::Operation& get);

  std::atomic<std::size_t> next_number_{0};
  std::mutex mutex_;
  /// Only acknowledged sessions: a put of unknown outcome may take effect after a read has found nothing.
  std::deque<SessionRecord> sessions_;
};

}  // namespace dht::integration
