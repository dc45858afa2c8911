// UnsyncedChanges: numbered changes that are not yet durable in the primary's own storage. The storage may complete
// them in any order. `reached` returns the number up to which all changes are stored.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <cstdint>

#include "base/assert.h"
#include "base/ring_queue.h"
#include "replica/primary/pending_writes.h"

namespace dht::replica {

class UnsyncedChanges {
 public:
  /// Identifies a change. `end` ignores tickets that are older than the last `clear`.
  struct Ticket {
    Seq seq = 0;
    std::uint64_t generation = 0;
  };

  bool is_idle() const noexcept { return stored_.empty(); }
  /// Notes that change `seq` is being stored. If other changes are not stored yet, `seq` must follow the last of them.
  Ticket begin(Seq seq) {
    if (is_idle()) first_ = seq;
    DHT_ASSERT(seq == first_ + stored_.size());
    stored_.push_back(false);
    return {seq, generation_};
  }
  /// The ticket of the change that was begun last.
  Ticket last() const noexcept {
    DHT_ASSERT(!is_idle());
    return {first_ + stored_.size() - 1, generation_};
  }
  void end(const Ticket& ticket) noexcept {
    if (ticket.generation != generation_) return;
    DHT_ASSERT(ticket.seq >= first_ && ticket.seq < first_ + stored_.size());
    stored_[ticket.seq - first_] = true;
    for (; !is_idle() && stored_.front(); ++first_)
      stored_.pop_front();
  }
  /// The number up to which all changes are stored. `last` is the number of the newest change.
  Seq reached(Seq last) const noexcept { return is_idle() ? last : first_ - 1; }
  void clear() noexcept {
    stored_.clear();
    ++generation_;
  }

 private:
  Seq first_ = 0;  ///< seq of stored_.front()
  base::RingQueue<bool> stored_;
  std::uint64_t generation_ = 0;
};

}  // namespace dht::replica
