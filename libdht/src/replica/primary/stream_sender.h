// StreamSender: the primary's side of a stream to one learner or backup. It knows which pieces are sent, which are
// acknowledged, and where the scan of the entries continues.
//
//   copying:    scanning --(end of the scan acknowledged)--> counted --(all pieces sent by then acknowledged)--> level
//   comparing:  like copying, but with digests of ranges; ranges that differ are sent before the scan ends
//   resuming:   asked --(position acknowledged, missing changes sent)--> level
//   a learner with an old copy:  asked --(position acknowledged)--> resuming, comparing or copying
//   a learner with a part:       any state --(connection broken)--> interrupted --(probe answered)--> the same state
//   a backup:                    any state --(connection broken)--> broken --(tried again)--> asked
//   a backup with every change:  any state --(its node is down, or long out of reach)--> absent --(in reach)--> broken
//   any follower:                any state --(refused, long out of reach, or a write while absent)--> lost
//
// Writes wait for every *counted* follower. A backup is counted from the beginning. A learner is counted when it has
// acknowledged the whole scan. Before that, writes do not wait for it, since it may be out of reach. The primary sends
// nothing more to a lost follower, but a counted follower stays counted until a newer map removes it.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>
#include <dht/storage.h>

#include "base/ring_queue.h"
#include "replica/primary/pending_writes.h"
#include "wire/replication.h"

namespace dht::replica {

class StreamSender {
 public:
  /// Makes a stream to a learner. The stream begins with a copy, or with `take_up` if the learner has an old copy.
  static StreamSender to_learner(PartitionId partition, Epoch primary_term, const LearnerRecord& learner);
  /// Makes a stream to a backup, for a primary that has just taken over. The stream begins with `take_up`.
  static StreamSender to_backup(PartitionId partition, Epoch primary_term, NodeId backup);

  NodeId follower() const noexcept { return follower_; }
  const wire::StreamId& id() const noexcept { return id_; }
  LearnerRecord record() const noexcept { return {follower_, id_.since, has_old_copy_}; }
  bool has_old_copy() const noexcept { return has_old_copy_; }

  bool is_backup() const noexcept { return is_backup_; }
  /// Makes the learner a backup.
  void promote() noexcept;

  /// True if writes wait for this follower.
  bool is_counted() const noexcept { return is_backup_ || counted_from_ != 0; }
  /// During a copy: true if the follower has all pieces that were sent before it was counted. After `resume_after`:
  /// true while `is_flowing()`; `confirmed()` tells which changes the follower has.
  bool is_level() const noexcept;
  bool is_lost() const noexcept { return state_ == State::lost; }
  bool is_broken() const noexcept { return state_ == State::broken; }
  /// True if pieces can be sent to the follower.
  bool is_flowing() const noexcept { return state_ == State::flowing; }
  bool awaits_position() const noexcept { return state_ == State::asked; }
  /// True for a backup that is out of reach but has every change. It stays a backup until the next change.
  bool is_absent() const noexcept { return state_ == State::absent; }
  /// The number up to which the follower has all changes. Zero while it may lack changes from before the stream.
  Seq confirmed() const noexcept { return confirmed_; }

  /// Begins the stream, or begins it again after the connection broke. Returns the piece that asks for the follower's
  /// position.
  wire::StreamPiece take_up();
  /// Begins a full copy, in a new attempt of the stream. Call it if the learner's old copy cannot be used, and then
  /// send piece 1.
  void begin_copy();
  /// Begins to compare the learner's old copy with the primary's entries, in the same stream.
  void begin_comparison();
  /// Ends the copy. Call it after everything that the learner lacked is sent.
  void end_copy() noexcept;
  /// Continues the stream after change `seq`, the last change that the follower has. The caller sends the later
  /// changes.
  void resume_after(Seq seq);

  /// Returns `piece` with its `stream` and `index` set. The caller sends the piece, unless `is_interrupted()`.
  wire::StreamPiece next_piece(wire::StreamPiece&& piece);

