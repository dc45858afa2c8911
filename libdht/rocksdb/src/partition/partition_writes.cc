// DurablePartition: writes, syncs and the queue.
#include <algorithm>
#include <limits>
#include <new>
#include <utility>

#include <dht/entry.h>
#include <dht/error.h>

#include "partition/durable_partition.h"

namespace dht::rocks {
namespace {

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
  const Chunk chunk = std::exchange(expects_chunk_, false) ? classify(changes) : Chunk::none;
  if (staged_ && queue_.empty()) {
    if (changes.empty()) {
      staged_state_ = state;
      return StorageWriteResult{};
    }
    if (chunk == Chunk::of_small_copy && staged_->is_unused()) staged_.reset();
  }
  if (writes_inline() && bytes < kLongWriteBytes && apply_inline(changes, state)) return complete_write(later);
  for (const StorageChange& change : changes) {
    const ScanCursor position = order_(change.key);
    cache_.erase(position, change.key);
    take_patched(position, change.key);
  }
  // Queue the write even if it has just failed, so that the caller gets the error later. An inline error would mean
  // that nothing was changed.
  Queued queued{.kind = Queued::Kind::apply, .state = std::string(state), .chunk = chunk};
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
  cache_.clear();
  forget_patched();
  if (writes_inline() && !engine_.ingester.is_ingesting(name_) && engine_.batches.make_room() == Outcome::done) {
    write_drop();
    return complete_write(later);
  }
  enqueue({.kind = Queued::Kind::drop, .call = calls_.add(std::move(later))});
  return std::nullopt;
}

std::optional<StorageWriteResult> DurablePartition::sync(SyncPurpose purpose, StorageWriteHandler later) {
  if (failed()) return StorageWriteResult{failure()};
  const std::lock_guard lock(mutex_);
  if (is_inline() && is_synced(purpose)) return StorageWriteResult{};
  const PendingHandlers::Number call = calls_.add(std::move(later));
  if (is_inline()) {
    submit_sync(call, last_write_.batch);
  } else {
    enqueue({.kind = Queued::Kind::sync, .purpose = purpose, .call = call});
  }
  return std::nullopt;
}

/// True if all writes so far are already as durable as `purpose` requires.
bool DurablePartition::is_synced(SyncPurpose purpose) const noexcept {
  // Without `sync_answers` a written batch is with the operating system, and so survives a crash of the process.
  if (purpose == SyncPurpose::answer && !engine_.database.syncs_answers())
    return engine_.batches.is_written(last_write_.batch);
  return last_write_.batch <= engine_.database.synced();
}

void DurablePartition::submit_sync(PendingHandlers::Number call, OpenBatch::Number batch) {
  engine_.syncer.submit(batch, [core = shared_from_this(), call](std::error_code error) {
    core->calls_.complete(call, StorageWriteResult{error});
  });
}

/// Returns false, and changes nothing, if the write would have to wait.
bool DurablePartition::apply_inline(std::span<const StorageChange> changes, std::string_view state) {
  const auto find = [this](ScanCursor position, const StorageChange& change, Replacement& found) {
    if (const storage::Record* cached = cache_.find(position, change.key)) {
      found.before = {cached->value().size(), cached->expires_at_ms()};
      return true;
    }
    if (is_all_cached()) return true;
    if (const PatchedEntries::Bytes bytes = take_patched(position, change.key)) {
      found = replacement_of(parse_entry_value(*bytes).value(), &change);
      return true;
    }
    if (known_ && known_->key == change.key && (!known_->entry || !may_patch(change))) {
      found.before = known_->entry;
      return true;
    }
    return engine_.batches.write_if_quick(batch_for(position)) == Outcome::done &&
           find_replaced(position, change.key, ReadScope::memory, found, &change);
  };
  WriteBatchBuilder maker(name_, record_.statistics, changes);
  if (engine_.batches.make_room() != Outcome::done || !maker.look_up(order_, find)) return false;
  write(maker, changes.size(), state, nullptr);
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const StorageChange& change = changes[i];
    if (change.kind == StorageChange::Kind::erase) {
      cache_.erase(maker.position_of(i), change.key);
    } else {
      cache_.put(maker.position_of(i),
                 {change.key, change.value, change.version, change.copy_of, change.expires_at_ms});
    }
    // A later change of this call may replace the entry again.
    const auto is_same_key = [&change](const StorageChange& later) { return later.key == change.key; };
    if (!maker.operand_of(i).empty() && std::ranges::none_of(changes.subspan(i + 1), is_same_key))
      keep_patched(maker.position_of(i), change, maker.operand_of(i));
  }
  return true;
}

