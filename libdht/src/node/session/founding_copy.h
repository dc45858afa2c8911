// FoundingCopy: fills the table of a node that has left its cluster with the entries of which it was the primary. The
// new entries are marked as copies from that cluster.
//
// Thread rule: on the strand.
#pragma once

#include <memory>
#include <optional>
#include <system_error>

#include "node/session/session.h"

namespace dht::node {

class FoundingCopy {
 public:
  /// `left` must be drained. Its entries are dropped partition by partition, unless they are on a disk with room. Both
  /// sessions must exist until `done` is called or the node ends. `bytes_per_s` limits a copy on disk, unless it is
  /// zero.
  FoundingCopy(ClusterSession& left, ClusterSession& founded, Scheduler& strand, const LogSink& log,
               Function<std::uint64_t()> bytes_per_s)
      : left_(left), table_(founded.table()), strand_(strand), log_(log), bytes_per_s_(std::move(bytes_per_s)) {
    founded.origins().add(left.cluster());
  }

  /// `done` may destroy this object.
  void start(Function<void()> done);
  /// Ends the pauses, because a stop of the process waits for this copy.
  void hurry() noexcept { is_paced_ = false; }

 private:
  void copy_next();
  void pause_before(Function<void()> step);
  bool has_room(std::uint64_t bytes, cluster::CopyPurpose purpose) const;
  bool waits_for_room(std::uint64_t bytes);
  void finish_copy(std::error_code error);
  void begin_serving(std::unique_ptr<PartitionStorage> storage);
  void end();

  ClusterSession& left_;
  PartitionTable& table_;
  Scheduler& strand_;
  const LogSink& log_;
  Function<std::uint64_t()> bytes_per_s_;
  bool is_paced_ = table_.is_durable();
  std::uint64_t unpaced_bytes_ = 0;
  Instant resumed_at_{};
  /// Such a node may have the only copy of an entry, so it drops no original early and leaves nothing out.
  const bool is_force_removed_ = left_.map()->find(table_.self()) != nullptr;
  bool has_dropped_followers_ = false;
  Function<void()> done_;
  PartitionId partition_ = 0;             ///< the partition that is being copied
  std::unique_ptr<PartitionStorage> to_;  ///< the storage of the new copy
  Version clock_ = 0;                     ///< the last version that was given in this partition
  PartitionId first_undropped_ = 0;
  std::size_t left_out_ = 0;  ///< the number of partitions without room
  std::optional<Instant> waits_since_;
  std::unique_ptr<Scheduler::Timer> timer_;
};

}  // namespace dht::node
