#include "storage/memory_partition.h"

#include <algorithm>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include <dht/entry.h>
#include <dht/error.h>

#include "storage/batch.h"
#include "storage/filtered_scan.h"

namespace dht::storage {
namespace {

std::error_code out_of_memory() noexcept { return std::make_error_code(std::errc::not_enough_memory); }

std::error_code check(const StorageChange& change) noexcept {
  if (change.key.size() > kMaxKeyBytes) return Errc::too_large;
  if (change.kind == StorageChange::Kind::erase) return {};
  if (change.value.size() > Record::kMaxValueBytes) return Errc::too_large;
  if (change.version == 0) return Errc::invalid_argument;
  return {};
}

}  // namespace

/// Measures how much memory a change takes or frees. The destructor adds this to the total, also after an exception.
class MemoryPartition::MemoryMeter {
 public:
  explicit MemoryMeter(MemoryPartition& partition) noexcept
      : partition_(partition), before_(partition.index_.memory_bytes()) {}
  ~MemoryMeter() {
    if (partition_.total_ != nullptr) partition_.total_->change(before_, partition_.index_.memory_bytes());
  }
  MemoryMeter(const MemoryMeter&) = delete;
  MemoryMeter& operator=(const MemoryMeter&) = delete;

 private:
  MemoryPartition& partition_;
  const std::uint64_t before_;
};

const Record* MemoryPartition::find(std::string_view key) const noexcept {
  const LeafSlot* slot = index_.find(index_.position_of(key), key);
  return slot == nullptr ? nullptr : slot->record();
}

std::optional<StorageReadResult> MemoryPartition::read(const Record* record) noexcept {
  std::optional<StorageReadResult> result = StorageReadResult{};
  try {
    if (record != nullptr) result->entry.emplace(entry_of(*record));
  } catch (const std::bad_alloc&) {
    result->error = out_of_memory();
  }
  return result;
}

[[gnu::flatten]] std::optional<StorageReadResult> MemoryPartition::get(std::string_view key, StorageReadHandler) {
  return read(find(key));
}

[[gnu::flatten]] std::optional<StorageReadResult> MemoryPartition::get_from_memory(std::string_view key) {
  return read(find(key));
}

std::optional<StorageReadResult> MemoryPartition::get_version(std::string_view key, StorageReadHandler) {
  const Record* record = find(key);
  if (record == nullptr) return StorageReadResult{};
  return StorageReadResult{{}, version_of(*record)};
}

std::optional<StorageWriteResult> MemoryPartition::apply(std::span<const StorageChange> changes, std::string_view,
                                                         StorageWriteHandler) try {
  for (const StorageChange& change : changes) {
    if (const std::error_code error = check(change)) return StorageWriteResult{error};
  }
  const MemoryMeter counted(*this);
  const auto is_erase = [](const StorageChange& change) { return change.kind == StorageChange::Kind::erase; };
  if (std::ranges::all_of(changes, is_erase)) {
    // An erase cannot fail, so nothing must be taken back.
    for (const StorageChange& change : changes)
      erase(change);
  } else if (changes.size() == 1) {
    put(changes.front());
  } else {
    Batch batch(index_, expiring_, statistics_, changes.size());
    for (const StorageChange& change : changes)
      batch.make(change);
    batch.commit();
  }
  return StorageWriteResult{};
} catch (const std::bad_alloc&) {
  return StorageWriteResult{out_of_memory()};
}

[[gnu::flatten]] void MemoryPartition::put(const StorageChange& change) {
  const Index::Position position = index_.position_of(change.key);
  const Record::Contents contents{change.key, change.value, change.version, change.copy_of, change.expires_at_ms};
  const std::uint64_t bytes = change.key.size() + change.value.size();
  if (LeafSlot* slot = index_.find(position, change.key)) {
    Record& record = *slot->record();
    const std::uint64_t old_bytes = record.bytes();
    if (record.can_hold(contents)) {
      expiring_.remove(record, statistics_.expiring);
      record.overwrite(contents, position);
    } else {
      Record::Owner made = Record::make(contents, position);
      expiring_.remove(record, statistics_.expiring);
      index_.exchange(*slot, std::move(made));
    }
    expiring_.add(*slot->record(), statistics_.expiring);
    statistics_.bytes = statistics_.bytes - old_bytes + bytes;
  } else {
    Record::Owner made = Record::make(contents, position);
    Record& record = *made;
    index_.insert(position, std::move(made));
    expiring_.add(record, statistics_.expiring);
    ++statistics_.entries;
    statistics_.bytes += bytes;
  }
}

Record::Owner MemoryPartition::move_record(const Record& record) {
  const Index::Position position = index_.position_of(record);
  LeafSlot& slot = *index_.find(position, record.key());
  Record::Owner made = Record::make(
      {record.key(), record.value(), record.version(), record.copy_of(), record.expires_at_ms()}, position);
  expiring_.remove(*slot.record(), statistics_.expiring);
  Record::Owner old = index_.exchange(slot, std::move(made));
  expiring_.add(*slot.record(), statistics_.expiring);
  return old;
}

void MemoryPartition::erase(const StorageChange& change) noexcept {
  const Record::Owner record = index_.erase(index_.position_of(change.key), change.key);
  if (record == nullptr) return;
  expiring_.remove(*record, statistics_.expiring);
  --statistics_.entries;
  statistics_.bytes -= record->bytes();
}

std::optional<StorageScanResult> MemoryPartition::scan(ScanCursor from, std::size_t max_bytes,
                                                       StorageScanHandler later) {
  return MemoryPartition::scan_filtered(from, max_bytes, {}, std::move(later));
}

std::optional<StorageScanResult> MemoryPartition::scan_filtered(ScanCursor from, std::size_t max_bytes,
                                                                const ScanFilter& filter,
                                                                StorageScanHandler /*later*/) try {
  return StorageScanResult{{}, filtered_scan(index_, from, max_bytes, filter)};
} catch (const std::bad_alloc&) {
  return StorageScanResult{out_of_memory(), {}};
}

std::optional<StorageScanResult> MemoryPartition::scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                               StorageScanHandler) try {
  ScanChunk chunk;
  expiring_.for_each_expired(up_to_ms, [&](const Record& record) {
    if (chunk.entries.size() == most) return false;
    chunk.entries.push_back({std::string(record.key()), version_of(record), index_.position_of(record)});
    return true;
  });
  return StorageScanResult{{}, std::move(chunk)};
} catch (const std::bad_alloc&) {
  return StorageScanResult{out_of_memory(), {}};
}

