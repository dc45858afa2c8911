// EraseHistory: when the keys of a partition were last erased. An absent key has no version, so only this shows that it
// was not put and erased between two reads. Keys share 64 buckets; with one, a cache's expiries would fail many reads.
//
// An absence mark is a position in the history of one term, because a later term may use uncommitted numbers again.
// So a mark from one copy is valid at the others.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <functional>
#include <memory>
#include <span>
#include <string_view>

#include <dht/storage.h>

#include "model/transaction_run.h"
#include "replica/replication_log.h"

namespace dht::replica {

class EraseHistory final : public base::AbsenceMarks {
 public:
  /// `term` is that of the primary which the copy follows, or its own.
  EraseHistory(const ReplicationLog& history, const Epoch& term) noexcept : history_(history), term_(term) {}

  /// Call it for the changes that get the next number.
  void note(std::span<const StorageChange> changes) {
    for (const StorageChange& change : changes) {
      if (change.kind == StorageChange::Kind::erase) note_erase(change.key);
    }
  }
  /// Takes each key as erased at `seq`. Call it if the copy has not seen all changes up to there.
  void begin_at(Seq seq) noexcept {
    known_after_ = seq;
    last_erases_.reset();
  }

  Version present_mark() const noexcept override { return mark_of_term() | (history_.seq() & kSeqMask); }
  bool has_no_erase_since(Version mark, std::string_view key) const noexcept override {
    const Seq last_erase = std::max(known_after_, last_erases_ ? (*last_erases_)[bucket_of(key)] : 0);
    return (mark & ~kSeqMask) == mark_of_term() && (last_erase & kSeqMask) <= (mark & kSeqMask);
  }

 private:
  static constexpr std::size_t kBuckets = 64;
  static constexpr unsigned kSeqBits = 47;
  static constexpr Version kSeqMask = (Version{1} << kSeqBits) - 1;

  static std::size_t bucket_of(std::string_view key) noexcept { return std::hash<std::string_view>{}(key) % kBuckets; }
  Version mark_of_term() const noexcept { return base::kAbsenceMarkBit | term_ << kSeqBits; }
  void note_erase(std::string_view key) {
    if (!last_erases_) last_erases_ = std::make_unique<std::array<Seq, kBuckets>>();
    (*last_erases_)[bucket_of(key)] = history_.seq() + 1;
  }

  const ReplicationLog& history_;
  const Epoch& term_;
  Seq known_after_ = 0;
  std::unique_ptr<std::array<Seq, kBuckets>> last_erases_;  ///< null before the first erase
};

}  // namespace dht::replica
