// Replica as learner or backup: applies the pieces of its stream, and acknowledges them once they are durable.
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "replica/changes.h"
#include "replica/merge.h"
#include "replica/replica.h"

namespace dht::replica {

void Replica::on_piece(wire::StreamPiece piece, ReplicaActions& effects) {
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
      effects.ack = wire::StreamAck{.stream = stream, .index = 0, .refused = true};
      break;
  }
}

bool Replica::follows(const wire::StreamId& stream) const noexcept {
  return resuming_ ? stream == *resuming_ : role_ != Role::primary && stream == stream_;
}

/// True if the contents of the piece are valid. `apply_piece` checks whether the piece continues the history.
bool Replica::fits(const wire::StreamPiece& piece) const noexcept {
  const bool has_past = piece.starts.empty() || piece.starts.back().term <= piece.stream.term;
  return piece.stream.partition == partition_ && is_sound(piece.changes) &&
         piece.last_version < base::HybridClock::kLimit && has_past;
}

/// True if `piece` may begin a newer stream. A primary must be drained first, because it still has operations to
/// answer.
bool Replica::may_begin(const wire::StreamPiece& piece) const noexcept {
  const bool is_beginning = piece.start == wire::PieceKind::copy || piece.start == wire::PieceKind::resume;
  if (piece.index != 1 || !is_beginning || piece.stream.term <= sealed_until_) return false;
  const wire::StreamId& present = resuming_ ? *resuming_ : stream_;
  const auto age = [](const wire::StreamId& id) { return std::tie(id.term, id.since, id.attempt); };
  if (age(piece.stream) <= age(present)) return false;
  return role_ != Role::primary || (drained_ && piece.stream.term > stream_.term);
}

void Replica::follow_copy(const wire::StreamId& stream) {
  followed_.begin(stream);
  role_ = Role::learner;
  stream_ = stream;
  epoch_ = stream.term;
  is_open_ = stopping_ = drained_ = false;
  resuming_.reset();
  sealed_in_ = 0;
  is_complete_ = false;
  patched_from_.reset();
  differing_.clear();
  streams_.clear();
  merges_.clear();  // keep the clock: it must never go back
}

/// If all received pieces are applied, begins the takeover or the stream that waits for this. If neither waits, reports
/// the position of a sealed backup.
void Replica::on_followed_idle(ReplicaActions& effects) {
  if (!followed_.is_idle()) return;
  if (to_activate_) return activate(effects);
  if (resuming_) return resume_following(effects);
  if (sealed_in_ == epoch_) effects.report_changed = true;
}

void Replica::resume_following(ReplicaActions& effects) {
  const wire::StreamId before = std::exchange(stream_, *std::exchange(resuming_, std::nullopt));
  // A greater `since` means that a newer map made this replica a learner again. This node may get that map later.
  if (stream_.since > before.since) {
    role_ = Role::learner;
  } else if (role_ == Role::primary) {
    role_ = Role::backup;  // this primary has handed over
  }
  is_open_ = stopping_ = drained_ = false;
  streams_.clear();
  differing_.clear();
  followed_.resume(stream_);
  tell_position(effects);
}

/// Tells the primary this replica's position once it is durable: the primary then sends only later changes.
void Replica::tell_position(ReplicaActions& effects) {
  sync_then(
      SyncPurpose::answer,
      [this, stream = stream_](ReplicaActions& later) {
        if (role_ == Role::primary || stream_ != stream || !followed_.is_following()) return;
        // A partly updated old copy matches no history, so the replica reports position 0.
        const ReplicaPosition position = is_complete_ ? history_.position() : ReplicaPosition{};
        later.ack =
            wire::StreamAck{.stream = stream, .index = 1, .position = position, .has_copy = usable_at().has_value()};
      },
      effects);
}

void Replica::begin_empty_backup(const PartitionRecord& record, ReplicaActions& effects) {
  is_complete_ = true;
  clock_.raise_floor(record.floor);
  back_up(record, false, effects);
}

void Replica::back_up(const PartitionRecord& record, bool is_primary_down, ReplicaActions& effects) {
  depose(effects);
  role_ = Role::backup;
  epoch_ = record.epoch;
  if (is_primary_down && sealed_in_ != epoch_) seal(record.primary_term, effects);
}

void Replica::keep_without_role(ReplicaActions& effects) {
  DHT_ASSERT(usable_at());
  depose(effects);
  role_ = Role::learner;
  resuming_.reset();
  followed_.stop_taking();
  if (!is_complete_) history_.begin_copy(0, {});  // a partly updated old copy matches no history
}

/// Refuses further changes from the primary of `primary_term`. So the position that the leader gets stays true.
void Replica::seal(Epoch primary_term, ReplicaActions& effects) {
  sealed_until_ = primary_term;
  sealed_in_ = epoch_;
  resuming_.reset();
  followed_.stop_taking();
  on_followed_idle(effects);
}