/// Ends an inline write. Without `sync_answers` it writes the batch, so that the sync for the answer completes inline.
std::optional<StorageWriteResult> DurablePartition::complete_write(StorageWriteHandler& later) {
  if (engine_.database.syncs_answers() || engine_.batches.write_up_to(last_write_.batch) != Outcome::failed)
    return StorageWriteResult{};
  // The error comes later, because an inline error would mean that nothing was changed.
  enqueue({.kind = Queued::Kind::sync, .call = calls_.add(std::move(later))});
  return std::nullopt;
}

/// The writer's thread passes `to_release`, its lock of `mutex_`, so that the owner does not wait while a long write is
/// copied. The node's heartbeat would be late.
void DurablePartition::write(const WriteBatchBuilder& maker, std::size_t changes, std::string_view state,
                             std::unique_lock<std::mutex>* to_release) {
  // Allocate memory before the write, because nothing may fail after the write.
  std::optional<KnownEntry> known = maker.known_after();
  record_.state.reserve(state.size());
  OpenBatch::Place place = last_write_;
  if (to_release != nullptr) to_release->unlock();
  std::size_t bytes = 0;
  engine_.batches.add(name_, partition_value(maker.statistics(), state), place, [&](rocksdb::WriteBatch& batch) {
    const std::size_t before = batch.GetDataSize();
    maker.add_to(batch);
    bytes = batch.GetDataSize() - before;
  });
  if (maker.omits_entries()) bytes += footprint_bytes(maker.statistics()) - footprint_bytes(record_.statistics);
  if (engine_.meter.note_write(bytes + state.size())) engine_.watcher.wake();
  if (to_release != nullptr) to_release->lock();
  if (engine_.batches.is_written(last_write_.batch)) unwritten_ = 0;
  for (std::size_t i = 0; i < changes; ++i)
    unwritten_ |= bit_of(maker.position_of(i));
  last_write_ = place;
  if (record_.statistics.entries == 0 && maker.statistics().entries != 0) engine_.reclaimer.note_return(name_);
  engine_.reclaimer.note_write(record_.statistics, maker.statistics(), maker.overwritten());
  record_.statistics = maker.statistics();
  record_.state = state;
  if (known) known_ = std::move(known);
  for (const StorageChange& change : maker.changes()) {
    if (change.kind == StorageChange::Kind::put && change.expires_at_ms != 0) expiry_.note_write(change.expires_at_ms);
  }
  expiring_ += maker.added_expiring();
  changes_.fetch_add(1, std::memory_order_release);
}

void DurablePartition::write_drop() {
  engine_.batches.add(name_, {}, last_write_, [this](rocksdb::WriteBatch& batch) {
    // Delete the range only if there are entries, because each deleted range slows later reads a little.
    if (record_.statistics.entries == 0) return;
    delete_entries(batch, name_);
    if (next_expiry_ms() != PartitionStorage::kNeverExpires) delete_expiries(batch, name_);
  });
  unwritten_ = ~std::uint64_t{0};
  engine_.reclaimer.note_drop(name_, record_.statistics, last_write_.batch);
  record_ = {};
  known_.reset();
  expiry_.note_drop();
  expiring_ = 0;
  count_ = ExpiringCount::done;
  changes_.fetch_add(1, std::memory_order_release);
}

void DurablePartition::enqueue(Queued queued) {
  queue_.push_back(std::move(queued));
  // If the queue was not empty, a thread is already at work on it.
  if (queue_.size() == 1) begin(queue_.front());
}

/// Only the thread that works on it removes a call from the queue, so `first` stays valid.
void DurablePartition::begin(Queued& first) {
  if (staged_)
    return engine_.ingester.threads().submit([core = shared_from_this(), &first] { core->work_on_copy(first); });
  if (first.changes.empty()) return engine_.writer.submit([core = shared_from_this()] { core->work(); });
  // A long call leaves half of the threads to the other partitions.
  const std::size_t tasks = std::min(first.changes.size(), engine_.finders.size() / 2);
  finding_ = tasks;
  std::span rest(first.changes);
  for (std::size_t left = tasks; left > 0; --left) {
    const std::span part = rest.first(rest.size() / left);
    rest = rest.subspan(part.size());
    engine_.finders.submit([core = shared_from_this(), part] { core->find_all_replaced(part); });
  }
}