  /// True if the next chunk can be read: no chunk is being read, and fewer than `window_bytes` of chunks are in flight.
  bool wants_chunk(std::size_t window_bytes) const noexcept {
    return is_flowing() && is_copying_ && scan_end_ == 0 && !chunk_under_way_ && !is_interrupted() &&
           unacknowledged_chunk_bytes_ < window_bytes &&
           (cursor_ != kScanEnd || !differing_.empty() || is_comparison_over());
  }
  ChunksInFlight chunks_in_flight() const noexcept {
    return {.sent_bytes = unacknowledged_chunk_bytes_,
            .reading_bytes = chunk_under_way_ ? allowed_bytes_ : 0,
            .reads_range = !differing_.empty()};
  }
  /// True from the beginning of a copy or a comparison until its last piece is sent.
  bool is_scanning() const noexcept { return is_copying_ && scan_end_ == 0; }
  ScanCursor cursor() const noexcept { return cursor_; }
  void begin_chunk() noexcept {
    chunk_under_way_ = true;
    allowed_bytes_ = 0;
  }
  /// Notes that the node lets the chunk of `begin_chunk` be read now.
  void allow_chunk(std::size_t bytes) noexcept { allowed_bytes_ = bytes; }
  /// Collects the keys of all changes that are sent from now on, until `take_changed_keys`.
  void collect_changed_keys() noexcept { collects_keys_ = true; }
  std::set<std::string> take_changed_keys() noexcept {
    collects_keys_ = false;
    return std::exchange(changed_keys_, {});
  }
  /// Notes that the last piece is a chunk, and no live write.
  void mark_chunk() noexcept {
    unacknowledged_.back().is_chunk = true;
    chunk_bytes_ += unacknowledged_.back().bytes;
    unacknowledged_chunk_bytes_ += unacknowledged_.back().bytes;
  }
  /// Undoes `begin_chunk` if the scan has not advanced.
  void give_chunk_back() noexcept { chunk_under_way_ = false; }

  bool is_comparing() const noexcept { return is_comparing_; }
  /// Notes a range in which the learner's entries differ from the primary's.
  void note_difference(const wire::ScanRange& range);
  /// Call it at the beginning of a comparison if the differing ranges are known. No digests are sent then.
  void set_all_differences(const std::vector<wire::ScanRange>& ranges);
  /// The next differing range, which is sent before the comparison continues. Nullopt if there is none.
  std::optional<wire::ScanRange> next_difference() const {
    return differing_.empty() ? std::nullopt : std::optional(differing_.front());
  }
  /// Notes that the range `next_difference()` is sent up to `to`.
  void resolve_difference(ScanCursor to) noexcept;
  /// Notes that the digests of all entries before `next` are sent.
  void end_digests(ScanCursor next) noexcept;
  /// True if all ranges are compared and all differing ranges are sent.
  bool is_comparison_over() const noexcept {
    return is_comparing_ && cursor_ == kScanEnd && differing_.empty() && acknowledged_ >= last_digests_;
  }
  /// Ends the chunk that `begin_chunk` began. Call it after the chunk is sent. The scan continues at `next`.
  void end_chunk(ScanCursor next) noexcept;

  /// Notes that the follower has applied all pieces up to `index`. Returns false if piece `index` was never sent.
  bool acknowledge(std::uint64_t index);
  /// Loads into the caches what the next piece or acknowledgement will use.
  void fetch_ahead() const noexcept { unacknowledged_.fetch_ahead(); }
  /// Notes that the connection broke. A learner is interrupted if it has a part of its copy, and otherwise lost.
  void break_off();
  /// Call this before `break_off` if the transport has refused a piece, as it does between two attempts to connect.
  /// Such a probe says nothing about the learner, so it does not count, unless writes wait.
  void note_unsent() noexcept {
    if (interruption_ == Interruption::probed && !is_counted()) interruption_ = Interruption::needs_probe;
  }
  /// Returns true if an earlier piece took another connection, whose end has not been handled yet.
  bool note_connection(std::uint64_t connection) noexcept {
    const std::uint64_t former = std::exchange(connection_, connection);
    return former != 0 && former != connection && !is_interrupted();
  }
  /// True while pieces are only kept, until the learner tells where the stream must continue.
  bool is_interrupted() const noexcept { return interruption_ != Interruption::none; }
  /// True if the learner has a part of its copy, and all pieces that it may lack are kept.
  bool can_continue() const noexcept { return chunk_bytes_ != 0 && kept_.size() == unacknowledged_.size(); }
  /// Returns a piece that the learner takes for a repeated one, and answers with its last acknowledgement. Nullopt
  /// unless the connection has broken since the last probe.
  std::optional<wire::StreamPiece> take_probe();
  /// Call this after an acknowledgement. Returns the pieces to send again.
  const base::RingQueue<wire::StreamPiece>& end_interruption() noexcept {
    interruption_ = Interruption::none;
    return kept_;
  }
  void lose() noexcept {
    state_ = State::lost;
    forget_kept();
  }
  void set_absent() noexcept { state_ = State::absent; }
  /// Notes that the absent backup may be back. Call `take_up` next.
  void end_absence() noexcept { state_ = State::broken; }