void Replica::apply_pieces(ReplicaActions& effects) {
  while (const wire::StreamPiece* piece = followed_.begin_piece()) {
    const bool has_ranges = piece->start == wire::PieceKind::digests || piece->start == wire::PieceKind::replace;
    const auto written = piece->start == wire::PieceKind::copy ? forget_then_apply(*piece)
                         : has_ranges                          ? begin_ranges(*piece)
                                                               : apply_piece(*piece);
    if (!written) return;
    end_piece(*written, effects);
  }
  on_followed_idle(effects);
}

std::optional<StorageWriteResult> Replica::forget_then_apply(const wire::StreamPiece& piece) {
  if (auto dropped = storage_.drop()) return dropped->error ? dropped : apply_piece(piece);
  storage_.await<StorageWriteResult>([this](StorageWriteResult dropped, ReplicaActions& effects) {
    const wire::StreamPiece* current = followed_.current();
    const auto written = dropped.error || current == nullptr ? dropped : apply_piece(*current);
    if (!written) return;
    end_piece(*written, effects);
    apply_pieces(effects);
  });
  return std::nullopt;
}

std::optional<StorageWriteResult> Replica::apply_piece(const wire::StreamPiece& piece) {
  const bool follows = piece.seq == history_.seq() || piece.seq == history_.seq() + 1;
  const bool begins = piece.start == wire::PieceKind::copy || piece.start == wire::PieceKind::compare;
  if (!follows && !begins) return StorageWriteResult{.error = Errc::corrupt};
  const bool is_news = !piece.changes.empty() || !piece.starts.empty() || !piece.merges.empty();
  const bool says_more = piece.start == wire::PieceKind::copied || piece.start == wire::PieceKind::compare;
  if (!is_news && !says_more) return StorageWriteResult{};
  if (piece.changes.empty() && !is_durable_) return StorageWriteResult{};
  return await_piece(storage_.apply(ChangeViews(piece.changes), state_after(piece)));
}

std::optional<StorageWriteResult> Replica::await_piece(std::optional<StorageWriteResult> written) {
  if (!written) {
    storage_.await<StorageWriteResult>([this](StorageWriteResult later_written, ReplicaActions& effects) {
      end_piece(later_written, effects);
      apply_pieces(effects);
    });
  }
  return written;
}

void Replica::end_piece(const StorageWriteResult& written, ReplicaActions& effects) {
  const bool is_abandoned = followed_.current() == nullptr;
  auto piece = followed_.end_piece(!written.error);
  if (!piece) {
    if (!is_abandoned && followed_.is_following()) effects.ack = followed_.acknowledgement();
    return;
  }
  const std::uint64_t index = piece->index;
  note_applied(std::move(*piece));
  if (followed_.is_following()) acknowledge_when_durable(index, effects);
}

void Replica::acknowledge_when_durable(std::uint64_t index, ReplicaActions& effects) {
  sync_then(
      SyncPurpose::answer,
      [this, stream = stream_, index](ReplicaActions& later) {
        if (!followed_.note_durable(stream, index)) return;
        wire::StreamAck ack = followed_.acknowledgement();
        ack.differing = std::exchange(differing_, {});
        // This acknowledgement replaces an earlier one that is not sent yet. Keep the differing ranges of both.
        if (later.ack)
          ack.differing.insert(ack.differing.end(), later.ack->differing.begin(), later.ack->differing.end());
        later.ack = std::move(ack);
      },
      effects);
}

void Replica::note_applied(wire::StreamPiece piece) {
  clock_.observe(piece.last_version);
  if (piece.start == wire::PieceKind::copied) {
    is_complete_ = true;
    patched_from_.reset();
  }
  if (piece.start == wire::PieceKind::compare) {
    patched_from_ = usable_at();
    is_complete_ = false;
    merges_.clear();
  }
  if (piece.start == wire::PieceKind::copied) journal_.clear();
  if (piece.journal || !piece.starts.empty()) journal_.follow(piece.journal);
  for (const wire::LastMergedBatch& mark : piece.merges)
    note_merge(mark);
  if (piece.start == wire::PieceKind::copy || piece.start == wire::PieceKind::compare) {
    history_.begin_copy(piece.seq, std::move(piece.starts));
  } else if (!piece.starts.empty()) {
    history_.adopt(std::move(piece.starts));
  }
  if (piece.seq == history_.seq() + 1) {
    history_.extend(piece.seq, piece.changes);
    if (piece.mark) journal_.add({piece.mark, piece.changes});
    history_.keep({piece.seq, std::move(piece.merges), std::move(piece.changes), piece.mark});
  }
  history_.forget(piece.committed);
}

}  // namespace dht::replica
