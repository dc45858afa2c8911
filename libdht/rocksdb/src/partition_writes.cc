// DurablePartition: writes, syncs and the queue.
#include <chrono>
#include <limits>
#include <new>
#include <utility>

#include <dht/entry.h>
#include <dht/error.h>

#include "durable_partition.h"

namespace dht::rocks {
namespace {

constexpr std::chrono::milliseconds kTryAgainAfter{2};
/// Writes of this size or more run on the writer's thread. RocksDB copies the bytes several times. On the owner's
/// thread this would delay the node's heartbeats.
constexpr std::size_t kLongWriteBytes = 1024 * 1024;
/// RocksDB's limit for a stored value is 4 GiB, including the header that `entry_value` adds.
constexpr std::size_t kMaxValueBytes = std::numeric_limits<std::uint32_t>::max() - std::size_t{64};

std::error_code check(const StorageChange& change) noexcept {
  if (change.key.size() > kMaxKeyBytes) return Errc::too_large;
  if (change.kind == StorageChange::Kind::erase) return {};
  if (change.value.size() > kMaxValueBytes) return Errc::too_large;
  if (change.version == 0) return Errc::invalid_argument;
  return {};
}

}  // namespace

std::optional<StorageWriteResult> DurablePartition::apply(std::span<const StorageChange> changes,
                                                          std::string_view state, StorageWriteHandler later) try {
  std::size_t bytes = 0;
  for (const StorageChange& change : changes) {
    if (const std::error_code error = check(change)) return StorageWriteResult{error};
    bytes += change.value.size();
  }
  if (failed()) return StorageWriteResult{failure()};
  const std::lock_guard lock(mutex_);
  if (queue_.empty() && bytes < kLongWriteBytes) {
    WriteBatchBuilder maker(engine_.database, name_, order_, record_.statistics, known_);
    const rocksdb::Status made = maker.make(changes, state, ReadScope::memory);
    if (made.ok() && write(maker, changes, state) == Outcome::done) return StorageWriteResult{};
  }
  // Queue the write even if it has just failed, so that the caller gets the error later. An inline error would mean
  // that nothing was changed.
  Queued queued{.kind = Queued::Kind::apply, .state = std::string(state)};
  queued.changes.reserve(changes.size());
  for (const StorageChange& change : changes)
    queued.changes.emplace_back(change);
  queued.call = calls_.add(std::move(later));
  enqueue(std::move(queued));
  return std::nullopt;
} catch (const std::bad_alloc&) {
  return StorageWriteResult{std::make_error_code(std::errc::not_enough_memory)};
}

std::optional<StorageWriteResult> DurablePartition::drop(StorageWriteHandler later) {
  if (failed()) return StorageWriteResult{failure()};
  const std::lock_guard lock(mutex_);
  if (queue_.empty() && write_drop() == Outcome::done) return StorageWriteResult{};
  enqueue({.kind = Queued::Kind::drop, .call = calls_.add(std::move(later))});
  return std::nullopt;
}

std::optional<StorageWriteResult> DurablePartition::sync(SyncPurpose purpose, StorageWriteHandler later) {
  if (failed()) return StorageWriteResult{failure()};
  const std::lock_guard lock(mutex_);
  if (queue_.empty() && is_synced(purpose)) return StorageWriteResult{};
  const PendingHandlers::Number call = calls_.add(std::move(later));
  if (queue_.empty()) {
    submit_sync(call);
  } else {
    enqueue({.kind = Queued::Kind::sync, .purpose = purpose, .call = call});
  }
  return std::nullopt;
}

/// True if all writes so far are already as durable as `purpose` requires.
bool DurablePartition::is_synced(SyncPurpose purpose) const noexcept {
  // Without `sync_answers` each write goes to the operating system at once, and so survives a crash of the process.
  if (purpose == SyncPurpose::answer && !engine_.database.syncs_answers()) return true;
  return last_write_ <= engine_.database.synced();
}

void DurablePartition::submit_sync(PendingHandlers::Number call) {
  engine_.syncer.submit([core = shared_from_this(), call](std::error_code error) {
    core->calls_.complete(call, StorageWriteResult{error});
  });
}

DurablePartition::Outcome DurablePartition::write(WriteBatchBuilder& maker, std::span<const StorageChange> changes,
                                                  std::string_view state) {
  // Allocate memory before the write, because nothing may fail after the write.
  std::optional<KnownEntry> known = maker.known_after(changes);
  std::string new_state(state);
  const rocksdb::Status status = engine_.database.write(maker.batch());
  if (!status.ok()) return status.IsIncomplete() ? Outcome::must_wait : Outcome::failed;
  note_written(maker, std::move(known), std::move(new_state));
  return Outcome::done;
}

void DurablePartition::note_written(const WriteBatchBuilder& maker, std::optional<KnownEntry> known,
                                    std::string state) noexcept {
  engine_.reclaimer.note_write(record_.statistics, maker.statistics());
  record_.statistics = maker.statistics();
  record_.state = std::move(state);
  known_ = std::move(known);
  expiry_.note_write(maker.earliest_expiry_ms());
  changes_.fetch_add(1, std::memory_order_release);
  last_write_ = engine_.database.written();
}

DurablePartition::Outcome DurablePartition::write_drop() {
  rocksdb::WriteBatch batch;
  // Delete the range only if there are entries, because each deleted range slows later reads a little.
  if (record_.statistics.entries > 0) batch.DeleteRange(entries_from(name_, 0), entries_end(name_));
  if (record_.statistics.entries > 0 && next_expiry_ms() != PartitionStorage::kNeverExpires)
    batch.DeleteRange(expiries_from(name_, 0), expiries_from(name_, PartitionStorage::kNeverExpires));
  batch.Delete(partition_key(name_));
  const rocksdb::Status status = engine_.database.write(batch);
  if (!status.ok()) return status.IsIncomplete() ? Outcome::must_wait : Outcome::failed;
  engine_.reclaimer.note_write(record_.statistics, {});
  record_ = {};
  known_.reset();
  expiry_.note_drop();
  changes_.fetch_add(1, std::memory_order_release);
  last_write_ = engine_.database.written();
  return Outcome::done;
}

void DurablePartition::enqueue(Queued queued) {
  queue_.push_back(std::move(queued));
  // If the queue was not empty, the writer's thread is already at work on it.
  if (queue_.size() == 1) engine_.writer.submit([core = shared_from_this()] { core->work(); });
}

void DurablePartition::work() {
  for (;;) {
    const Queued* next = nullptr;
    {
      const std::lock_guard lock(mutex_);
      if (closed_ || queue_.empty()) return queue_.clear();
      next = &queue_.front();  // stays valid: `push_back` does not move elements
    }
    const Outcome outcome = run(*next);
    if (outcome == Outcome::must_wait && engine_.writer.pause(kTryAgainAfter)) continue;
    if (outcome == Outcome::must_wait) return;
    std::unique_lock lock(mutex_);
    const Queued done = std::move(queue_.front());
    queue_.pop_front();
    const bool is_last = queue_.empty();
    const bool needs_sync = done.kind == Queued::Kind::sync && outcome == Outcome::done && !is_synced(done.purpose);
    lock.unlock();
    if (needs_sync) {
      submit_sync(done.call);
    } else {
      calls_.complete(done.call, StorageWriteResult{outcome == Outcome::failed ? failure() : std::error_code()});
    }
    // Stop if the queue was empty at the unlock: a call that the owner has queued since then has its own task.
    if (is_last) return;
  }
}

DurablePartition::Outcome DurablePartition::run(const Queued& queued) {
  if (failed()) return Outcome::failed;
  switch (queued.kind) {
    case Queued::Kind::apply:
      return run_apply(queued);
    case Queued::Kind::drop: {
      const std::lock_guard lock(mutex_);
      return closed_ ? Outcome::must_wait : write_drop();
    }
    case Queued::Kind::sync:
      break;
  }
  return Outcome::done;
}

DurablePartition::Outcome DurablePartition::run_apply(const Queued& queued) {
  std::vector<StorageChange> changes;
  changes.reserve(queued.changes.size());
  for (const OwnedChange& change : queued.changes)
    changes.push_back(change.view());
  // No lock is needed: only this thread writes while the queue is not empty. Without the lock the owner need not wait
  // for the disk.
  WriteBatchBuilder maker(engine_.database, name_, order_, record_.statistics, std::nullopt);
  const rocksdb::Status made = maker.make(changes, queued.state, ReadScope::disk);
  if (!made.ok()) return Outcome::failed;
  // Allocate memory before the write, because nothing may fail after the write.
  std::optional<KnownEntry> known = maker.known_after(changes);
  std::string new_state = queued.state;
  const std::lock_guard writing(writing_mutex_);
  {
    const std::lock_guard lock(mutex_);
    if (closed_) return Outcome::must_wait;
  }
  // Do not hold `mutex_` during the write: the owner's thread would wait for it, and the node's heartbeat would be
  // late.
  const rocksdb::Status status = engine_.database.write(maker.batch());
  if (!status.ok()) return status.IsIncomplete() ? Outcome::must_wait : Outcome::failed;
  const std::lock_guard lock(mutex_);
  note_written(maker, std::move(known), std::move(new_state));
  return Outcome::done;
}

StorageStatistics DurablePartition::statistics() const {
  const std::lock_guard lock(mutex_);
  return record_.statistics;
}

std::string DurablePartition::state() const {
  const std::lock_guard lock(mutex_);
  return record_.state;
}

StoredPartitionState DurablePartition::close() {
  {
    const std::lock_guard lock(mutex_);
    closed_ = true;
  }
  calls_.close();
  const std::lock_guard writing(writing_mutex_);
  const std::lock_guard lock(mutex_);
  return record_;
}

}  // namespace dht::rocks
