#include "replica/partition_copy.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "model/tree/head.h"
#include "replica/change_index.h"

namespace dht::replica {

void ReplicaOptions::note_large_value(std::string_view key, std::string_view value) const {
  large_values->note(key, value.size());
  if (has_shared_keys() && base::fits_tree(key, value.size())) return;
  // The mark is enough for a metric. The checksum would cost a pass over the value.
  if (base::type_by_mark(value) != ValueType::string) large_values->note_collection(value.size());
}

void ReplicaOptions::note_large_change(const StorageChange& change) const {
  if (base::is_reserved_key(change.key)) return;
  if (const std::optional<base::Head> head = base::head_in(change.version, change.value)) {
    // A rounded size seldom changes, and so seldom needs the lock.
    constexpr unsigned kKeptBits = 7;
    const unsigned dropped =
        std::max<unsigned>(static_cast<unsigned>(std::bit_width(head->flat_bytes)), kKeptBits) - kKeptBits;
    return large_values->note(change.key, head->flat_bytes >> dropped << dropped);
  }
  note_value(change.key, change.value);
}

PartitionCopy::PartitionCopy(PartitionId id, std::unique_ptr<PartitionStorage> entries, ReplicaRunner& runner,
                             CopyOwner& replica, const ReplicaOptions& settings)
    : partition(id),
      options(settings),
      owner(replica),
      history(ChangeIndex(entries->is_durable() ? options.indexed_keys : 0, options.scan_seed)),
      storage(id, std::move(entries), runner, replica, options.indexes, options.scan_seed) {
  const auto state = is_durable ? decode_replica_state(storage.state()) : std::nullopt;
  if (!state || (!state->is_complete && !state->patched_from)) return;
  is_complete = state->is_complete;
  patched_from = state->patched_from;
  ledger = state->ledger;
  stream = {.partition = partition, .term = state->followed, .since = state->since};
  clock.observe(state->clock);
  if (!is_complete) return;
  history.begin_copy(state->seq, state->starts);
  erases.begin_at(state->seq);
  for (const wire::LastMergedBatch& mark : state->merges)
    note_merge(mark);
}

std::vector<wire::LastMergedBatch> PartitionCopy::last_merged_batches() const {
  std::vector<wire::LastMergedBatch> marks;
  for (const auto& [joiner, progress] : merges)
    marks.push_back({joiner, progress.number, progress.by});
  return marks;
}

void PartitionCopy::note_merge(const wire::LastMergedBatch& mark) {
  MergeProgress& progress = merges[mark.joiner];
  progress.number = std::max(progress.number, mark.number);
  progress.by = std::max(progress.by, mark.by);
}

StoredReplicaState PartitionCopy::state() const {
  return {.followed = stream.term,
          .since = stream.since,
          .is_complete = is_complete,
          .patched_from = patched_from,
          .seq = history.seq(),
          .clock = clock.last(),
          .starts = history.starts(),
          .merges = last_merged_batches(),
          .ledger = ledger};
}

std::string PartitionCopy::state_after(const std::vector<wire::LastMergedBatch>& merged) const {
  if (!is_durable) return {};
  StoredReplicaState next = state();
  ++next.seq;
  next.merges.insert(next.merges.end(), merged.begin(), merged.end());
  return encode(next);
}

std::string PartitionCopy::state_after(const wire::StreamPiece& piece) const {
  if (!is_durable) return {};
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

void PartitionCopy::persist(SyncPurpose purpose, Function<void(ReplicaActions&)> then, ReplicaActions& effects) {
  if (!is_durable) return then(effects);
  if (const auto written = storage.apply({}, encode(state()))) {
    return written->error ? owner.on_storage_failure(effects) : sync_then(purpose, std::move(then), effects);
  }
  storage.await<StorageWriteResult>(
      [this, purpose, then = std::move(then)](StorageWriteResult written, ReplicaActions& later) mutable {
        written.error ? owner.on_storage_failure(later) : sync_then(purpose, std::move(then), later);
      });
}

void PartitionCopy::sync_storage(SyncPurpose purpose, Function<void(ReplicaActions&)> then, ReplicaActions& effects) {
  if (const auto synced = storage.sync(purpose))
    return synced->error ? owner.on_storage_failure(effects) : then(effects);
  storage.await<StorageWriteResult>(
      [this, then = std::move(then)](StorageWriteResult synced, ReplicaActions& later) mutable {
        synced.error ? owner.on_storage_failure(later) : then(later);
      });
}

}  // namespace dht::replica
