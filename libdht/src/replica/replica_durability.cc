// Replica: stores changes and the replica's state, and waits until they are durable.
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "replica/replica.h"

namespace dht::replica {

std::optional<StorageWriteResult> Replica::make_change(std::span<const StorageChange> changes,
                                                       std::optional<ChangeCause> cause, ReplicaActions& effects,
                                                       std::vector<wire::LastMergedBatch> merges) {
  if (!may_answer()) return StorageWriteResult{.error = Errc::not_applied};
  const bool is_nothing = changes.empty() && !is_durable_;
  const auto written = is_nothing ? StorageWriteResult{} : storage_.apply(changes, state_after(merges));
  if (written && written->error) return written;
  for (const StorageChange& change : changes)
    effects.is_due_earlier |= change.expires_at_ms != 0;
  if (!written || !is_durable_) {
    number_and_send(changes, cause, std::move(merges), written.has_value(), effects);
    return written;
  }
  const auto synced = storage_.sync(SyncPurpose::answer);
  const auto ticket = number_and_send(changes, cause, std::move(merges), synced && !synced->error, effects);
  if (!synced) {
    await_stored(ticket);
  } else if (synced->error) {
    fail_storage(effects);
  }
  return written;
}

void Replica::end_change(const UnsyncedChanges::Ticket& ticket, const StorageWriteResult& written,
                         ReplicaActions& effects) {
  const auto synced = written.error || !is_durable_ ? written : storage_.sync(SyncPurpose::answer);
  if (synced) return on_stored(ticket, *synced, effects);
  await_stored(ticket);
}

void Replica::await_stored(const UnsyncedChanges::Ticket& ticket) {
  storage_.await<StorageWriteResult>(
      [this, ticket](StorageWriteResult synced, ReplicaActions& effects) { on_stored(ticket, synced, effects); });
}

void Replica::on_stored(const UnsyncedChanges::Ticket& ticket, const StorageWriteResult& synced,
                        ReplicaActions& effects) {
  if (synced.error) return fail_storage(effects);
  stored_.end(ticket);
  commit_what_is_acknowledged(effects);
}

void Replica::fail_storage(ReplicaActions& effects) {
  if (role_ == Role::primary) return stop_alone(effects);
  followed_.stop_taking();
}

StoredReplicaState Replica::state() const {
  StoredReplicaState state{.followed = stream_.term,
                           .since = stream_.since,
                           .is_complete = is_complete_,
                           .patched_from = patched_from_,
                           .seq = history_.seq(),
                           .clock = clock_.last(),
                           .starts = history_.starts()};
  state.merges.reserve(merges_.size());
  for (const auto& [joiner, progress] : merges_)
    state.merges.push_back({joiner, progress.number, progress.by});
  return state;
}

std::string Replica::state_after(const std::vector<wire::LastMergedBatch>& merges) const {
  if (!is_durable_) return {};
  StoredReplicaState next = state();
  ++next.seq;
  next.merges.insert(next.merges.end(), merges.begin(), merges.end());
  return encode(next);
}

std::string Replica::state_after(const wire::StreamPiece& piece) const {
  if (!is_durable_) return {};
  StoredReplicaState next = state();
  next.seq = piece.seq;
  next.clock = std::max(next.clock, piece.last_version);
  const bool begins = piece.start == wire::PieceKind::copy || piece.start == wire::PieceKind::compare;
  if (!piece.starts.empty() || begins) next.starts = piece.starts;
  if (begins) next.merges.clear();
  next.merges.insert(next.merges.end(), piece.merges.begin(), piece.merges.end());
  if (piece.start == wire::PieceKind::compare) next.patched_from = usable_at();
  next.is_complete = (next.is_complete && !begins) || piece.start == wire::PieceKind::copied;
  if (next.is_complete || piece.start == wire::PieceKind::copy) next.patched_from.reset();
  return encode(next);
}

void Replica::persist(SyncPurpose purpose, Function<void(ReplicaActions&)> then, ReplicaActions& effects) {
  if (!is_durable_) return then(effects);
  if (const auto written = storage_.apply({}, encode(state()))) {
    return written->error ? fail_storage(effects) : sync_then(purpose, std::move(then), effects);
  }
  storage_.await<StorageWriteResult>(
      [this, purpose, then = std::move(then)](StorageWriteResult written, ReplicaActions& later) mutable {
        written.error ? fail_storage(later) : sync_then(purpose, std::move(then), later);
      });
}

void Replica::sync_then(SyncPurpose purpose, Function<void(ReplicaActions&)> then, ReplicaActions& effects) {
  if (!is_durable_) return then(effects);
  if (const auto synced = storage_.sync(purpose)) return synced->error ? fail_storage(effects) : then(effects);
  storage_.await<StorageWriteResult>(
      [this, then = std::move(then)](StorageWriteResult synced, ReplicaActions& later) mutable {
        synced.error ? fail_storage(later) : then(later);
      });
}

void Replica::restore() {
  const auto state = is_durable_ ? decode_replica_state(storage_.state()) : std::nullopt;
  if (!state || (!state->is_complete && !state->patched_from)) return;
  is_complete_ = state->is_complete;
  patched_from_ = state->patched_from;
  stream_ = {.partition = partition_, .term = state->followed, .since = state->since};
  clock_.observe(state->clock);
  if (!is_complete_) return;
  history_.begin_copy(state->seq, state->starts);
  for (const wire::LastMergedBatch& mark : state->merges)
    note_merge(mark);
}

void Replica::restart_stopped(const PartitionRecord& record, ReplicaActions& effects) {
  DHT_ASSERT(is_complete_ && record.primary_term == stream_.term && role_ != Role::primary);
  role_ = Role::primary;
  epoch_ = record.epoch;
  is_deposed_ = stopping_ = drained_ = true;
  effects.report_changed = true;
}

}  // namespace dht::replica
