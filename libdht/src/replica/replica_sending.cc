// Replica as primary: numbers changes, sends them to the followers, sends learners the entries of a scan, and commits
// changes that all counted followers have.
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "replica/replica.h"

namespace dht::replica {

bool Replica::is_counting() const noexcept {
  return std::any_of(streams_.begin(), streams_.end(), [](const StreamSender& stream) { return stream.is_counted(); });
}

UnsyncedChanges::Ticket Replica::number_and_send(std::span<const StorageChange> changes,
                                                 std::optional<ChangeCause> cause,
                                                 std::vector<wire::LastMergedBatch> merges, bool is_stored,
                                                 ReplicaActions& effects) {
  history_.extend(history_.seq() + 1, changes);
  UnsyncedChanges::Ticket ticket;
  if (!is_stored || !stored_.is_idle()) ticket = stored_.begin(history_.seq());
  if (is_stored && ticket.seq != 0) stored_.end(ticket);
  if (is_counting() || !stored_.is_idle()) pending_.add(history_.seq(), changes);
  if (!waiting_reads_.empty()) wake_readers(changes, effects);
  const std::optional<wire::JournalState> feeds =
      journal_.has_unsent_feeds() ? journal_.take_unsent_feeds() : std::nullopt;
  const bool is_recorded = journal_.has_feeds() && cause && journal_.covers(changes);
  if (streams_.empty() && !is_recorded) return ticket;
  const wire::Changes shared(changes);
  const wire::JournalMark mark = is_recorded ? record_change(shared, *cause, effects) : wire::JournalMark{};
  for (StreamSender& stream : streams_) {
    if (stream.is_absent()) lose(stream, effects);
    if (!stream.is_flowing()) continue;  // the follower gets the change when its stream begins again
    send(stream, {.seq = history_.seq(), .merges = merges, .changes = shared, .mark = mark, .journal = feeds}, effects);
  }
  if (is_counting()) history_.keep({history_.seq(), std::move(merges), shared, mark});
  return ticket;
}

void Replica::commit_what_is_acknowledged(ReplicaActions& effects) {
  if (role_ != Role::primary || !is_begun_) return;
  Seq everywhere = stored_.reached(history_.seq());
  for (const StreamSender& stream : streams_) {
    if (stream.is_counted()) everywhere = std::min(everywhere, stream.confirmed());
  }
  committed_ = std::max(committed_, everywhere);
  pending_.commit(everywhere, effects);
  history_.forget(everywhere);
}

StreamSender* Replica::find_stream(NodeId follower, const wire::StreamId& id) noexcept {
  const auto found = std::find_if(streams_.begin(), streams_.end(), [&](const StreamSender& stream) {
    return stream.follower() == follower && stream.id() == id;
  });
  return found == streams_.end() ? nullptr : &*found;
}

void Replica::begin_copy(const LearnerRecord& learner, ReplicaActions& effects) {
  StreamSender& stream = streams_.emplace_back(StreamSender::to_learner(partition_, stream_.term, learner));
  if (stream.has_old_copy()) return take_up(stream, effects);
  send_copy(stream, wire::PieceKind::copy, effects);
}

/// Sends the piece that begins a copy or a comparison, with the term starts and the progress of all merges. Then asks
/// for the first chunk.
void Replica::send_copy(StreamSender& stream, wire::PieceKind start, ReplicaActions& effects) {
  wire::StreamPiece piece{.start = start, .seq = history_.seq(), .starts = history_.starts()};
  piece.merges.reserve(merges_.size());
  for (const auto& [joiner, progress] : merges_)
    piece.merges.push_back({joiner, progress.number, progress.by});
  send(stream, std::move(piece), effects);
  feed(stream, effects);
}

void Replica::send(StreamSender& stream, wire::StreamPiece piece, ReplicaActions& effects) {
  piece.last_version = clock_.last();
  piece.committed = committed_;
  effects.pieces.push_back({stream.follower(), stream.next_piece(std::move(piece))});
}

void Replica::send_chunk(StreamSender& stream, wire::StreamPiece piece, ReplicaActions& effects) {
  effects.copied_bytes += piece.changes.encoded().size() + piece.ranges.size() * sizeof(wire::RangeDigest);
  send(stream, std::move(piece), effects);
  stream.mark_chunk();
}

void Replica::on_ack(NodeId follower, const wire::StreamAck& ack, ReplicaActions& effects) {
  StreamSender* stream = role_ == Role::primary ? find_stream(follower, ack.stream) : nullptr;
  if (stream == nullptr || stream->is_lost() || stream->is_broken() || stream->is_absent()) return;
  const bool was_level = stream->is_level();
  if (ack.refused || stream->awaits_position() != ack.position.has_value()) {
    lose(*stream, effects);
    return;
  }
  if (ack.position) {
    stream->is_backup() ? bring_level(*stream, *ack.position, effects) : bring_up_to_date(*stream, ack, effects);
  } else if (!stream->acknowledge(ack.index)) {
    lose(*stream, effects);
    return;
  }
  for (const wire::ScanRange& range : ack.differing)
    stream->note_difference(range);
  if (stream->is_level() != was_level) effects.learner_is_level = true;
  commit_what_is_acknowledged(effects);
  open_when_level(effects);
  feed(*stream, effects);
  check_drained(effects);
}

void Replica::on_follower_unreachable(NodeId follower, ReplicaActions& effects) {
  for (StreamSender& stream : streams_) {
    if (stream.follower() != follower || stream.is_lost()) continue;
    stream.break_off();
    if (stream.is_lost()) effects.report_changed = true;
  }
}

void Replica::lose(StreamSender& stream, ReplicaActions& effects) {
  stream.lose();
  effects.report_changed = true;
}

// The scan, chunk by chunk. No other operation runs between reading a chunk and adding it to the stream. So writes and
// chunks are in the stream in the order in which they happened.

void Replica::feed(StreamSender& stream, ReplicaActions& effects) {
  if (!stream.wants_chunk(options_.window_bytes)) return;
  stream.begin_chunk();
  effects.chunk_asks.push_back({stream.follower(), stream.id()});
}

void Replica::give_chunk(const ReplicaActions::ChunkRequest& ask, ReplicaActions& effects) {
  StreamSender* stream = find_stream(ask.learner, ask.stream);
  if (stream == nullptr) return;
  stream->grant_chunk();
  turns_.wait(
      kWholePartition, [this, ask](ReplicaActions& later) { read_chunk(ask.learner, ask.stream, later); }, effects);
}

std::optional<std::size_t> Replica::chunk_bytes_in_flight(const ReplicaActions::ChunkRequest& ask) const {
  for (const StreamSender& stream : streams_) {
    if (stream.follower() == ask.learner && stream.id() == ask.stream && stream.is_sending_copy())
      return stream.chunk_bytes_in_flight(options_.chunk_bytes);
  }
  return std::nullopt;
}

bool Replica::is_sending_copy() const noexcept { return std::ranges::any_of(streams_, &StreamSender::is_sending_copy); }

bool Replica::awaits_chunk_acknowledgement() const noexcept {
  return std::ranges::any_of(streams_, [](const StreamSender& stream) {
    return stream.is_sending_copy() && stream.chunk_bytes_in_flight(0) != 0;
  });
}

void Replica::give_up_copies(ReplicaActions& effects) {
  for (StreamSender& stream : streams_) {
    if (stream.is_sending_copy()) lose(stream, effects);
  }
}

void Replica::read_chunk(NodeId learner, const wire::StreamId& id, ReplicaActions& effects) {
  StreamSender* stream = find_stream(learner, id);
  if (stream == nullptr || stream->is_lost()) return;
  if (stream->is_comparison_over()) {
    stream->give_chunk_back();
    return end_copy(*stream, effects);
  }
  const auto difference = stream->next_difference();
  if (!difference && stream->cursor() == kScanEnd) return stream->give_chunk_back();
  const ScanCursor from = difference ? difference->from : stream->cursor();
  if (const auto scanned = storage_.scan(from, difference ? options_.range_bytes : options_.chunk_bytes)) {
    place_chunk(*stream, difference, *scanned, effects);
    return;
  }
  turns_.occupy(kWholePartition);
  storage_.await<StorageScanResult>([this, learner, id, difference](StorageScanResult scanned, ReplicaActions& later) {
    turns_.continue_with(kWholePartition, later, [&] {
      StreamSender* still = find_stream(learner, id);
      if (still != nullptr && !still->is_lost()) place_chunk(*still, difference, scanned, later);
    });
  });
}

void Replica::place_chunk(StreamSender& stream, const std::optional<wire::ScanRange>& difference,
                          const StorageScanResult& scanned, ReplicaActions& effects) {
  if (scanned.error) {
    lose(stream, effects);
    return;
  }
  if (stream.is_comparing()) {
    difference ? place_differences(stream, scanned.chunk, effects) : place_digests(stream, scanned.chunk, effects);
    return feed(stream, effects);
  }
  std::vector<StorageChange> changes;
  changes.reserve(scanned.chunk.entries.size());
  for (const ScannedEntry& scanned_entry : scanned.chunk.entries)
    changes.push_back(put_of(scanned_entry.key, scanned_entry.entry));
  if (!changes.empty()) send_chunk(stream, {.seq = history_.seq(), .changes = wire::Changes(changes)}, effects);
  if (scanned.chunk.next == kScanEnd) send_copied(stream, effects);
  stream.end_chunk(scanned.chunk.next);
  if (stream.is_level()) effects.learner_is_level = true;
  feed(stream, effects);
}

/// The learner also gets the end of the journal, so that watches go on if it becomes the primary.
void Replica::send_copied(StreamSender& stream, ReplicaActions& effects) {
  constexpr std::size_t kCopiedJournalBytes = std::size_t{256} * 1024;
  send(stream,
       {.start = wire::PieceKind::copied, .seq = history_.seq(), .journal = journal_.state(kCopiedJournalBytes)},
       effects);
}

/// Ends the copy after everything that the learner lacked is sent.
void Replica::end_copy(StreamSender& stream, ReplicaActions& effects) {
  send_copied(stream, effects);
  stream.end_copy();
}

}  // namespace dht::replica
