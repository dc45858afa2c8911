// DurablePartition: reads and scans.
#include <algorithm>
#include <new>
#include <utility>

#include "partition/durable_partition.h"
#include "storage/filtered_scan.h"

namespace dht::rocks {
namespace {

std::error_code out_of_memory() noexcept { return std::make_error_code(std::errc::not_enough_memory); }

StoredEntry stored_entry(const EntryValueView& entry, bool with_value) {
  return {.value = Value(with_value ? entry.value : std::string_view()),
          .version = entry.version,
          .copy_of = entry.copy_of,
          .expires_at_ms = entry.expires_at_ms};
}

}  // namespace

std::optional<StorageReadResult> DurablePartition::read_in_memory(ScanCursor position, std::string_view key,
                                                                  bool with_value) {
  if (failed()) return StorageReadResult{failure(), std::nullopt};
  if (const storage::Record* cached = cache_.find(position, key)) {
    return StorageReadResult{
        {}, stored_entry({cached->value(), cached->version(), cached->copy_of(), cached->expires_at_ms()}, with_value)};
  }
  if (may_be_patched(position)) {
    if (const PatchedEntries::Bytes bytes = engine_.patched.find(entry_key(name_, position, key)))
      return StorageReadResult{{}, stored_entry(parse_entry_value(*bytes).value(), with_value)};
  }
  return read_from(position, key, with_value, ReadScope::memory);
}

std::optional<StorageReadResult> DurablePartition::peek(std::string_view key) try {
  const ScanCursor position = order_(key);
  if (std::optional<StorageReadResult> read = read_in_memory(position, key, true)) return read;
  const auto mark = static_cast<std::uint16_t>((position >> 40U) | 1U);
  std::uint16_t& missed = missed_.at(position >> 58U);
  if (missed != mark || is_loading_.exchange(true)) {
    // Most misses leave the mark, because keys that are read in turn would otherwise displace each other for ever.
    if (missed == 0 || chance_() % 8 == 0) missed = mark;
    return std::nullopt;
  }
  missed = 0;
  // The read fills RocksDB's block cache, where the next `peek` finds the entry.
  engine_.counter.submit([core = shared_from_this(), stored_key = entry_key(name_, position, key)] {
    core->is_loading_ = false;
    try {
      rocksdb::PinnableSlice bytes;
      core->engine_.database.read(stored_key, ReadScope::disk, bytes).PermitUncheckedError();
    } catch (const std::bad_alloc&) {
      return;  // the primary goes on answering
    }
  });
  return std::nullopt;
} catch (const std::bad_alloc&) {
  return std::nullopt;
}

std::optional<StorageReadResult> DurablePartition::read(std::string_view key, bool with_value,
                                                        StorageReadHandler later) try {
  const ScanCursor position = order_(key);
  if (std::optional<StorageReadResult> read = read_in_memory(position, key, with_value)) return read;
  const PendingHandlers::Number call = calls_.add(std::move(later));
  submit_after_writes(engine_.readers, position,
                      [core = shared_from_this(), position, key = std::string(key), with_value, call] {
                        std::optional<StorageReadResult> read;
                        try {
                          read = core->read_from(position, key, with_value, ReadScope::disk);
                        } catch (const std::bad_alloc&) {
                          read = StorageReadResult{out_of_memory(), std::nullopt};
                        }
                        core->calls_.complete(call, *std::move(read));
                      });
  return std::nullopt;
} catch (const std::bad_alloc&) {
  return StorageReadResult{out_of_memory(), std::nullopt};
}

/// Returns nullopt if `reach` is `memory` and the read must wait. Only the owner passes `memory`.
std::optional<StorageReadResult> DurablePartition::read_from(ScanCursor position, std::string_view key, bool with_value,
                                                             ReadScope reach) {
  if (failed()) return StorageReadResult{failure(), std::nullopt};
  const bool is_owner = reach == ReadScope::memory;
  std::unique_lock lock(mutex_);
  if (is_owner && staged_) return std::nullopt;
  if (is_owner && is_all_cached()) return StorageReadResult{};
  const bool may_cache = is_owner && queue_.empty() && with_value;
  const std::uint64_t changes_before = changes_.load(std::memory_order_acquire);
  const OpenBatch::Number batch = batch_for(position);
  lock.unlock();
  if (is_owner && engine_.batches.write_if_quick(batch) != Outcome::done) return std::nullopt;
  if (!await_written(batch, engine_.readers)) return StorageReadResult{read_failure(), std::nullopt};
  rocksdb::PinnableSlice bytes;
  std::optional<EntryValueView> entry;
  const rocksdb::Status status = read_entry(position, key, reach, bytes, entry);
  if (status.IsIncomplete() && is_owner) return std::nullopt;
  if (status.IsCorruption()) return StorageReadResult{Errc::corrupt, std::nullopt};
  StorageReadResult read;
  std::optional<ReplacedEntry> found;
  if (entry) {
    read.entry = stored_entry(*entry, with_value);
    found = {entry->value.size(), entry->expires_at_ms};
    if (may_cache) cache_.put(position, {key, entry->value, entry->version, entry->copy_of, entry->expires_at_ms});
  }
  if (failed()) return StorageReadResult{failure(), std::nullopt};
  if (!with_value) {
    // A read without the value comes before a write of the same key. Keep what this write must know, if no entry has
    // changed during the read.
    lock.lock();
    if (changes_.load(std::memory_order_relaxed) == changes_before) known_ = KnownEntry{std::string(key), found};
  }
  return read;
}

/// Reads from RocksDB; see `Database::read`. `entry` points into `bytes`.
rocksdb::Status DurablePartition::read_entry(ScanCursor position, std::string_view key, ReadScope reach,
                                             rocksdb::PinnableSlice& bytes, std::optional<EntryValueView>& entry) {
  rocksdb::Status status = engine_.database.read(entry_key(name_, position, key), reach, bytes);
  if (!status.ok()) return status;
  entry = engine_.database.parse_entry({bytes.data(), bytes.size()});
  return entry ? status : rocksdb::Status::Corruption();
}

bool DurablePartition::find_replaced(ScanCursor position, std::string_view key, ReadScope reach, Replacement& found,
                                     const StorageChange* put) {
  rocksdb::PinnableSlice bytes;
  std::optional<EntryValueView> entry;
  const rocksdb::Status status = read_entry(position, key, reach, bytes, entry);
  if (entry) found = replacement_of(*entry, put);
  if (status.IsCorruption() && !failed()) found.before = {.is_unreadable = true};
  return found.before || status.IsNotFound();
}

/// Runs `task` on one of `threads`, when RocksDB has the changes at `position`, or else all changes. While RocksDB
/// takes no writes, the task waits on the writer's thread, so that other reads go on.
void DurablePartition::submit_after_writes(ThreadPool& threads, std::optional<ScanCursor> position,
                                           Function<void()> task) {
  std::unique_lock lock(mutex_);
  if (staged_) {
    auto again = [this, &threads, position, task = std::move(task)]() mutable {
      submit_after_writes(threads, position, std::move(task));
    };
    return enqueue({.kind = Queued::Kind::read, .begin_read = std::move(again)});
  }
  const OpenBatch::Number batch = position ? batch_for(*position) : last_write_.batch;
  lock.unlock();
  if (engine_.batches.is_written(batch)) return threads.submit(std::move(task));
  threads.submit([core = shared_from_this(), &threads, batch, task = std::move(task)]() mutable {
    if (core->engine_.batches.write_up_to(batch) != Outcome::must_wait) return task();
    core->engine_.writer.submit([core, &threads, batch, task = std::move(task)]() mutable {
      core->await_written(batch, core->engine_.writer);
      threads.submit(std::move(task));
    });
  });
}

/// Waits, on one of `threads`, until RocksDB has the batch. Returns false if the storage fails or ends.
bool DurablePartition::await_written(OpenBatch::Number batch, ThreadPool& threads) {
  for (;;) {
    const Outcome outcome = engine_.batches.write_up_to(batch);
    if (outcome != Outcome::must_wait || !threads.pause(kTryWriteAgainAfter)) return outcome == Outcome::done;
  }
}

bool DurablePartition::is_empty() const {
  const std::lock_guard lock(mutex_);
  return is_inline() && record_.statistics.entries == 0;
}

std::optional<StorageScanResult> DurablePartition::scan(ScanCursor from, std::size_t max_bytes,
                                                        StorageScanHandler later) {
  if ((from == kScanEnd || is_empty()) && !failed()) return StorageScanResult{};
  return scan_on_thread([from, max_bytes](DurablePartition& core) { return core.scan_now(from, max_bytes); },
                        std::move(later));
}

std::optional<StorageScanResult> DurablePartition::scan_filtered(ScanCursor from, std::size_t max_bytes,
                                                                 const ScanFilter& filter,
                                                                 StorageScanHandler later) try {
  std::unique_lock lock(mutex_);
  const bool is_cached = !staged_ && is_all_cached();
  lock.unlock();
  if (!is_cached || failed()) return scan(from, max_bytes, std::move(later));
  return StorageScanResult{{}, storage::filtered_scan(cache_.index(), from, max_bytes, filter)};
} catch (const std::bad_alloc&) {
  return StorageScanResult{out_of_memory(), {}};
}

std::optional<StorageScanResult> DurablePartition::scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                                StorageScanHandler later) {
  if (up_to_ms < next_expiry_ms() && !failed()) return StorageScanResult{};
  return scan_on_thread([up_to_ms, most](DurablePartition& core) { return core.scan_expired_now(up_to_ms, most); },
                        std::move(later));
}