/// After an error the storage has failed or ends, so `work` writes nothing.
void DurablePartition::find_all_replaced(std::span<OwnedChange> changes) {
  std::unique_lock lock(mutex_);
  const OpenBatch::Number batch = last_write_.batch;
  lock.unlock();
  if (await_written(batch, engine_.finders)) {
    for (OwnedChange& change : changes) {
      const StorageChange view = change.view();
      find_replaced(order_(change.key), change.key, ReadScope::disk, change.replaced, &view);
    }
  }
  if (--finding_ == 0) engine_.writer.submit([core = shared_from_this()] { core->work(); });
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
    if (outcome == Outcome::must_wait && engine_.writer.pause(kTryWriteAgainAfter)) continue;
    if (outcome == Outcome::must_wait) return;
    Queued* const following = complete_first(outcome);
    // Stop if the queue was empty at the unlock: a call that the owner has queued since then has its own task.
    if (following == nullptr) return;
    if (!following->changes.empty()) return begin(*following);
  }
}

DurablePartition::Queued* DurablePartition::complete_first(Outcome outcome) {
  std::unique_lock lock(mutex_);
  Queued done = std::move(queue_.front());
  queue_.pop_front();
  Queued* const following = queue_.empty() ? nullptr : &queue_.front();
  const bool needs_sync = done.kind == Queued::Kind::sync && outcome == Outcome::done && !is_synced(done.purpose);
  const OpenBatch::Number batch = last_write_.batch;
  lock.unlock();
  if (needs_sync) {
    submit_sync(done.call, batch);
  } else if (done.begin_read) {
    done.begin_read();
  } else {
    calls_.complete(done.call, StorageWriteResult{outcome == Outcome::failed ? failure() : std::error_code()});
  }
  return following;
}

DurablePartition::Outcome DurablePartition::run(const Queued& queued) {
  if (failed()) return Outcome::failed;
  if (queued.kind == Queued::Kind::sync || queued.kind == Queued::Kind::read) return Outcome::done;
  const Outcome room = engine_.batches.is_full() ? engine_.batches.write_all() : Outcome::done;
  if (room != Outcome::done) return room;
  if (queued.kind != Queued::Kind::drop) {
    if (const Outcome applied = run_apply(queued); applied != Outcome::done) return applied;
  } else {
    const std::lock_guard lock(mutex_);
    if (closed_ || engine_.ingester.is_ingesting(name_)) return Outcome::must_wait;
    write_drop();
  }
  // Write a full batch here, because owners do not write a long one.
  const bool must_write = !engine_.database.syncs_answers() || engine_.batches.is_full();
  return must_write && engine_.batches.write_all() == Outcome::failed ? Outcome::failed : Outcome::done;
}

DurablePartition::Outcome DurablePartition::run_apply(const Queued& queued) {
  std::vector<StorageChange> changes;
  changes.reserve(queued.changes.size());
  for (const OwnedChange& change : queued.changes)
    changes.push_back(change.view());
  // No lock is needed: only this thread writes while the queue is not empty.
  WriteBatchBuilder maker(name_, record_.statistics, changes);
  if (queued.kind == Queued::Kind::count_staged) maker.omit_entries();
  auto next = queued.changes.begin();  // the builder asks in this order, and skips repeated keys
  const auto find = [&](ScanCursor /*position*/, const StorageChange& change, Replacement& found) {
    next = std::ranges::find(next, queued.changes.end(), change.key, &OwnedChange::key);
    found = next->replaced;
    return true;
  };
  if (!maker.look_up(order_, find)) return Outcome::failed;
  const std::lock_guard writing(writing_mutex_);
  std::unique_lock lock(mutex_);
  if (closed_) return Outcome::must_wait;
  write(maker, changes.size(), queued.state, &lock);
  return Outcome::done;
}

StorageStatistics DurablePartition::statistics() const {
  const std::lock_guard lock(mutex_);
  return record_.statistics;
}

std::string DurablePartition::state() const {
  const std::lock_guard lock(mutex_);
  return staged_ ? staged_state_ : record_.state;
}

DurablePartition::Closed DurablePartition::close() {
  {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    for (Queued& queued : queue_)
      queued.begin_read = nullptr;                       // it would keep this object alive
    if (staged_) enqueue({.kind = Queued::Kind::drop});  // only removes the file, which the owner must not wait for
  }
  calls_.close();
  cache_.clear();
  forget_patched();
  const std::lock_guard writing(writing_mutex_);
  const std::lock_guard lock(mutex_);
  return {record_, last_write_.batch};
}

}  // namespace dht::rocks
