#include "open_batch.h"

#include <new>

namespace dht::rocks {

void delete_entries(rocksdb::WriteBatch& batch, StoredPartitionId partition) {
  batch.DeleteRange(entries_from(partition, 0), entries_end(partition));
  // Before 8.1, RocksDB ends a file only at a single key. A file with many ranges would make a huge compaction.
  batch.Delete(entries_from(partition, 0));
  batch.Delete(entries_end(partition));
}

void delete_expiries(rocksdb::WriteBatch& batch, StoredPartitionId partition) {
  batch.DeleteRange(expiries_from(partition, 0), expiries_from(partition, PartitionStorage::kNeverExpires));
}

WriteOutcome OpenBatch::write_up_to(Number batch, SyncNumber number) noexcept {
  if (is_written(batch)) return WriteOutcome::done;
  const std::lock_guard writing(writing_mutex_);
  return write_locked(batch, number);
}

WriteOutcome OpenBatch::write_if_quick(Number batch) noexcept {
  if (is_written(batch)) return WriteOutcome::done;
  const std::unique_lock writing(writing_mutex_, std::try_to_lock);
  if (!writing || database_.is_ingesting()) return WriteOutcome::must_wait;
  const std::size_t bytes = open_bytes_.load(std::memory_order_relaxed) + sealed_.changes.GetDataSize();
  return bytes < full_bytes_ + kLongWriteBytes ? write_locked(batch, SyncNumber::omit) : WriteOutcome::must_wait;
}

std::size_t OpenBatch::unwritten_bytes() {
  const std::lock_guard writing(writing_mutex_);
  return open_bytes_.load(std::memory_order_relaxed) + sealed_.changes.GetDataSize();
}

WriteOutcome OpenBatch::write_locked(Number batch, SyncNumber number) noexcept try {
  WriteOutcome outcome = WriteOutcome::done;
  while (outcome == WriteOutcome::done && !is_written(batch))
    outcome = write_next(number);
  return outcome;
} catch (const std::bad_alloc&) {
  database_.failure().fail(rocksdb::Status::MemoryLimit(), "cannot write to the log");
  return WriteOutcome::failed;
}

WriteOutcome OpenBatch::write_next(SyncNumber number) {
  if (database_.failure().failed()) return WriteOutcome::failed;
  if (sealed_.changes.Count() == 0) {
    const std::lock_guard lock(mutex_);
    std::swap(sealed_, open_);
    ++open_number_;
    open_bytes_.store(0, std::memory_order_relaxed);
  }
  for (const auto& [partition, record] : sealed_.records) {
    const std::string key = partition_key(partition);
    record.empty() ? sealed_.changes.Delete(key) : sealed_.changes.Put(key, record);
  }
  sealed_.records.clear();
  const rocksdb::Status status = database_.write(sealed_.changes, number);
  if (!status.ok()) return status.IsIncomplete() ? WriteOutcome::must_wait : WriteOutcome::failed;
  // Keep the memory for the next batch, unless a large value has made it grow.
  if (sealed_.changes.GetDataSize() > 2 * full_bytes_) {
    const rocksdb::WriteBatch freed = std::move(sealed_.changes);
    sealed_.changes = rocksdb::WriteBatch();
  }
  sealed_.changes.Clear();
  return WriteOutcome::done;
}

}  // namespace dht::rocks