template <typename Scan>
std::optional<StorageScanResult> DurablePartition::scan_on_thread(Scan scan, StorageScanHandler later) try {
  if (failed()) return StorageScanResult{failure(), {}};
  const PendingHandlers::Number call = calls_.add(std::move(later));
  submit_after_writes(engine_.scanners, std::nullopt, [core = shared_from_this(), scan, call] {
    StorageScanResult scanned;
    try {
      scanned = scan(*core);
    } catch (const std::bad_alloc&) {
      scanned = StorageScanResult{out_of_memory(), {}};
    }
    core->calls_.complete(call, std::move(scanned));
  });
  return std::nullopt;
} catch (const std::bad_alloc&) {
  return StorageScanResult{out_of_memory(), {}};
}

StorageScanResult DurablePartition::scan_now(ScanCursor from, std::size_t max_bytes) {
  std::unique_lock lock(mutex_);
  const OpenBatch::Number batch = last_write_.batch;
  lock.unlock();
  if (!await_written(batch, engine_.scanners) || failed()) return {read_failure(), {}};
  ScanChunk chunk;
  std::size_t bytes = 0;
  bool has_broken_entry = false;
  const auto take = [&](std::string_view key, std::string_view value) {
    if (key.size() < kEntryPrefixBytes) {
      engine_.database.malformed_entry();
      return false;
    }
    const ScanCursor position = position_in(key);
    // A cursor cannot point between entries with the same position, so such entries stay in one chunk.
    if (!chunk.entries.empty() && bytes >= max_bytes && position != chunk.entries.back().at) {
      chunk.next = position;
      return false;
    }
    const std::optional<EntryValueView> entry = engine_.database.parse_entry(value);
    if (!entry) {
      has_broken_entry = true;
      return !failed();
    }
    const std::string_view short_key = key.substr(kEntryPrefixBytes);
    bytes += short_key.size() + entry->value.size();
    chunk.entries.push_back({std::string(short_key), stored_entry(*entry, true), position});
    return true;
  };
  std::uint64_t tombstones = 0;
  const std::error_code error = engine_.database.scan(entries_from(name_, from), entries_end(name_), take, &tombstones);
  if (tombstones > chunk.entries.size()) engine_.reclaimer.note_tombstones(name_, statistics(), tombstones);
  if (error && !failed()) {
    const ScannedEntry* const last = chunk.entries.empty() ? nullptr : &chunk.entries.back();
    const std::string gap = last != nullptr ? entry_key(name_, last->at, last->key) + '\0' : entries_from(name_, from);
    chunk.next = readable_after(last != nullptr ? last->at : from);
    // One block of a small file spans many entries of other files.
    const std::uint64_t damaged = engine_.database.damage().file_number();
    scan_beside_file(engine_.database.rocks(), damaged, gap, entries_from(name_, chunk.next), take);
  }
  if (failed()) return {failure(), {}};
  return {has_broken_entry ? Errc::corrupt : error, std::move(chunk)};
}

