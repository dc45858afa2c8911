// StreamReceiver: the receiving side of a stream, at a learner or backup. It decides which pieces are taken and in what
// order they are applied.
//
// Pieces are applied one at a time and in order. So the applied pieces are always a prefix of the stream.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "base/ring_queue.h"
#include "wire/replication.h"

namespace dht::replica {

class StreamReceiver {
 public:
  enum class Verdict { taken, repeated, refused };

  /// Follows only `stream`, from piece 1 on. If a piece of the former stream is being applied, its result is ignored,
  /// but the caller must still call `end_piece` for it.
  void begin(const wire::StreamId& stream);
  /// Follows `stream` from piece 2 on. Piece 1 changes nothing and counts as applied. `is_idle()` must be true.
  void resume(const wire::StreamId& stream);
  /// Refuses all further pieces and drops the waiting pieces. If a piece is being applied, `end_piece` still returns
  /// it.
  void stop_taking();

  /// Adds `piece` to the waiting pieces. A piece that came before is `repeated`. A piece is `refused` if it belongs to
  /// another stream, or if an earlier piece is missing or has failed.
  Verdict take(wire::StreamPiece&& piece);

  /// Returns the piece to apply now. Null if another piece is being applied or no piece waits.
  const wire::StreamPiece* begin_piece();
  /// The piece that is being applied. Null if there is none or if its result will be ignored.
  const wire::StreamPiece* current() const { return applying_ && !abandoned_ ? &waiting_.front() : nullptr; }
  /// Gives the current piece its whole changes in place of the patched ones.
  void expand_current(wire::Changes changes) noexcept {
    waiting_.front().start = wire::PieceKind::none;
    waiting_.front().changes = std::move(changes);
  }
  /// Call it before the `end_piece` of a piece whose patches do not fit.
  void note_missing_base() noexcept { lacks_base_ = true; }
  /// Ends the piece that `begin_piece` returned. Returns the piece, or nullopt if it failed or belongs to a former
  /// stream.
  std::optional<wire::StreamPiece> end_piece(bool applied);

  bool is_idle() const noexcept { return !applying_ && waiting_.empty(); }
  bool is_following() const noexcept { return id_.has_value(); }
  /// False also if a piece has failed.
  bool follows(const wire::StreamId& stream) const noexcept { return id_ == stream && !failed_; }
  /// Notes that the pieces of `stream` up to `index` are durable. Returns false if the stream has failed or is not
  /// followed.
  bool note_durable(const wire::StreamId& stream, std::uint64_t index) noexcept;
  /// The answer to the primary: the last durable piece, and whether the stream has failed.
  wire::StreamAck acknowledgement() const {
    return {.stream = id_.value(), .index = durable_, .refused = failed_, .lacks_base = lacks_base_};
  }
  wire::StreamAck refusal(const wire::StreamId& stream) const {
    return {.stream = stream, .refused = true, .lacks_base = lacks_base_ && id_ == stream};
  }

 private:
  std::optional<wire::StreamId> id_;
  std::uint64_t received_ = 0;
  std::uint64_t durable_ = 0;  ///< <= received_
  bool failed_ = false;
  bool lacks_base_ = false;
  bool applying_ = false;   ///< a piece is being applied: waiting_.front(), unless abandoned_
  bool abandoned_ = false;  ///< the piece that is being applied belongs to a former stream
  base::RingQueue<wire::StreamPiece> waiting_;
};

}  // namespace dht::replica
