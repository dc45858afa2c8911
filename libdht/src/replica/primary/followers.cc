#include "replica/primary/followers.h"

#include <algorithm>
#include <utility>

#include "base/fetch.h"

namespace dht::replica {
namespace {

/// Wait twice as long for learners as for backups: when a learner's stream ends, its copy is lost.
constexpr int kMorePatience = 2;

}  // namespace

void Followers::begin(const PartitionRecord& record, ReplicaActions& effects) {
  for (const NodeId backup : record.backups)
    take_up(streams_.emplace_back(StreamSender::to_backup(copy_.partition, record.primary_term, backup)), effects);
}

void Followers::configure(const PartitionRecord& record, ReplicaActions& effects) {
  if (ahead_.backup && !record.has_backup(ahead_.backup)) {
    ahead_ = {};
    effects.has_dropped_backup_ahead = true;
  }
  std::erase_if(streams_, [&](const StreamSender& stream) {
    if (record.has_backup(stream.follower())) return false;
    return stream.is_backup() ||
           std::find(record.learners.begin(), record.learners.end(), stream.record()) == record.learners.end();
  });
  for (StreamSender& stream : streams_) {
    if (record.has_backup(stream.follower()) && !stream.is_backup()) stream.promote();
  }
  for (const LearnerRecord& learner : record.learners) {
    const bool is_known = std::any_of(streams_.begin(), streams_.end(),
                                      [&](const StreamSender& stream) { return stream.follower() == learner.node; });
    if (!is_known) begin_copy(learner, effects);
  }
}

void Followers::add_to(PartitionReport& report) const {
  report.backup_ahead = ahead_.backup;
  for (const StreamSender& stream : streams_) {
    if (stream.is_backup()) {
      if (stream.is_lost()) report.lost_backups.push_back(stream.follower());
    } else if (stream.is_lost()) {
      report.lost.push_back(stream.record());
    } else if (stream.is_level() && !stream.is_interrupted()) {
      report.level.push_back(stream.record());
    }
  }
}

void Followers::fetch_ahead(unsigned step) const noexcept {
  for (const StreamSender& stream : streams_)
    step == 1 ? base::fetch_object(stream) : stream.fetch_ahead();
}

StreamSender* Followers::find_stream(NodeId follower, const wire::StreamId& id) noexcept {
  const auto found = std::ranges::find_if(
      streams_, [&](const StreamSender& stream) { return stream.follower() == follower && stream.id() == id; });
  return found == streams_.end() ? nullptr : &*found;
}

// Changes.

bool Followers::is_counting() const noexcept {
  return std::ranges::any_of(streams_, [](const StreamSender& stream) { return stream.is_counted(); }) ||
         copy_.read_grants.is_recalling();
}

Seq Followers::confirmed_up_to(Seq stored) const noexcept {
  Seq everywhere = stored;
  for (const StreamSender& stream : streams_) {
    if (stream.is_counted()) everywhere = std::min(everywhere, stream.confirmed());
  }
  return everywhere;
}

bool Followers::is_level(const StreamSender& stream) const noexcept {
  return (stream.is_level() || stream.is_absent()) && stream.confirmed() == copy_.history.seq();
}

bool Followers::are_backups_level() const noexcept {
  return std::ranges::none_of(streams_, [this](const StreamSender& stream) {
    return stream.is_backup() && (!stream.is_flowing() || !is_level(stream));
  });
}

bool Followers::are_counted_level() const noexcept {
  return std::ranges::all_of(streams_,
                             [this](const StreamSender& stream) { return !stream.is_counted() || is_level(stream); });
}

/// A learner may lack the base, or may have it from a later chunk.
bool Followers::takes_patches(const StreamSender& stream) const {
  return stream.is_backup() && stream.is_flowing() && copy_.options.patched_memory != nullptr;
}

bool Followers::takes_patches() const {
  return std::ranges::any_of(streams_, [this](const StreamSender& stream) { return takes_patches(stream); });
}

void Followers::send_change(ReplicationLog::LoggedChange& change, const wire::Changes* patched,
                            const std::optional<wire::JournalState>& feeds, ReplicaActions& effects) {
  if (patched != nullptr && takes_patches())
    change.patched = copy_.options.patched_memory->take(change.changes.encoded().size());
  for (StreamSender& stream : streams_) {
    if (stream.is_absent()) lose(stream, effects);
    if (!stream.is_flowing()) continue;  // the follower gets the change when its stream begins again
    const bool sends_patches = patched != nullptr && change.patched && takes_patches(stream);
    send(stream,
         {.start = sends_patches ? wire::PieceKind::patches : wire::PieceKind::none,
          .seq = change.seq,
          .merges = change.merges,
          .changes = sends_patches ? *patched : change.changes,
          .mark = change.mark,
          .journal = feeds},
         effects);
  }
}

void Followers::send(StreamSender& stream, wire::StreamPiece piece, ReplicaActions& effects) {
  piece.last_version = copy_.clock.last();
  // Zero tells a complete learner to check its room, because writes do not wait for it yet and can pile up.
  piece.committed = stream.is_counted() || stream.is_scanning() ? copy_.committed : 0;
  effects.pieces.push_back({stream.follower(), stream.next_piece(std::move(piece))});
  if (stream.is_interrupted()) effects.pieces.pop_back();
}

StreamSender* Followers::on_ack(NodeId follower, const wire::StreamAck& ack, ReplicaActions& effects) {
  StreamSender* stream = find_stream(follower, ack.stream);
  if (stream == nullptr || stream->is_lost() || stream->is_broken() || stream->is_absent()) return nullptr;
  // A piece may have taken a new connection before the break was known. The learner then refuses it for the gap.
  if (stream->is_interrupted() && ack.refused && ack.index == 0 && !stream->is_counted()) return nullptr;
  if (ack.lacks_base && stream->is_backup()) {
    // The backup keeps its role, because this primary's entry may be the damaged one. `send_missing` has whole values.
    stream->break_off();
    take_up(*stream, effects);
    return nullptr;
  }
  const bool was_level = stream->is_level() && !stream->is_interrupted();
  if (ack.refused || stream->awaits_position() != ack.position.has_value()) {
    lose(*stream, effects);
    return nullptr;
  }
  if (ack.position) {
    stream->is_backup() ? bring_level(*stream, *ack.position, effects) : bring_up_to_date(*stream, ack, effects);
  } else if (!stream->acknowledge(ack.index) || (stream->is_interrupted() && !send_again(*stream, effects))) {
    lose(*stream, effects);
    return nullptr;
  }
  for (const wire::ScanRange& range : ack.differing)
    stream->note_difference(range);
  if (stream->is_level() != was_level) effects.learner_is_level = true;
  return stream;
}

bool Followers::send_again(StreamSender& stream, ReplicaActions& effects) {
  if (!stream.can_continue()) return false;
  const auto& pieces = stream.end_interruption();
  for (std::size_t i = 0; i < pieces.size(); ++i)
    effects.pieces.push_back({stream.follower(), pieces[i]});
  return true;
}

// Beginning a stream, and losing it.

void Followers::take_up(StreamSender& stream, ReplicaActions& effects) {
  wire::StreamPiece piece = stream.take_up();
  piece.last_version = copy_.clock.last();
  effects.pieces.push_back({stream.follower(), std::move(piece)});
}

/// Sends the backup the changes after its `position`. If this is not possible, asks the leader to remove the backup.
void Followers::bring_level(StreamSender& stream, const ReplicaPosition& position, ReplicaActions& effects) {
  // Another process of the backup may have answered, whose acknowledgements say nothing about the holder of the grant.
  copy_.read_grants.recall_if([&](NodeId backup) { return backup == stream.follower(); }, effects);
  if (position > std::max(copy_.history.position(), ahead_.at)) ahead_ = {stream.follower(), position};
  if (copy_.pending_check != PendingCheck::none && position <= copy_.history.position()) {
    copy_.pending_check = PendingCheck::none;
    effects.report_changed = true;
  }
  if (!copy_.history.contains(position) || !copy_.history.has_all_after(position.seq) ||
      position.seq < stream.confirmed()) {
    lose(stream, effects);
    return;
  }
  send_missing(stream, position.seq, effects);
}

void Followers::bring_up_to_date(StreamSender& stream, const wire::StreamAck& ack, ReplicaActions& effects) {
  const ReplicaPosition& position = *ack.position;
  // Two copies at position 0 may differ: they may have begun with different entries, before the first change.
  const bool is_told_apart = position.seq != 0;
  const bool is_prefix = is_told_apart && copy_.history.contains(position);
  if (is_prefix && copy_.history.has_all_after(position.seq)) {
    send_missing(stream, position.seq, effects);
    return end_copy(stream, effects);
  }
  if (ack.has_copy) {
    stream.begin_comparison();
    if (const auto changed = is_prefix ? copy_.history.changed_after(position.seq) : std::nullopt)
      stream.set_all_differences(*changed);
    return send_copy(stream, wire::PieceKind::compare, effects);
  }
  stream.begin_copy();
  send_copy(stream, wire::PieceKind::copy, effects);
}

/// Sends the follower the changes after number `after`.
void Followers::send_missing(StreamSender& stream, Seq after, ReplicaActions& effects) {
  stream.resume_after(after);
  std::size_t recorded = 0;
  for (std::size_t i = 0; i < copy_.history.kept().size(); ++i)
    recorded += copy_.history.kept()[i].seq > after && copy_.history.kept()[i].mark;
  send(stream, {.seq = after, .starts = copy_.history.starts(), .journal = copy_.journal.state(0, recorded)}, effects);
  for (std::size_t i = 0; i < copy_.history.kept().size(); ++i) {
    const ReplicationLog::LoggedChange& logged = copy_.history.kept()[i];
    if (logged.seq <= after) continue;
    wire::StreamPiece piece{.seq = logged.seq, .merges = logged.merges, .changes = logged.changes, .mark = logged.mark};
    send(stream, std::move(piece), effects);
  }
}

void Followers::on_backup_down(NodeId backup, bool may_stay, ReplicaActions& effects) {
  for (StreamSender& stream : streams_) {
    if (stream.follower() != backup || !stream.is_backup() || stream.is_lost()) continue;
    may_stay&& stream.confirmed() == copy_.history.seq() ? stream.set_absent() : lose(stream, effects);
  }
}

void Followers::on_backup_up(NodeId backup, ReplicaActions& effects) {
  for (StreamSender& stream : streams_) {
    if (stream.follower() != backup || !stream.is_absent()) continue;
    stream.end_absence();
    take_up(stream, effects);
  }
}

void Followers::on_follower_unreachable(NodeId follower, ReplicaActions& effects) {
  for (StreamSender& stream : streams_) {
    if (stream.follower() != follower || stream.is_lost()) continue;
    stream.break_off();
    if (stream.is_lost() || (stream.is_interrupted() && stream.is_level())) effects.report_changed = true;
  }
}

void Followers::on_unsent(NodeId follower, ReplicaActions& effects) {
  for (StreamSender& stream : streams_) {
    if (stream.follower() == follower) stream.note_unsent();
  }
  on_follower_unreachable(follower, effects);
}

void Followers::on_sent(NodeId follower, std::uint64_t connection, ReplicaActions& effects) {
  for (StreamSender& stream : streams_) {
    if (!stream.is_backup() && stream.follower() == follower && stream.note_connection(connection))
      on_follower_unreachable(follower, effects);
  }
}

void Followers::lose(StreamSender& stream, ReplicaActions& effects) {
  stream.lose();
  effects.report_changed = true;
}

std::vector<NodeId> Followers::check_followers(Instant now, Duration patience, ReplicaActions& effects) {
  std::vector<NodeId> missing;
  for (StreamSender& stream : streams_) {
    if (stream.is_out_of_patience(now, stream.is_backup() ? patience : patience * kMorePatience)) {
      stream.is_backup() ? missing.push_back(stream.follower()) : lose(stream, effects);
    } else if (stream.is_broken()) {
      take_up(stream, effects);
    } else if (auto probe = stream.take_probe()) {
      effects.pieces.push_back({stream.follower(), *std::move(probe)});
    }
  }
  return missing;
}

void Followers::add_followers_silent_since(Instant time, std::set<NodeId>& followers) const {
  for (const StreamSender& stream : streams_) {
    if (stream.waits_since() && *stream.waits_since() <= time) followers.insert(stream.follower());
  }
}

bool Followers::awaits_followers() const noexcept {
  return std::any_of(streams_.begin(), streams_.end(),
                     [](const StreamSender& stream) { return !stream.is_lost() && stream.is_waiting(); });
}

// Copies.

void Followers::begin_copy(const LearnerRecord& learner, ReplicaActions& effects) {
  StreamSender& stream = streams_.emplace_back(StreamSender::to_learner(copy_.partition, copy_.stream.term, learner));
  if (copy_.pending_check != PendingCheck::none) return lose(stream, effects);  // it could overwrite a newer old copy
  if (stream.has_old_copy()) return take_up(stream, effects);
  send_copy(stream, wire::PieceKind::copy, effects);
}

/// Sends the piece that begins a copy or a comparison, with the term starts and the progress of all merges. Then asks
/// for the first chunk.
void Followers::send_copy(StreamSender& stream, wire::PieceKind start, ReplicaActions& effects) {
  send(stream,
       {.start = start,
        .seq = copy_.history.seq(),
        .starts = copy_.history.starts(),
        .merges = copy_.last_merged_batches(),
        .past_records = std::make_shared<const std::string>(copy_.records.snapshot())},
       effects);
  feed(stream, effects);
}

void Followers::feed(StreamSender& stream, ReplicaActions& effects) {
  if (!stream.wants_chunk(copy_.options.window_bytes)) return;
  stream.begin_chunk();
  effects.chunk_asks.push_back({stream.follower(), stream.id()});
}

/// The learner also gets the end of the journal, so that watches go on if it becomes the primary.
void Followers::send_copied(StreamSender& stream, ReplicaActions& effects) {
  constexpr std::size_t kCopiedJournalBytes = std::size_t{256} * 1024;
  send(stream,
       {.start = wire::PieceKind::copied,
        .seq = copy_.history.seq(),
        .journal = copy_.journal.state(kCopiedJournalBytes * copy_.options.limit_factor)},
       effects);
}

/// Ends the copy after everything that the learner lacked is sent.
void Followers::end_copy(StreamSender& stream, ReplicaActions& effects) {
  send_copied(stream, effects);
  stream.end_copy();
}

std::optional<ChunksInFlight> Followers::chunks_in_flight(const ReplicaActions::ChunkRequest& ask) const {
  for (const StreamSender& stream : streams_) {
    if (stream.follower() == ask.learner && stream.id() == ask.stream && stream.is_sending_copy())
      return stream.chunks_in_flight();
  }
  return std::nullopt;
}

bool Followers::is_sending_copy() const noexcept {
  return std::ranges::any_of(streams_, &StreamSender::is_sending_copy);
}

bool Followers::awaits_chunk_acknowledgement() const noexcept {
  return std::ranges::any_of(streams_, [](const StreamSender& stream) {
    return stream.is_sending_copy() && stream.chunks_in_flight().sent_bytes != 0;
  });
}

void Followers::give_up_copies(ReplicaActions& effects) {
  for (StreamSender& stream : streams_) {
    if (stream.is_sending_copy()) lose(stream, effects);
  }
}

}  // namespace dht::replica
