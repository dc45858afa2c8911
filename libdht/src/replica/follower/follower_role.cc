#include "replica/follower/follower_role.h"

#include <set>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "replica/changes.h"
#include "replica/merge.h"
#include "replica/range_digest.h"

namespace dht::replica {
namespace {

/// A copy takes every piece once writes wait for it, because the leader may then have made it a backup. Until then the
/// primary sends a complete learner `committed = 0`. A backup's stream has no `since`, and may come before the map.
bool lacks_room(const PartitionCopy& copy, const wire::StreamPiece& piece) {
  const bool is_backup = copy.role != Role::learner || piece.stream.since == 0;
  const bool is_counted = copy.is_complete && (is_backup || piece.committed != 0);
  return !is_counted && !copy.storage.runner().admits_to_copy(copy, piece.changes);
}

}  // namespace

void FollowerRole::on_piece(wire::StreamPiece&& piece, ReplicaActions& effects) {
  const wire::StreamId stream = piece.stream;
  if (!fits(piece)) {
    effects.ack = wire::StreamAck{.stream = stream, .index = 0, .refused = true};
    return;
  }
  if (may_begin(piece)) {
    if (piece.start == wire::PieceKind::resume) {
      resuming_ = stream;
      followed_.stop_taking();
      return on_followed_idle(effects);
    }
    follow_copy(stream);
  }
  switch (followed_.take(std::move(piece))) {
    case StreamReceiver::Verdict::taken:
      apply_pieces(effects);
      break;
    case StreamReceiver::Verdict::repeated:
      effects.ack = followed_.acknowledgement();
      break;
    case StreamReceiver::Verdict::refused:
      effects.ack = followed_.refusal(stream);
      break;
  }
}

bool FollowerRole::follows(const wire::StreamId& stream) const noexcept {
  return resuming_ ? stream == *resuming_ : copy_.role != Role::primary && stream == copy_.stream;
}

/// True if the contents of the piece are valid. `apply_piece` checks whether the piece continues the history.
bool FollowerRole::fits(const wire::StreamPiece& piece) const noexcept {
  const bool has_past = piece.starts.empty() || piece.starts.back().term <= piece.stream.term;
  return piece.stream.partition == copy_.partition && is_sound(piece.changes) &&
         piece.last_version < base::HybridClock::kLimit && has_past;
}

/// True if `piece` may begin a newer stream.
bool FollowerRole::may_begin(const wire::StreamPiece& piece) const noexcept {
  const bool is_beginning = piece.start == wire::PieceKind::copy || piece.start == wire::PieceKind::resume;
  // A sealed backup may have been removed while its primary was down. A primary without backups returns in the same
  // term, and must then be able to make that copy a learner.
  const bool learns_again = copy_.role == Role::learner && piece.stream.since != 0;
  const bool is_sealed_off = piece.stream.term < sealed_until_ || (piece.stream.term == sealed_until_ && !learns_again);
  if (piece.index != 1 || !is_beginning || is_sealed_off) return false;
  const wire::StreamId& present = resuming_ ? *resuming_ : copy_.stream;
  const auto age = [](const wire::StreamId& id) { return std::tie(id.term, id.since, id.attempt); };
  return age(piece.stream) > age(present);
}

void FollowerRole::follow_copy(const wire::StreamId& stream) {
  followed_.begin(stream);
  reader_.set_differs(false);
  copy_.role = Role::learner;
  copy_.stream = stream;
  copy_.epoch = stream.term;
  resuming_.reset();
  sealed_in_ = 0;
  copy_.is_complete = false;
  copy_.patched_from.reset();
  held_.reset();
  differing_.clear();
  copy_.merges.clear();  // keep the clock: it must never go back
}

/// If all received pieces are applied, begins the stream that waits for this, or reports a sealed position.
void FollowerRole::on_followed_idle(ReplicaActions& effects) {
  if (!followed_.is_idle()) return;
  if (resuming_) return resume_following(effects);
  if (is_sealed()) effects.report_changed = true;
}

void FollowerRole::resume_following(ReplicaActions& effects) {
  const wire::StreamId before = std::exchange(copy_.stream, *std::exchange(resuming_, std::nullopt));
  // A greater `since` means that a newer map made this replica a learner again. This node may get that map later.
  if (copy_.stream.since > before.since) {
    copy_.role = Role::learner;
  } else if (copy_.role == Role::primary) {
    copy_.role = Role::backup;  // this primary has handed over
  }
  differing_.clear();
  if (copy_.stream.term != before.term) forget_comparison();
  followed_.resume(copy_.stream);
  full_copy_ = FullCopy::none;
  held_.reset();
  if (can_patch_again()) copy_.history.begin_copy(copy_.patched_from->seq, {});
  tell_position(effects);
}

/// Tells the primary this replica's position once it is durable: the primary then sends only later changes.
void FollowerRole::tell_position(ReplicaActions& effects) {
  copy_.sync_then(
      SyncPurpose::answer,
      [this, stream = copy_.stream](ReplicaActions& later) {
        if (copy_.role == Role::primary || copy_.stream != stream || !followed_.is_following()) return;
        // Any other partly updated old copy matches no history, so the replica reports position 0.
        const ReplicaPosition position =
            copy_.is_complete || can_patch_again() ? *copy_.usable_at() : ReplicaPosition{};
        later.ack = wire::StreamAck{
            .stream = stream, .index = 1, .position = position, .has_copy = copy_.usable_at().has_value()};
      },
      effects);
}

void FollowerRole::stop_taking() {
  followed_.stop_taking();
  // Discard the held changes, but keep holding, so that the piece in flight is not stored alone.
  if (held_) held_.emplace();
}

void FollowerRole::leave_stream() {
  resuming_.reset();
  stop_taking();
}

void FollowerRole::seal(Epoch primary_term, ReplicaActions& effects) {
  sealed_until_ = primary_term;
  sealed_in_ = copy_.epoch;
  leave_stream();
  on_followed_idle(effects);
}

void FollowerRole::apply_pieces(ReplicaActions& effects) {
  while (const wire::StreamPiece* piece = followed_.begin_piece()) {
    const auto written = begin_piece(*piece);
    if (!written) return;
    end_piece(*written, effects);
  }
  on_followed_idle(effects);
}

inline std::optional<StorageWriteResult> FollowerRole::begin_piece(const wire::StreamPiece& piece) {
  switch (piece.start) {
    case wire::PieceKind::copy:
      return forget_then_apply(piece);
    case wire::PieceKind::digests:
    case wire::PieceKind::replace:
      return begin_ranges(piece);
    case wire::PieceKind::patches:
      return expand_then_apply(Expansion(piece.changes));
    default:
      return apply_piece(piece);
  }
}

std::optional<StorageWriteResult> FollowerRole::expand_then_apply(Expansion expansion) {
  while (const std::optional<std::string_view> key = expansion.next_key()) {
    const std::optional<StorageReadResult> base = copy_.storage.get(*key);
    if (!base) {
      copy_.storage.await<StorageReadResult>([this, expansion = std::move(expansion)](const StorageReadResult& late,
                                                                                      ReplicaActions& effects) mutable {
        const bool goes_on = followed_.current() != nullptr && take_base(expansion, late);
        go_on_after(goes_on ? expand_then_apply(std::move(expansion)) : StorageWriteResult{Errc::not_applied}, effects);
      });
      return std::nullopt;
    }
    if (!take_base(expansion, *base)) return StorageWriteResult{Errc::not_applied};
  }
  const wire::StreamPiece& piece = *followed_.current();
  followed_.expand_current(wire::Changes(expansion.changes(), piece.changes.record().value_or("")));
  return apply_piece(piece);
}

bool FollowerRole::take_base(Expansion& expansion, const StorageReadResult& base) {
  const bool fits = !base.error && expansion.take(base.entry) == Expansion::Base::fits;
  if (!fits) followed_.note_missing_base();
  return fits;
}

std::optional<StorageWriteResult> FollowerRole::forget_then_apply(const wire::StreamPiece& piece) {
  copy_.ledger = LedgerState::absent;
  if (auto dropped = copy_.storage.drop()) return dropped->error ? dropped : apply_piece(piece);
  copy_.storage.await<StorageWriteResult>([this](StorageWriteResult dropped, ReplicaActions& effects) {
    const wire::StreamPiece* current = followed_.current();
    go_on_after(dropped.error || current == nullptr ? dropped : apply_piece(*current), effects);
  });
  return std::nullopt;
}

std::optional<StorageWriteResult> FollowerRole::apply_piece(const wire::StreamPiece& piece) {
  const bool follows = piece.seq == copy_.history.seq() || piece.seq == copy_.history.seq() + 1;
  const bool begins = piece.start == wire::PieceKind::copy || piece.start == wire::PieceKind::compare;
  if (!follows && !begins) return StorageWriteResult{.error = Errc::corrupt};
  if (full_copy_ != FullCopy::none && piece.start == wire::PieceKind::none) return apply_to_full_copy(piece);
  const bool awaits_chunk = piece.start == wire::PieceKind::copy && piece.changes.empty() && copy_.is_durable;
  full_copy_ = awaits_chunk ? FullCopy::awaits_chunk : FullCopy::none;
  const bool is_news = !piece.changes.empty() || !piece.starts.empty() || !piece.merges.empty();
  const bool says_more = piece.start == wire::PieceKind::copied || piece.start == wire::PieceKind::compare;
  if (!is_news && !says_more) return StorageWriteResult{};
  if (piece.changes.empty() && !copy_.is_durable && !held_) return StorageWriteResult{};
  if (lacks_room(copy_, piece)) return StorageWriteResult{.error = Errc::out_of_memory};
  return store(ChangeViews(piece.changes), piece);
}

inline std::optional<StorageWriteResult> FollowerRole::store(std::span<const StorageChange> changes,
                                                             const wire::StreamPiece& piece) {
  if (!held_) return await_piece(copy_.apply(changes, piece));
  if (piece.start != wire::PieceKind::copied && hold(changes)) return StorageWriteResult{};
  const std::optional<HeldChanges> earlier = std::exchange(held_, std::nullopt);
  return await_piece(copy_.apply(earlier->followed_by(changes), piece));
}

/// A node that is short of room holds nothing, because it may need the room that the erases free.
bool FollowerRole::hold(std::span<const StorageChange> changes) {
  RequestMemory* const memory = copy_.options.catch_up_memory;
  return memory != nullptr && copy_.storage.runner().has_spare_room(memory->used_bytes()) &&
         held_->add(changes, *memory);
}

std::optional<StorageWriteResult> FollowerRole::apply_to_full_copy(const wire::StreamPiece& piece) {
  const bool is_chunk = piece.seq == copy_.history.seq();
  // The chunks include the writes before the first of them, and a storage can stage only into an empty partition.
  if (!is_chunk && full_copy_ == FullCopy::awaits_chunk) return StorageWriteResult{};
  if (lacks_room(copy_, piece)) return StorageWriteResult{.error = Errc::out_of_memory};
  if (is_chunk) full_copy_ = copy_.storage.expect_chunk() ? FullCopy::staging : FullCopy::writing;
  return await_piece(copy_.apply(ChangeViews(piece.changes), piece));
}

std::optional<StorageWriteResult> FollowerRole::await_piece(std::optional<StorageWriteResult> written) {
  if (written) return written;
  copy_.storage.await<StorageWriteResult>(
      [this](StorageWriteResult late, ReplicaActions& effects) { go_on_after(late, effects); });
  return std::nullopt;
}

/// Ends a piece that has waited for the storage, unless it waits again.
void FollowerRole::go_on_after(std::optional<StorageWriteResult> written, ReplicaActions& effects) {
  if (!written) return;
  end_piece(*written, effects);
  apply_pieces(effects);
}

void FollowerRole::end_piece(const StorageWriteResult& written, ReplicaActions& effects) {
  const bool is_abandoned = followed_.current() == nullptr;
  auto piece = followed_.end_piece(!written.error);
  if (!piece) {
    if (!is_abandoned && followed_.is_following()) effects.ack = followed_.acknowledgement();
    return;
  }
  const std::uint64_t index = piece->index;
  const bool begins_as_backup = copy_.is_complete && copy_.history.starts().empty();
  const bool gives_role = begins_as_backup || piece->start == wire::PieceKind::copied;
  note_applied(std::move(*piece));
  if (followed_.is_following()) acknowledge_when_durable(index, gives_role, effects);
}

/// A storage may skip the syncs of answers. But a holder must have a complete copy after a power cut, or it could
/// become a primary that has nothing to serve. An acknowledgement covers all earlier pieces, so later ones wait, too.
void FollowerRole::acknowledge_when_durable(std::uint64_t index, bool gives_role, ReplicaActions& effects) {
  if (full_copy_ == FullCopy::staging) return acknowledge(copy_.stream, index, effects);
  if (gives_role) ++role_syncs_;
  copy_.sync_then(
      role_syncs_ > 0 ? SyncPurpose::role : SyncPurpose::answer,
      [this, stream = copy_.stream, index, gives_role](ReplicaActions& later) {
        if (gives_role) --role_syncs_;
        acknowledge(stream, index, later);
      },
      effects);
}

void FollowerRole::acknowledge(const wire::StreamId& stream, std::uint64_t index, ReplicaActions& effects) {
  if (!followed_.note_durable(stream, index)) return;
  wire::StreamAck ack = followed_.acknowledgement();
  ack.differing = std::exchange(differing_, {});
  // This acknowledgement replaces an earlier one that is not sent yet. Keep the differing ranges of both.
  if (effects.ack)
    ack.differing.insert(ack.differing.end(), effects.ack->differing.begin(), effects.ack->differing.end());
  effects.ack = std::move(ack);
}

void FollowerRole::note_applied(wire::StreamPiece&& piece) {
  copy_.clock.observe(piece.last_version);
  if (piece.start == wire::PieceKind::copied) {
    DHT_ASSERT(!held_);
    copy_.is_complete = true;
    copy_.is_suspect = false;
    copy_.erases.begin_at(piece.seq);
    copy_.patched_from.reset();
  }
  if (piece.start == wire::PieceKind::compare) {
    patched_in_ = copy_.is_complete || can_patch_again() ? piece.stream.term : 0;
    copy_.patched_from = copy_.usable_at();
    copy_.is_complete = false;
    copy_.merges.clear();
    held_.emplace();
  }
  if (piece.start == wire::PieceKind::copied) copy_.journal.clear();
  if (piece.journal || !piece.starts.empty()) copy_.journal.follow(piece.journal);
  for (const wire::LastMergedBatch& mark : piece.merges)
    copy_.note_merge(mark);
  if (piece.start == wire::PieceKind::copy || piece.start == wire::PieceKind::compare) {
    copy_.history.begin_copy(piece.seq, std::move(piece.starts));
    copy_.records.clear();
    if (piece.past_records) copy_.records.restore(*piece.past_records);
  } else if (!piece.starts.empty()) {
    copy_.history.adopt(std::move(piece.starts));
  }
  if (piece.seq == copy_.history.seq() + 1) {
    copy_.history.extend(piece.seq, piece.changes);
    copy_.records.add(piece.changes.record());
    if (piece.mark) copy_.journal.add({piece.mark, piece.changes});
    copy_.history.keep({piece.seq, std::move(piece.merges), std::move(piece.changes), piece.mark});
  }
  copy_.history.forget(piece.committed);
  reader_.note_committed(piece.committed);
  if (copy_.pending_check == PendingCheck::none || !copy_.is_complete || copy_.history.starts().empty()) return;
  // The primary itself checks that a backup still has what it has acknowledged in this term.
  const wire::TermHistoryEntry& start = copy_.history.starts().back();
  if (start.term == piece.stream.term && copy_.history.seq() + 1 >= start.first) caught_up_in_ = start.term;
}

// Comparing an old copy: see primary/chunk_reader.h.

struct FollowerRole::RangeJob {
  std::vector<wire::RangeDigest> ranges;
  ScanCursor cursor = 0;
  std::size_t at = 0;  ///< index of the range that is being read
  Digest digest{};
  std::vector<std::string> keys{};  ///< the learner's keys in the range, if the range is replaced
  bool replaces = false;
  StorageStatistics replaced{};
  std::vector<wire::ScanRange> differing{};
  std::uint64_t differing_digest = 0;  ///< the sum of the own digests of `differing`