  /// True if acknowledgements are missing or the connection is broken.
  bool is_waiting() const noexcept {
    return !is_absent() && (is_broken() || is_interrupted() || acknowledged_ < sent_);
  }
  /// True if the follower has made no progress for `patience`. If many bytes are on their way, the follower gets more
  /// time. Call it regularly: each call checks for progress since the call before.
  bool is_out_of_patience(Instant now, Duration patience);
  std::optional<Instant> waits_since() const noexcept { return waits_since_; }
  /// True for a learner that is neither level nor lost.
  bool is_sending_copy() const noexcept { return !is_backup_ && !is_level() && !is_lost(); }

 private:
  enum class State { asked, flowing, broken, absent, lost };
  enum class Interruption : std::uint8_t { none, needs_probe, probed };
  struct Sent {
    Seq seq;
    std::size_t bytes;
    bool is_chunk = false;
  };

  StreamSender(NodeId follower, const wire::StreamId& id, bool is_backup)
      : follower_(follower), id_(id), is_backup_(is_backup), is_copying_(!is_backup) {}
  void begin_anew();
  wire::StreamPiece number(wire::StreamPiece&& piece);
  void confirm() noexcept;
  void keep(const wire::StreamPiece& piece);
  void forget_kept() noexcept;

  NodeId follower_;
  wire::StreamId id_;
  bool is_backup_;
  bool is_copying_;  ///< the stream sends a copy; false after `take_up`
  bool has_old_copy_ = false;
  bool is_comparing_ = false;
  bool collects_keys_ = false;
  Interruption interruption_ = Interruption::none;
  State state_ = State::flowing;

  std::uint64_t sent_ = 0;                ///< index of the last piece sent
  std::uint64_t acknowledged_ = 0;        ///< <= sent_
  Seq applied_ = 0;                       ///< the greatest change number in the acknowledged pieces
  Seq confirmed_ = 0;                     ///< see `confirmed()`
  base::RingQueue<Sent> unacknowledged_;  ///< pieces acknowledged_ + 1 .. sent_
  std::size_t unacknowledged_bytes_ = 0;  ///< the sum of the bytes in `unacknowledged_`
  std::size_t unacknowledged_chunk_bytes_ = 0;
  ScanCursor cursor_ = 0;
  bool chunk_under_way_ = false;
  std::size_t allowed_bytes_ = 0;
  std::deque<wire::ScanRange> differing_;
  std::uint64_t last_digests_ = 0;  ///< index of the last piece with digests
  std::uint64_t scan_end_ = 0;      ///< index of the piece that ended the scan; zero before
  std::uint64_t counted_from_ = 0;  ///< `sent_` at the moment when the learner became counted; zero before

  std::uint64_t looked_at_ = 0;         ///< `acknowledged_` at the last call of `is_out_of_patience`
  std::optional<Instant> waits_since_;  ///< when the present wait for progress began; empty if there is none

  std::uint64_t connection_ = 0;
  std::uint64_t chunk_bytes_ = 0;            ///< of all chunks so far
  base::RingQueue<wire::StreamPiece> kept_;  ///< for a learner: the newest unacknowledged pieces, without a gap
  std::set<std::string> changed_keys_;
};

}  // namespace dht::replica