/// Returns the first place behind `damaged` at which a scan can begin, after fewer than 100 probes. The steps first
/// double, because a bisection of the whole rest could skip all entries up to a second damaged block.
ScanCursor DurablePartition::readable_after(ScanCursor damaged) {
  constexpr ScanCursor kFirstStep = ScanCursor{1} << 36U;
  ScanCursor readable = kScanEnd;
  for (ScanCursor step = kFirstStep; readable - damaged > 1 && !failed(); step *= 2) {
    step = std::min(step, (readable - damaged) / 2);
    const ScanCursor probe = damaged + step;
    const auto stop = [](std::string_view, std::string_view) { return false; };
    (engine_.database.scan(entries_from(name_, probe), entries_end(name_), stop) ? damaged : readable) = probe;
  }
  return readable;
}

std::uint64_t DurablePartition::expiring_entries() {
  const std::lock_guard lock(mutex_);
  if (count_ == ExpiringCount::due) {
    engine_.counter.submit([core = shared_from_this()] { core->count_expiring(); });
    count_ = ExpiringCount::running;
  }
  return std::min(static_cast<std::uint64_t>(std::max<std::int64_t>(expiring_, 0)), record_.statistics.entries);
}

/// A write between the lock and the scan counts twice. So a count is repeated if the partition has changed that fast.
void DurablePartition::count_expiring() try {
  constexpr int kAttempts = 3;
  std::unique_lock lock(mutex_);
  for (int attempt = 1; !closed_ && count_ == ExpiringCount::running; ++attempt) {
    const std::int64_t before = expiring_;
    const OpenBatch::Number batch = last_write_.batch;
    lock.unlock();
    std::int64_t counted = 0;
    bool is_exact = true;
    const auto take = [&](std::string_view, std::string_view) {
      if (counted++ > 0 || attempt == kAttempts) return true;
      const std::lock_guard first(mutex_);
      return is_exact = expiring_ == before;
    };
    if (!await_written(batch, engine_.counter) ||
        engine_.database.scan(expiries_from(name_, 0), expiries_from(name_, ExpiryBound::kNever), take))
      return;
    lock.lock();
    if (!is_exact || count_ != ExpiringCount::running) continue;
    expiring_ += counted - before;
    count_ = ExpiringCount::done;
  }
} catch (const std::bad_alloc&) {
  // Only a statistic stays too low.
}