  ScanCursor end() const noexcept { return ranges.back().range.to; }
  /// Completes the digests of all ranges that end at or before `place`. Notes the ranges that differ.
  void close_up_to(ScanCursor place) {
    for (; at < ranges.size() && ranges[at].range.to <= place; ++at) {
      const std::uint64_t own = std::exchange(digest, Digest()).finish();
      if (own == ranges[at].digest) continue;
      differing.push_back(ranges[at].range);
      differing_digest += own | 1U;
    }
  }
  void take(const ScanChunk& chunk) {
    for (const ScannedEntry& entry : chunk.entries) {
      if (entry.at >= end()) continue;
      close_up_to(entry.at);
      if (replaces) keys.push_back(entry.key);
      replaced += {1, entry.key.size() + entry.entry.value.size()};
      digest.add(entry.key, entry.entry);
    }
    cursor = chunk.next;
  }
};

std::optional<StorageWriteResult> FollowerRole::begin_ranges(const wire::StreamPiece& piece) {
  if (piece.ranges.empty()) return StorageWriteResult{.error = Errc::corrupt};
  RangeJob job{.ranges = piece.ranges, .cursor = piece.ranges.front().range.from};
  job.replaces = piece.start == wire::PieceKind::replace;
  return read_ranges(job);
}

std::optional<StorageWriteResult> FollowerRole::read_ranges(RangeJob& job) {
  while (job.cursor < job.end()) {
    // A regular scrub compares short ranges, and the writes to a backup wait meanwhile.
    const std::size_t chunk_bytes = copy_.is_complete && job.replaced.entries == 0
                                        ? scrub_chunk_bytes(copy_.storage.statistics())
                                        : copy_.options.chunk_bytes;
    const auto scanned = copy_.storage.scan(job.cursor, job.replaces ? copy_.options.range_bytes : chunk_bytes);
    if (!scanned) {
      copy_.storage.await<StorageScanResult>(
          [this, job = std::move(job)](StorageScanResult later, ReplicaActions& effects) mutable {
            if (followed_.current() == nullptr) return go_on_after(StorageWriteResult{later.error}, effects);
            if (later.error) return go_on_after(fail_ranges(job, later.error), effects);
            job.take(later.chunk);
            go_on_after(read_ranges(job), effects);
          });
      return std::nullopt;
    }
    if (scanned->error) return fail_ranges(job, scanned->error);
    job.take(scanned->chunk);
  }
  return finish_ranges(job);
}

/// A scrub must not cost a backup its role, because the primary's copy may be damaged, too.
StorageWriteResult FollowerRole::fail_ranges(const RangeJob& job, std::error_code error) {
  if (!copy_.is_complete || job.replaces) return {error};
  differing_.push_back(job.ranges.back().range);
  return {};
}

void FollowerRole::forget_comparison() noexcept {
  differing_digest_ = 0;
  compared_up_to_ = 0;
}

/// The end of a comparison shows equal copies only if this replica has seen all of the comparison.
void FollowerRole::note_compared(const RangeJob& job) {
  const ScanCursor from = job.ranges.front().range.from;
  if (from == 0) forget_comparison();
  if (from <= compared_up_to_) compared_up_to_ = job.end();
  if (copy_.is_complete) differing_digest_ += job.differing_digest;
  if (differing_digest_ != 0 || compared_up_to_ == kScanEnd) reader_.set_differs(differing_digest_ != 0);
}

std::optional<StorageWriteResult> FollowerRole::finish_ranges(RangeJob& job) {
  if (!job.replaces) {
    job.close_up_to(job.end());
    note_compared(job);
    differing_.insert(differing_.end(), job.differing.begin(), job.differing.end());
    return StorageWriteResult{};
  }
  const wire::StreamPiece& piece = *followed_.current();
  std::vector<StorageChange> changes(piece.changes.begin(), piece.changes.end());
  std::set<std::string_view> staying;
  StorageStatistics added;
  for (const StorageChange& put : changes) {
    staying.insert(put.key);
    added += {1, put.key.size() + put.value.size()};
  }
  // A full node must be able to learn of deletes.
  if (footprint_bytes(added) > footprint_bytes(job.replaced) && lacks_room(copy_, piece))
    return StorageWriteResult{.error = Errc::out_of_memory};
  for (const std::string& key : job.keys) {
    if (!staying.contains(key)) changes.push_back({.kind = StorageChange::Kind::erase, .key = key});
  }
  return store(changes, piece);
}

}  // namespace dht::replica
