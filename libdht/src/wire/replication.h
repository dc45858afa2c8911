// StreamPiece, StreamAck: what a primary sends to its backups and learners, and their answers. MergeBatch: what a
// joining node sends to a primary. wire/stream.h and wire/data.h encode these messages.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <dht/membership.h>
#include <dht/storage.h>
#include <dht/types.h>

#include "wire/changes.h"
#include "wire/journal.h"

namespace dht::wire {

/// A *merge mark*: the batches 1 to `number` of a joining node have taken effect in one partition. `by` is the
/// `MergeBatch::by` of the last batch.
struct LastMergedBatch {
  NodeId joiner{};
  std::uint64_t number = 0;
  Revision by = 0;

  bool operator==(const LastMergedBatch&) const = default;
};

/// One term in the history of a partition. `first` is the number of the first change in this term.
struct TermHistoryEntry {
  Epoch term = 0;
  std::uint64_t first = 0;

  bool operator==(const TermHistoryEntry&) const = default;
};

/// Identifies a stream from a primary to a learner or backup. Of two streams to the same replica, the stream with the
/// greater (term, since, attempt) is the newer one.
struct StreamId {
  PartitionId partition = 0;
  Epoch term = 0;      ///< the primary term
  Revision since = 0;  ///< the revision that added the learner; zero for a node that was a backup when the term began
  std::uint64_t attempt = 0;  ///< grows each time that the stream starts again

  bool operator==(const StreamId&) const = default;
};

/// What the replica does with a piece of a stream.
enum class PieceKind : std::uint8_t {
  none,     ///< applies the changes
  copy,     ///< begins a copy: drops its old entries, then applies the changes
  resume,   ///< only in piece 1: keeps its entries, and answers with its position
  copied,   ///< ends a copy: the replica now has all that the primary has
  compare,  ///< like `copy`, but keeps its old entries, to compare them with the digests that follow
  digests,  ///< compares its entries with the digests of some ranges
  replace,  ///< replaces its entries in a range by the puts of this piece
  patches,  ///< like `none`, with patched changes (replica/patched_changes.h). Only for a backup, in protocol 6
};

/// The entries whose place in the scan order is at least `from` and less than `to`.
struct ScanRange {
  ScanCursor from = 0;
  ScanCursor to = 0;

  bool operator==(const ScanRange&) const = default;
};
/// A hash of all entries that the primary has in a range.
struct RangeDigest {
  ScanRange range{};
  std::uint64_t digest = 0;

  bool operator==(const RangeDigest&) const = default;
};

/// One message of a stream. The replica applies each piece as a whole, in the order of `index` (1, 2, ...). The primary
/// sends live writes and chunks of copied entries in the right order. A chunk has the `seq` of the piece before it.
struct StreamPiece {
  StreamId stream{};
  std::uint64_t index = 0;
  PieceKind start = PieceKind::none;
  std::uint64_t seq = 0;        ///< number of the last change that the replica has after this piece
  std::uint64_t committed = 0;  ///< number of the last committed change: all replicas that a write waits for have it
  Version last_version = 0;     ///< the newest version that the primary's clock has given
  std::vector<TermHistoryEntry> starts{};  ///< the terms of the primary's history; only in one piece of a stream
  std::vector<LastMergedBatch> merges{};   ///< the merge marks that this piece changes; all of them if a copy begins
  Changes changes{};
  std::vector<RangeDigest> ranges{};  ///< for `digests`: adjacent ranges; for `replace`: one range, without a digest
  JournalMark mark{};                 ///< set if the journal records the changes
  /// The feeds, if they have changed. In a piece with `starts`, and in `copied`, nullopt means that there is no feed.
  std::optional<JournalState> journal{};
  /// Only where a copy or a comparison begins: see `WriteRecords::snapshot`.
  std::shared_ptr<const std::string> past_records{};

  /// What a stream carries beside the changes.
  WriteRecord record() const noexcept { return past_records ? WriteRecord(*past_records) : changes.record(); }

  bool operator==(const StreamPiece&) const = default;
};

/// Acknowledges every piece up to `index`. `refused` is true if the replica cannot follow the stream, for example
/// because a piece is missing.
struct StreamAck {
  StreamId stream{};
  std::uint64_t index = 0;
  bool refused = false;
  std::optional<ReplicaPosition> position{};  ///< the replica's position, in the answer to `PieceKind::resume`
  bool has_copy = false;  ///< with a position: the replica has an old copy, which can be brought up to date
  std::vector<ScanRange> differing{};  ///< ranges in which the replica's entries do not match the digest
  bool lacks_base = false;             ///< with `refused`: a patch did not fit, so the stream should begin again

  bool operator==(const StreamAck&) const = default;
};

/// What a primary does with a put whose key has another value, which does not come from the joining node.
enum class MergeMode : std::uint8_t {
  newer_wins = 0,
  check = 2,  ///< the batch fails with Errc::conflict, and has no effect; without a number it never has one
};

/// No entry has this reserved key. A joining node erases it to pass on its clock, which is the version of the erase.
inline constexpr std::string_view kMergeClockKey =
    "\xFF"
    "dht-transaction-clock";

/// Entries that a joining node brings into one partition of the cluster.
/// - A put takes effect if the key is absent, has an older version, or is an unchanged copy of an entry of `from`.
/// - An erase comes from a client of the joining node, during the join. It takes effect if the entry has exactly the
///   version of the erase. So it removes only an entry that the joining node has brought.
/// - Each change raises the partition's clock to its version, even if it takes no effect.
/// Other rules apply if a version comes from a clock that was wrong: see replica/merge.h.
struct MergeBatch {
  NodeId joiner{};                ///< a random id of this attempt to join; the next attempt begins with batch 1 again
  ClusterId from{};               ///< the cluster that the joining node comes from
  std::uint64_t number = 0;       ///< 1, 2, ... for each partition; a batch that is sent twice takes effect once
  std::vector<Change> changes{};  ///< at most one for each key
  Revision by = 0;  ///< revision of the joining node's newest map of the cluster; in this map it is still joining
  MergeMode mode = MergeMode::newer_wins;
  Version replaced = 0;  ///< not with `newer_wins`: an entry with this version comes from the joining node

  bool operator==(const MergeBatch&) const = default;
};

}  // namespace dht::wire
