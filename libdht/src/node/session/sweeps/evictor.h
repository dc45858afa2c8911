// Evictor: eviction, in a cluster with WhenFull::evict. One CLOCK hand moves through all partitions of which this node
// is the primary. There is no quota of bytes to free per partition, because a partition may have only entries that are
// in use.
//
// While a member evicts, each write that makes it grow frees as many bytes. It does so before its answer, unless
// another thread is evicting. So the member's memory stays level, however old its last report is.
// What the member has in excess is freed
// slowly, by the same fraction at each primary.
//
// A primary with few entries would evict its newest ones while idle ones stay at other primaries. So it first lets its
// partitions grow into the members' reserves. The excess then makes those primaries evict.
//
// Thread rule: call `evict` on the strand. The other methods may be called from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <thread>
#include <vector>

#include "node/runtime/memory_limit.h"
#include "node/session/table/partition_table.h"
#include "replica/primary/eviction.h"

namespace dht::node {

class Evictor {
 public:
  Evictor(PartitionTable& table, MemoryLimit& memory) : table_(table), memory_(memory) {}

  /// Notes that a client's write has added bytes to a partition. May be called under the lock of a slot.
  void note_write(PartitionId partition, std::uint64_t bytes);
  /// Notes that another primary has sent bytes to this node.
  void note_copy(std::uint64_t bytes) noexcept {
    if (memory_.urgent_bytes() != 0) new_bytes_ += bytes;
  }
  /// Makes room for the noted bytes. Call it without the lock of a slot. Cheap if there are none.
  void keep_up() {
    if (new_bytes_.load(std::memory_order_relaxed) != 0) make_room();
  }
  /// Frees a part of the members' excess. Returns false if no member has any.
  bool evict(Instant now);

 private:
  /// The members that evict, and the map in which to find their partitions.
  struct EvictingMembers {
    ClusterMapPtr map;
    double own_part = 0;
    std::vector<MemoryLimit::MemberPart> others;
  };

  /// `move_hand` lowers the two amounts. They become negative if an entry was larger than the rest.
  struct HandTask {
    double may_check_bytes = 0;
    std::optional<double> to_free_bytes{};  ///< none: free the `due_bytes`
    std::uint64_t written_bytes = 0;        ///< of the writes for which the hand makes room
  };

  struct Step {
    replica::Eviction eviction{.ends_pass = true};
    std::int64_t freed_bytes = 0;
  };

  EvictingMembers evicting_members() const;
  /// The largest `part_to_free` of the members that have the partition. Zero unless this node is its primary.
  double part_of(PartitionId partition, const EvictingMembers& members) const;
  void make_room();
  void measure_share(Instant now);
  bool has_small_share(const ClusterMap& map) const noexcept;
  /// The bytes that the hand must free for writes, or because the reserve runs out.
  std::int64_t due_bytes(const ClusterMap& map);
  /// Checks about `most_bytes` in the partition at the hand, if this has more than `least_bytes`.
  Step check_partition(std::int64_t most_bytes, std::uint64_t least_bytes, Instant now);
  /// Moves the hand until nothing more must be freed, or a limit is reached. Does nothing if another call is at it.
  void move_hand(const EvictingMembers& members, HandTask& task, Duration longest);

  PartitionTable& table_;
  MemoryLimit& memory_;
  std::atomic<std::uint64_t> new_bytes_ = 0;  ///< noted since the last `make_room`
  std::atomic<PartitionId> last_written_ = 0;
  std::atomic<std::int64_t> primary_bytes_ = 0;  ///< of the entries of which this node is the primary
  /// The thread that moves the hand. No mutex, because the handlers of an eviction may write.
  std::atomic<std::thread::id> mover_{};
  // The next two belong to `mover_`.
  PartitionId hand_ = 0;
  std::optional<Instant> measured_at_;
  // The next two belong to the strand.
  HandTask excess_{.to_free_bytes = 0};
  std::optional<Instant> last_eviction_;  ///< the last call of `evict`, while members have an excess
};

}  // namespace dht::node
