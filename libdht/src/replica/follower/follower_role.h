// FollowerRole: a replica as learner or backup. It applies the pieces of its stream, and acknowledges them once they
// are durable. A full copy that the storage stages is durable only at its end, because a restart drops it until then.
//
// A backup whose primary is down is *sealed*: it takes no more changes from that primary. So the position that it
// reports stays true.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "replica/follower/backup_reader.h"
#include "replica/follower/held_changes.h"
#include "replica/follower/stream_receiver.h"
#include "replica/partition_copy.h"
#include "replica/patched_changes.h"

namespace dht::replica {

class FollowerRole {
 public:
  explicit FollowerRole(PartitionCopy& copy) noexcept : copy_(copy) {}

  /// Takes the next piece of the stream. Piece 1 of a newer stream begins that stream (see wire::PieceKind), which may
  /// change the copy's role. Refuses a piece if it belongs to an older stream or if the piece before it is missing. A
  /// sealed backup refuses the pieces of its old primary.
  void on_piece(wire::StreamPiece&& piece, ReplicaActions& effects);
  /// True if this replica follows `stream`, or will follow it after it has applied the pieces that it already has.
  bool follows(const wire::StreamId& stream) const noexcept;
  /// Refuses further changes from the primary of `primary_term`.
  void seal(Epoch primary_term, ReplicaActions& effects);
  bool is_sealed() const noexcept { return sealed_in_ == copy_.epoch; }
  /// Takes no more pieces of the present stream.
  void stop_taking();
  /// Like `stop_taking`, and also forgets a stream that waits for its beginning.
  void leave_stream();
  /// True if all received pieces are applied.
  bool is_idle() const noexcept { return followed_.is_idle(); }
  /// See `Replica::has_caught_up_in`.
  Epoch caught_up_in() const noexcept { return caught_up_in_; }
  /// See PartitionReport.
  std::uint64_t differing_digest() const noexcept { return differing_digest_; }
  BackupReader& reader() noexcept { return reader_; }

 private:
  /// The task of reading this copy's entries in the ranges of a piece.
  struct RangeJob;
  /// How far a full copy to a durable storage has come.
  enum class FullCopy : std::uint8_t { none, awaits_chunk, writing, staging };

  bool may_begin(const wire::StreamPiece& piece) const noexcept;
  void follow_copy(const wire::StreamId& stream);
  void resume_following(ReplicaActions& effects);
  bool fits(const wire::StreamPiece& piece) const noexcept;
  void on_followed_idle(ReplicaActions& effects);
  void apply_pieces(ReplicaActions& effects);
  std::optional<StorageWriteResult> begin_piece(const wire::StreamPiece& piece);
  std::optional<StorageWriteResult> forget_then_apply(const wire::StreamPiece& piece);
  std::optional<StorageWriteResult> apply_piece(const wire::StreamPiece& piece);
  std::optional<StorageWriteResult> expand_then_apply(Expansion expansion);
  /// Returns false, and notes that, if the patch cannot be applied to what was read.
  bool take_base(Expansion& expansion, const StorageReadResult& base);
  std::optional<StorageWriteResult> apply_to_full_copy(const wire::StreamPiece& piece);
  std::optional<StorageWriteResult> store(std::span<const StorageChange> changes, const wire::StreamPiece& piece);
  bool hold(std::span<const StorageChange> changes);
  std::optional<StorageWriteResult> await_piece(std::optional<StorageWriteResult> written);
  void go_on_after(std::optional<StorageWriteResult> written, ReplicaActions& effects);
  void end_piece(const StorageWriteResult& written, ReplicaActions& effects);
  void acknowledge_when_durable(std::uint64_t index, bool gives_role, ReplicaActions& effects);
  void acknowledge(const wire::StreamId& stream, std::uint64_t index, ReplicaActions& effects);
  /// True if the copy is partly updated, and only by the present primary. All keys that were updated have then changed
  /// since the copy's former position, so the update can begin again from there.
  bool can_patch_again() const noexcept { return copy_.patched_from && patched_in_ == copy_.stream.term; }
  void tell_position(ReplicaActions& effects);
  void note_applied(wire::StreamPiece&& piece);
  std::optional<StorageWriteResult> begin_ranges(const wire::StreamPiece& piece);
  std::optional<StorageWriteResult> read_ranges(RangeJob& job);
  StorageWriteResult fail_ranges(const RangeJob& job, std::error_code error);
  std::optional<StorageWriteResult> finish_ranges(RangeJob& job);
  void note_compared(const RangeJob& job);
  void forget_comparison() noexcept;

  PartitionCopy& copy_;
  StreamReceiver followed_;
  BackupReader reader_{copy_, followed_};
  std::vector<wire::ScanRange> differing_;  ///< differing ranges that the next acknowledgement reports
  std::optional<wire::StreamId> resuming_;  ///< the stream that begins when all received pieces are applied
  /// For a partly updated old copy: the primary term whose entries it has got; zero if it has those of several terms.
  Epoch patched_in_ = 0;
  std::optional<HeldChanges> held_;  ///< set while an old copy catches up and is still unchanged
  FullCopy full_copy_ = FullCopy::none;
  unsigned role_syncs_ = 0;  ///< in flight
  Epoch sealed_until_ = 0;   ///< refuse streams of this primary term and of older ones
  Epoch sealed_in_ = 0;      ///< the epoch in which the map called the primary down
  Epoch caught_up_in_ = 0;
  std::uint64_t differing_digest_ = 0;
  ScanCursor compared_up_to_ = 0;  ///< `differing_digest_` covers all entries before this place
};

}  // namespace dht::replica
