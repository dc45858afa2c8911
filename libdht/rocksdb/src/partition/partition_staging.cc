// DurablePartition: a full copy, whose entries are written once, into table files that RocksDB ingests.
//
// While a copy is staged, the ingester's threads work on the queue. The counts and the keys of expiries go through the
// log, with the state from before the copy. Any call that cannot be staged ends the staging, and then takes the usual
// way. A function that returns false has found the partition closed or the storage failed, unless it says otherwise.
#include <future>
#include <new>
#include <utility>

#include "partition/durable_partition.h"

namespace dht::rocks {
namespace {

/// Clients' writes wait behind one such write at most.
constexpr std::size_t kStagedWriteBytes = std::size_t{256} << 10U;

}  // namespace

bool DurablePartition::expect_chunk() noexcept try {
  const std::lock_guard lock(mutex_);
  if (!staged_ && queue_.empty() && record_.statistics.entries == 0 && engine_.ingester.can_stage() &&
      !engine_.reclaimer.has_dropped(name_)) {
    staged_state_ = record_.state;
    staged_ = std::make_unique<StagedCopy>(engine_.ingester, name_, order_);
  }
  expects_chunk_ = staged_ != nullptr;
  return expects_chunk_;
} catch (const std::bad_alloc&) {
  return false;
}

/// Positions are hashes, so the last one tells which part of the partition the first chunk is.
DurablePartition::Chunk DurablePartition::classify(std::span<const StorageChange> chunk) const {
  if (chunk.empty()) return Chunk::none;
  StorageStatistics size;
  for (const StorageChange& put : chunk)
    size += {1, put.key.size() + put.value.size()};
  const double part = static_cast<double>(order_(chunk.back().key) + 1) / static_cast<double>(kScanEnd);
  const double bytes = static_cast<double>(footprint_bytes(size)) / part;
  return engine_.database.file_boundaries().deserves_files(bytes) ? Chunk::of_large_copy : Chunk::of_small_copy;
}

void DurablePartition::work_on_copy(Queued& first) {
  if (first.kind == Queued::Kind::apply && stage(first)) {
    {
      const std::lock_guard lock(mutex_);
      staged_state_ = first.state;
    }
    if (Queued* const following = complete_first(Outcome::done)) begin(*following);
    return;
  }
  // The newest state goes last, because it may say that the copy is complete.
  if (first.kind != Queued::Kind::drop && end_segment() && write_held(/*is_end=*/true))
    run_to_end({.kind = Queued::Kind::apply, .state = state()});
  std::unique_lock lock(mutex_);
  std::unique_ptr<StagedCopy> ended = std::move(staged_);
  lock.unlock();
  ended.reset();
  begin(first);
}

/// Also returns false if the call must take the usual way. Only then does it keep its changes.
bool DurablePartition::stage(Queued& call) {
  if (!is_working() || !engine_.ingester.can_stage()) return false;
  if (call.chunk == Chunk::none) {
    if (!staged_->hold(call.changes)) return false;
    const std::lock_guard lock(mutex_);
    for (const OwnedChange& held : call.changes) {
      if (held.change.expires_at_ms != 0) expiry_.note_write(held.change.expires_at_ms);
    }
    return true;
  }
  const bool is_first = staged_->last_key().empty();
  if (is_first && (call.chunk == Chunk::of_small_copy || !is_blank_on_disk())) return false;
  if (!staged_->append(call.changes)) return false;
  if (!run_to_end({.kind = Queued::Kind::count_staged, .changes = std::move(call.changes), .state = record_.state}))
    return false;
  return !staged_->is_segment_full() || (end_segment() && write_held(/*is_end=*/false));
}

/// True if RocksDB has neither a key nor a tombstone of the partition. Then no loss of the log can bring back former
/// entries, among which a start would not find those of an ingested file (upkeep/orphans.h).
bool DurablePartition::is_blank_on_disk() {
  if (!await_written(last_write_.batch, engine_.ingester.threads())) return false;
  bool has_key = false;
  const auto take = [&has_key](std::string_view /*key*/, std::string_view /*value*/) {
    has_key = true;
    return false;
  };
  std::uint64_t tombstones = 0;
  const std::error_code error =
      engine_.database.scan(entries_from(name_, 0), entries_end(name_), take, &tombstones, DroppedKeys::may_show);
  return !error && !has_key && tombstones == 0;
}

bool DurablePartition::end_segment() {
  if (staged_->path().empty()) return true;
  // A drop trusts the count. So the count must be durable before the entries, or a crash would leave orphans.
  if (!is_working() || !staged_->finish_segment() || !await_synced()) return false;
  const bool is_ingested = engine_.ingester.ingest(name_, staged_->path(), [this] { return is_working(); });
  const auto add_witness = [this](rocksdb::WriteBatch& batch) { batch.PutLogData(staged_->last_key()); };
  const bool is_stored = is_ingested ? add_to_log(add_witness) : is_working() && write_segment_to_log();
  staged_->remove_segment();
  return is_stored;
}

bool DurablePartition::write_segment_to_log() {
  const std::lock_guard one_at_a_time(engine_.ingester.fallback_mutex());
  std::vector<std::pair<std::string, std::string>> entries;
  std::size_t bytes = 0;
  const auto write_entries = [&] {
    // These writes could use up the reserve. If the wait is long, the primary cancels the copy, which frees its file.
    while (engine_.database.reserve().is_short()) {
      if (!is_working() || !engine_.ingester.threads().pause(kTryWriteAgainAfter)) return false;
    }
    if (engine_.meter.note_write(std::exchange(bytes, 0))) engine_.watcher.wake();
    return add_to_log([&entries](rocksdb::WriteBatch& batch) {
      for (const auto& [key, value] : std::exchange(entries, {}))
        batch.Put(key, value);
    });
  };
  const auto take = [&](std::string_view key, std::string_view value) {
    entries.emplace_back(key, value);
    bytes += key.size() + value.size();
    return bytes < kStagedWriteBytes || write_entries();
  };
  return staged_->read_segment(take) && write_entries();
}

bool DurablePartition::write_held(bool is_end) {
  for (;;) {
    std::vector<OwnedChange> changes = staged_->take_held(kStagedWriteBytes, is_end);
    if (changes.empty()) return true;
    if (!await_written(last_write_.batch, engine_.ingester.threads())) return false;
    for (OwnedChange& change : changes)
      find_replaced(order_(change.key), change.key, ReadScope::disk, change.replaced);
    if (!run_to_end({.kind = Queued::Kind::apply, .changes = std::move(changes), .state = record_.state})) return false;
  }
}

/// Adds changes that leave the partition's record as it is, and waits until RocksDB has them.
bool DurablePartition::add_to_log(Function<void(rocksdb::WriteBatch&)> fill) {
  std::unique_lock lock(mutex_);
  if (closed_) return false;
  engine_.batches.add(name_, partition_value(record_.statistics, record_.state), last_write_, std::move(fill));
  lock.unlock();
  return await_written(last_write_.batch, engine_.ingester.threads());
}

bool DurablePartition::run_to_end(const Queued& call) {
  Outcome outcome = run(call);
  while (outcome == Outcome::must_wait && is_working() && engine_.ingester.threads().pause(kTryWriteAgainAfter))
    outcome = run(call);
  return outcome == Outcome::done;
}

bool DurablePartition::await_synced() {
  if (!await_written(last_write_.batch, engine_.ingester.threads())) return false;
  std::promise<std::error_code> promise;
  std::future<std::error_code> synced = promise.get_future();
  engine_.syncer.submit(last_write_.batch,
                        [promise = std::move(promise)](std::error_code error) mutable { promise.set_value(error); });
  return !synced.get();
}

bool DurablePartition::is_working() const {
  const std::lock_guard lock(mutex_);
  return !closed_ && !failed();
}

}  // namespace dht::rocks
