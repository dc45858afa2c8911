// BackupReader: answers reads at a backup, under a grant from its primary.
//
// While the grant lasts, no change commits without this backup. So the entry of a key is current if the history keeps
// no change of the key: all changes that it has forgotten are committed.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include <dht/metrics.h>

#include "replica/follower/stream_receiver.h"
#include "replica/partition_copy.h"

namespace dht::replica {

class BackupReader {
 public:
  BackupReader(PartitionCopy& copy, const StreamReceiver& receiver) noexcept : copy_(copy), receiver_(receiver) {}

  /// Begins an ask, which replaces the one in flight. Returns the stream to name, or nullopt if this copy must not ask.
  std::optional<wire::StreamId> ask(std::uint64_t number, Instant now);
  /// `usable` counts from the ask, because the grant may have been on its way for any time.
  void on_grant(std::uint64_t ask_number, const wire::StreamId& stream, Seq committed, Duration usable);
  /// Also ends the ask in flight, which the primary may have granted before its recall.
  void on_recall() noexcept;
  /// Call it for each applied piece, which may overtake a grant.
  void note_committed(Seq committed) noexcept { committed_ = committed; }
  /// Call it with the result of a comparison. Unlike the digest of a difference, this outlasts a term.
  void set_differs(bool differs) noexcept { differs_ = differs; }
  /// Empty before the first result.
  std::optional<bool> differs() const noexcept { return differs_; }

  /// Sets `entry`, or returns why the primary must answer. The entry may have expired. A read `is_partial` if it does
  /// not return the value. For a large entry it is left to the primary, which need not copy or decode the value.
  std::optional<ForwardCause> read(std::string_view key, Instant now, std::optional<StoredEntry>& entry,
                                   bool is_partial = false);
  /// True once for each grant, if reads have repeatedly met changes that a newer grant may show as committed.
  bool take_wish_for_ask() noexcept { return dirty_reads_ == kDirtyReadsForAsk && ++dirty_reads_ != 0; }

 private:
  static constexpr std::uint32_t kDirtyReadsForAsk = 2;
  struct Timed {
    wire::StreamId stream{};
    Instant time{Duration::min()};
  };

  bool is_sound() const noexcept;
  bool may_be_uncommitted(std::string_view key) const noexcept;
  bool is_known_as_large(std::string_view key) noexcept;
  std::uint64_t bit_of(std::string_view key) const noexcept;

  PartitionCopy& copy_;
  const StreamReceiver& receiver_;
  Timed grant_;  ///< with its end
  std::uint32_t dirty_reads_ = 0;
  std::uint64_t large_keys_ = 0;  ///< has the `bit_of` each key at which a partial read has found a large entry
  std::uint8_t skipped_large_reads_ = 0;
  std::optional<bool> differs_;
  Seq committed_ = 0;
  std::uint64_t ask_number_ = 0;
  Timed ask_;  ///< with its beginning
};

}  // namespace dht::replica
