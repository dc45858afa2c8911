// EraseHistory: when the keys of a partition were erased. An absent key has no version, so only this shows that it was
// not put and erased between two reads.
//
// An absence mark is a term and a position in its history, so a mark from one copy is valid at the others, and after a
// failover. Recent erases are known by the hashes of their keys. Older ones share buckets, which can only exclude an
// erase.
//
// Thread rule: guarded by the replica's lock. The budget may be used from any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include <dht/scheduler.h>
#include <dht/storage.h>

#include "base/ring_queue.h"
#include "model/transaction_run.h"
#include "replica/replication_log.h"

namespace dht::replica {

inline constexpr std::size_t kEraseBuckets = 64;

/// What the copies on one node share.
struct EraseBudget {
  const Scheduler& clock;
  const std::uint64_t limit_bytes;
  const std::size_t buckets = kEraseBuckets;  ///< of each copy; more in a table with few partitions
  std::atomic<std::uint64_t> used_bytes = 0;

  bool is_tight() const noexcept { return used_bytes > limit_bytes / 2; }
};

class EraseHistory final : public base::AbsenceMarks {
 public:
  /// `term` is that of the primary which the copy follows, or its own. Without a budget only a few erases are recent.
  EraseHistory(const ReplicationLog& history, const Epoch& term, EraseBudget* budget) noexcept
      : history_(history), term_(term), budget_(budget) {}
  ~EraseHistory() { begin_at(0); }
  EraseHistory(const EraseHistory&) = delete;
  EraseHistory& operator=(const EraseHistory&) = delete;

  /// Call it for the changes that get the next number.
  void note(std::span<const StorageChange> changes) {
    for (const StorageChange& change : changes) {
      if (change.kind == StorageChange::Kind::erase && !base::is_reserved_key(change.key)) note_erase(change.key);
    }
  }
  /// Forgets the erases up to `seq`. Call it if the copy has not seen all changes up to there.
  void begin_at(Seq seq) noexcept;
  /// Frees the memory of old erases. Call it from time to time while the budget is tight.
  void sweep();

  Version present_mark() const noexcept override;
  Erased erased_since(Version mark, std::string_view key) const noexcept override;

 private:
  struct Erase {
    std::size_t key_hash = 0;
    Seq seq = 0;
    Instant at{};
  };

  std::size_t buckets() const noexcept { return budget_ != nullptr ? budget_->buckets : kEraseBuckets; }
  void note_erase(std::string_view key);
  bool may_grow(Instant now) const noexcept;
  bool is_old(const Erase& erase, Instant now) const noexcept;
  void drop_oldest();
  void count_memory() noexcept;
  /// The last change of this history that the giver of the mark had. Nullopt if that is not known.
  std::optional<Seq> position_of(Version mark) const noexcept;

  const ReplicationLog& history_;
  const Epoch& term_;
  EraseBudget* const budget_;
  Seq known_after_ = 0;
  base::RingQueue<Erase> recent_;
  std::uint64_t counted_bytes_ = 0;
  std::unique_ptr<Seq[]> last_dropped_;  ///< by bucket; null until an erase is no longer recent
};

}  // namespace dht::replica