/// A write that replaces an unreadable entry cannot delete the key of its expiry. Neither such a key nor an unreadable
/// entry may hold up the expiry of other entries.
bool DurablePartition::has_readable_entry(const ExpiryKeyView& expiry) {
  Replacement found;
  find_replaced(expiry.position, expiry.key, ReadScope::disk, found);
  return found.before && found.before->expires_at_ms == expiry.expires_at_ms;
}

StorageScanResult DurablePartition::scan_expired_now(std::uint64_t up_to_ms, std::size_t most) {
  if (failed()) return {failure(), {}};
  std::unique_lock lock(mutex_);
  const ExpiryBound::Range range = expiry_.begin_search(up_to_ms);
  const OpenBatch::Number batch = last_write_.batch;
  lock.unlock();
  ScanChunk chunk;
  std::uint64_t first_ms = std::max(range.from_ms, range.to_ms);
  const auto take = [&](std::string_view key, std::string_view) {
    const auto expiry = parse_expiry_key(key);
    if (!expiry) {
      engine_.database.malformed_entry();
      return false;
    }
    // Without damage only the first key is checked: that is cheap, and each search still makes progress.
    const bool is_checked = chunk.entries.empty() || engine_.database.damage().is_found();
    if (is_checked && expiry->expires_at_ms <= up_to_ms && !has_readable_entry(*expiry)) return true;
    first_ms = std::min(first_ms, expiry->expires_at_ms);
    if (expiry->expires_at_ms > up_to_ms || chunk.entries.size() == most) return false;
    chunk.entries.push_back({std::string(expiry->key), {.expires_at_ms = expiry->expires_at_ms}, expiry->position});
    return true;
  };
  std::error_code error;
  try {
    if (range.from_ms < range.to_ms) {
      error = await_written(batch, engine_.scanners)
                  ? engine_.database.scan(expiries_from(name_, range.from_ms), expiries_from(name_, range.to_ms), take)
                  : read_failure();
    }
  } catch (const std::bad_alloc&) {
    error = out_of_memory();  // every search must be ended
  }
  lock.lock();
  expiry_.end_search(error ? range.from_ms : first_ms, first_ms <= up_to_ms);
  if (error) return {error, {}};
  return {{}, std::move(chunk)};
}

}  // namespace dht::rocks