std::optional<StorageWriteResult> MemoryPartition::drop(StorageWriteHandler) {
  clear();
  return StorageWriteResult{};
}

void MemoryPartition::clear() noexcept {
  const MemoryMeter counted(*this);
  expiring_.clear();
  index_.clear();
  statistics_ = {};
}

std::optional<StorageReadResult> ReadMarkingPartition::get(std::string_view key, StorageReadHandler) {
  const Record* record = find(key);
  if (record != nullptr) record->mark_read();
  return read(record);
}

std::optional<StorageWriteResult> ReadMarkingPartition::apply(std::span<const StorageChange> changes,
                                                              std::string_view state, StorageWriteHandler later) {
  const std::optional<StorageWriteResult> written = MemoryPartition::apply(changes, state, std::move(later));
  for (const StorageChange& change : changes) {
    const Record* record = change.kind == StorageChange::Kind::put ? find(change.key) : nullptr;
    if (record != nullptr) record->mark_read();
  }
  return written;
}

std::optional<StorageScanResult> ReadMarkingPartition::scan_unread(ScanCursor from, std::size_t max_bytes,
                                                                   StorageScanHandler) try {
  ScanChunk chunk;
  std::size_t bytes = 0;
  std::vector<const Record*> lasting;
  Function<bool(const Record&)> collect = [&](const Record& record) {
    if (!record.take_read_mark())
      chunk.entries.push_back({std::string(record.key()), version_of(record), index().position_of(record)});
    // A count that is still above zero shows repeated use.
    if (record.is_marked_read() && record.bytes() <= MovedRecords::kLargestMovedBytes) lasting.push_back(&record);
    bytes += record.bytes();
    return bytes < max_bytes;
  };
  chunk.next = index().scan(from, collect);
  for (const Record* record : lasting)
    moved_.add(move_record(*record));
  return StorageScanResult{{}, std::move(chunk)};
} catch (const std::bad_alloc&) {
  return StorageScanResult{out_of_memory(), {}};
}

}  // namespace dht::storage
