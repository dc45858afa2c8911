// PartitionHold: stops all partitions of which this node is the primary for a moment, for a consistent export. If every
// node confirms a hold that began before any node was released, there was an instant at which all partitions stood
// still. A partition with a decision confirms nothing, so that this instant has no half of a transaction. A drain in a
// round before the hold makes that rare.
//
// Thread rule: the strand.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <vector>

#include "node/session/sweeps/expiry_sweep.h"
#include "node/session/table/partition_table.h"
#include "node/session/transactions/transaction_drain.h"

namespace dht::node {

/// A hold ends by itself after this time, so that no client waits for more than 100 ms.
inline constexpr std::chrono::milliseconds kUsualHold{90};
/// Over slow links the release comes too late. The next hold may then last twice as long as that took, up to this time.
inline constexpr std::chrono::milliseconds kLongestHold{1000};

class PartitionHold {
 public:
  using Handler = request::Handler<request::Hold>;

  PartitionHold(PartitionTable& table, ExpirySweep& expiry, Scheduler& strand)
      : table_(table), expiry_(expiry), strand_(strand) {}

  /// A hold is answered when no partition can change any more. A release is answered with the stamps of the partitions
  /// that have stood still since then.
  void handle(const request::Hold& request, Handler handler);
  /// Ends the hold, if there is one.
  void end();

 private:
  struct Standstill {
    PartitionId partition = 0;
    Epoch term = 0;
    ReplicaPosition position{};
  };

  void drain(std::uint64_t id, Handler handler);
  void release(std::uint64_t id, Handler handler);
  void answer_when_still();
  std::vector<PartitionStamp> confirm();

  PartitionTable& table_;
  ExpirySweep& expiry_;
  Scheduler& strand_;
  std::uint64_t id_ = 0;
  Instant began_{};
  Duration next_length_ = kUsualHold;
  TransactionDrain drain_{table_, strand_};
  Duration drain_length_ = kUsualHold;  ///< grows while drains end too early, as on slow disks
  Handler waiting_;
  std::vector<Standstill> still_;
  std::unique_ptr<Scheduler::Timer> end_timer_;  ///< set during a hold
  std::unique_ptr<Scheduler::Timer> look_timer_;
};

}  // namespace dht::node
