// Replica: takes over as primary. Failover, hand-over and restart use the same steps: begin a new term, ask every
// backup for its position, send each backup the changes that it lacks, and serve when all backups have the last change.
#include <utility>

#include "base/assert.h"
#include "replica/replica.h"

namespace dht::replica {
namespace {

/// Wait twice as long for learners as for backups: when a learner's stream ends, its copy is lost.
constexpr int kMorePatience = 2;

}  // namespace

void Replica::serve(const PartitionRecord& record, ReplicaActions& effects, const JournalTime& time) {
  DHT_ASSERT(record.primary_term > stream_.term);
  journal_.advance(time);
  role_ = Role::primary;
  epoch_ = record.epoch;
  stream_ = {.partition = partition_, .term = record.primary_term};
  is_begun_ = is_open_ = is_deposed_ = stopping_ = drained_ = false;
  resuming_.reset();
  streams_.clear();  // acknowledgements of an earlier term do not count, even if this node was primary
  to_activate_ = record;
  followed_.stop_taking();
  effects.report_changed = true;
  if (followed_.is_idle()) activate(effects);
}

void Replica::activate(ReplicaActions& effects) {
  const PartitionRecord record = *std::exchange(to_activate_, std::nullopt);
  followed_.end_following();
  history_.begin_term(record.primary_term);
  journal_.begin_term(record.floor);
  is_complete_ = true;
  patched_from_.reset();
  clock_.raise_floor(record.floor);
  for (const NodeId backup : record.backups)
    streams_.push_back(StreamSender::to_backup(partition_, record.primary_term, backup));
  for (StreamSender& stream : streams_)
    take_up(stream, effects);
  configure(record, effects);
  // Store the new term before serving. Otherwise this node could use the same change numbers again after a restart.
  const auto begin = [this, term = stream_.term](ReplicaActions& later) {
    if (role_ != Role::primary || stream_.term != term) return;
    is_begun_ = true;
    commit_what_is_acknowledged(later);
    open_when_level(later);
    check_drained(later);
  };
  persist(SyncPurpose::role, begin, effects);
}

void Replica::take_up(StreamSender& stream, ReplicaActions& effects) {
  wire::StreamPiece piece = stream.take_up();
  piece.last_version = clock_.last();
  effects.pieces.push_back({stream.follower(), std::move(piece)});
}

/// Sends the backup the changes after its `position`. If this is not possible, asks the leader to remove the backup.
void Replica::bring_level(StreamSender& stream, const ReplicaPosition& position, ReplicaActions& effects) {
  if (!history_.contains(position) || !history_.has_all_after(position.seq) || position.seq < stream.confirmed()) {
    lose(stream, effects);
    return;
  }
  send_missing(stream, position.seq, effects);
}

/// Sends the follower the changes after number `after`.
void Replica::send_missing(StreamSender& stream, Seq after, ReplicaActions& effects) {
  stream.resume_after(after);
  std::size_t recorded = 0;
  for (std::size_t i = 0; i < history_.kept().size(); ++i)
    recorded += history_.kept()[i].seq > after && history_.kept()[i].mark;
  send(stream, {.seq = after, .starts = history_.starts(), .journal = journal_.state(0, recorded)}, effects);
  for (std::size_t i = 0; i < history_.kept().size(); ++i) {
    const ReplicationLog::LoggedChange& logged = history_.kept()[i];
    if (logged.seq <= after) continue;
    wire::StreamPiece piece{.seq = logged.seq, .merges = logged.merges, .changes = logged.changes, .mark = logged.mark};
    send(stream, std::move(piece), effects);
  }
}

void Replica::open_when_level(ReplicaActions& effects) {
  if (role_ != Role::primary || is_open_ || to_activate_ || !is_begun_) return;
  for (const StreamSender& stream : streams_) {
    if (stream.is_backup() && (!stream.is_flowing() || !is_level(stream))) return;
  }
  is_open_ = true;
  effects.opened = true;
}

std::vector<NodeId> Replica::check_followers(Instant now, Duration patience, ReplicaActions& effects) {
  std::vector<NodeId> missing;
  for (StreamSender& stream : streams_) {
    if (stream.is_out_of_patience(now, stream.is_backup() ? patience : patience * kMorePatience)) {
      stream.is_backup() ? missing.push_back(stream.follower()) : lose(stream, effects);
    } else if (stream.is_broken()) {
      take_up(stream, effects);
    }
  }
  return missing;
}

void Replica::add_followers_silent_since(Instant time, std::set<NodeId>& followers) const {
  for (const StreamSender& stream : streams_) {
    if (stream.waits_since() && *stream.waits_since() <= time) followers.insert(stream.follower());
  }
}

bool Replica::awaits_followers() const noexcept {
  return std::any_of(streams_.begin(), streams_.end(),
                     [](const StreamSender& stream) { return !stream.is_lost() && stream.is_waiting(); });
}

}  // namespace dht::replica
