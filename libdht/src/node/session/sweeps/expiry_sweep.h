// ExpirySweep: erases the expired entries of this node's primaries, and ends the reads that have waited long enough.
//
// Thread rule: `run` on the strand, the other methods from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "node/session/table/background_writes.h"
#include "node/session/table/partition_set.h"
#include "node/session/table/partition_table.h"
#include "node/session/table/session_host.h"

namespace dht::node {

class ExpirySweep {
 public:
  ExpirySweep(PartitionTable& table, const BackgroundWrites& background_writes, SessionHost& host)
      : table_(table), background_writes_(background_writes), host_(host) {}

  /// Returns how long nothing more is due. Called regularly.
  Duration run(Instant now);
  /// Call this if something may be due earlier than the last `run` has found.
  void look_again() noexcept { next_expiry_ms_ = 0; }
  void note_waiting_read(PartitionId partition) {
    with_waiting_reads_.add(partition);
    if (!has_waiting_reads_.exchange(true)) host_.wake_housekeeping();
  }

 private:
  /// One visit of each partition. It may take many calls of `run`.
  struct Pass {
    PartitionId partitions_left = 0;
    std::uint64_t began_ms = 0;
    std::uint64_t next_ms = PartitionStorage::kNeverExpires;  ///< the earliest expiry in the visited partitions
  };

  /// Ends one part of the expired entries of one partition. Returns true if there are more. Lowers `next_ms` to the end
  /// of the partition's next entry.
  bool run_in(PartitionId partition, Instant now, std::uint64_t& next_ms);
  /// True if the partition's expired entries are erased together, once in two leases.
  bool collects_expiries(const PartitionSlot& slot) const;
  std::uint64_t collected_up_to_ms(PrimaryRole& primary, std::uint64_t now_ms) const;
  /// True if the pass must wait, because the disk has not finished the partitions that the pass has begun.
  bool awaits_disk(Instant now);
  /// Keeps the deadlines of waiting reads while the pass waits.
  void check_waiting_reads(Instant now);

  PartitionTable& table_;
  const BackgroundWrites& background_writes_;
  SessionHost& host_;
  PartitionId hand_ = 0;
  Pass pass_;
  std::vector<PartitionId> in_flight_;  ///< the partitions whose expired entries the disk is erasing
  Instant last_begun_{};                ///< when `in_flight_` has last grown
  Instant next_read_check_{};
  PartitionSet with_waiting_reads_{table_.size()};
  /// Before this cluster time no entry of this node's primaries ends; zero if that is not known.
  std::atomic<std::uint64_t> next_expiry_ms_ = 0;
  std::atomic<bool> has_waiting_reads_ = false;
};

}  // namespace dht::node
