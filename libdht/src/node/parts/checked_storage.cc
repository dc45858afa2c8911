#include "node/parts/checked_storage.h"

#include <algorithm>
#include <stdexcept>
#include <thread>
#include <utility>

#include <fmt/format.h>

namespace dht::node {
namespace {

constexpr std::string_view kStorageCure = "Correct the storage, and test it with dht/testing/storage_checks.h";
/// A storage may count its memory in coarse steps.
constexpr std::uint64_t kUncountedBytes = 1U << 20U;

}  // namespace

template <typename Result, typename Call>
Result CheckedStorage::guarded(std::string_view method, Result fallback, Call call) const {
  try {
    return call();
  } catch (...) {
    fail(fmt::format("{} has thrown \"{}\"", method, text_of_current_exception()));
    return fallback;
  }
}

class CheckedStorage::Partition final : public PartitionStorageDecorator {
 public:
  Partition(std::unique_ptr<PartitionStorage> partition, CheckedStorage& storage, std::uint64_t scan_seed)
      : PartitionStorageDecorator(std::move(partition)), storage_(storage), scan_seed_(scan_seed) {}
  ~Partition() override { close_inner(); }

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override {
    return run("PartitionStorage::get", later, [&](auto then) { return inner().get(key, std::move(then)); });
  }
  std::optional<StorageReadResult> get_version(std::string_view key, StorageReadHandler later) override {
    return run("PartitionStorage::get_version or get", later,
               [&](auto then) { return inner().get_version(key, std::move(then)); });
  }
  std::optional<StorageReadResult> get_from_memory(std::string_view key) override {
    if (storage_.is_broken_) return std::nullopt;
    return storage_.guarded("PartitionStorage::get_from_memory", std::optional<StorageReadResult>(),
                            [&] { return inner().get_from_memory(key); });
  }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view new_state,
                                          StorageWriteHandler later) override {
    const auto result = run("PartitionStorage::apply", later,
                            [&](auto then) { return inner().apply(changes, new_state, std::move(then)); });
    if (!result) writes_later_ = true;
    if (result && !result->error) check_state(new_state);
    check_memory(changes);
    return result;
  }
  std::optional<StorageWriteResult> sync(SyncPurpose purpose, StorageWriteHandler later) override {
    return run("PartitionStorage::sync", later, [&](auto then) { return inner().sync(purpose, std::move(then)); });
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override {
    return run(
        "PartitionStorage::scan", later, [&](auto then) { return inner().scan(from, max_bytes, std::move(then)); },
        [this, from](StorageScanResult& result) { check_scan(from, result); });
  }
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                StorageScanHandler later) override {
    return run("PartitionStorage::scan_expired", later,
               [&](auto then) { return inner().scan_expired(up_to_ms, most, std::move(then)); });
  }
  std::optional<StorageScanResult> scan_unread(ScanCursor from, std::size_t max_bytes,
                                               StorageScanHandler later) override {
    return run("PartitionStorage::scan_unread or scan", later,
               [&](auto then) { return inner().scan_unread(from, max_bytes, std::move(then)); });
  }
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override {
    const auto result = run("PartitionStorage::drop", later, [&](auto then) { return inner().drop(std::move(then)); });
    if (!result) writes_later_ = true;
    return result;
  }
  std::uint64_t expiring_entries() const override {
    return storage_.guarded("PartitionStorage::expiring_entries", std::uint64_t{0},
                            [this] { return inner().expiring_entries(); });
  }
  StorageStatistics statistics() const override {
    return storage_.guarded("PartitionStorage::statistics", StorageStatistics{},
                            [this] { return inner().statistics(); });
  }
  std::string state() const override {
    return storage_.guarded("PartitionStorage::state", std::string(), [this] { return inner().state(); });
  }

 private:
  struct NoCheck {
    void operator()(const auto& /*result*/) const {}
  };

  /// A call that breaks the storage never completes, because an inline error would promise that nothing was changed.
  template <typename Result, typename Call, typename Check = NoCheck>
  std::optional<Result> run(const char* method, Function<void(Result)>& later, Call call, Check check = {}) {
    if (storage_.is_broken_) return Result{.error = std::make_error_code(std::errc::io_error)};
    Function<void(Result)> then = [this, method, check, later = std::move(later)](Result result) mutable {
      // The caller holds the lock that `later` takes.
      if (caller_ == std::this_thread::get_id())
        return storage_.fail(
            fmt::format("`later` of {} was called inside a call, which must return its result instead", method));
      check(result);
      later(std::move(result));
    };
    caller_ = std::this_thread::get_id();
    auto result = storage_.guarded(method, std::optional<Result>(), [&] { return call(std::move(then)); });
    caller_ = std::thread::id();
    if (result) check(*result);
    return result;
  }

  /// Reads a state back only if it is the longest so far, so the check costs almost nothing.
  void check_state(std::string_view applied) {
    if (writes_later_ || applied.size() <= longest_state_bytes_ || !is_durable()) return;
    longest_state_bytes_ = applied.size();
    if (state() != applied)
      storage_.refuse_start_or_warn(
          "PartitionStorage::state does not return the state of the last apply, so a restart would lose data");
  }

  void check_memory(std::span<const StorageChange> changes) {
    if (storage_.bytes_until_memory_check_ <= 0) return;
    std::int64_t bytes = 0;
    for (const StorageChange& change : changes)
      bytes += static_cast<std::int64_t>(footprint_bytes({1, change.key.size() + change.value.size()}));
    if ((storage_.bytes_until_memory_check_ -= bytes) > 0) return;
    if (statistics().entries == 0) {
      storage_.bytes_until_memory_check_ = 1;
    } else if (storage_.memory_bytes() == 0) {
      storage_.rules_.report(
          "max_memory_bytes (--max-memory) limits nothing, because the storage's memory_bytes returns 0. Implement "
          "Storage::memory_bytes, or remove the limit");
    }
  }

  void check_scan(ScanCursor from, StorageScanResult& result) const {
    if (result.error) return;
    const ScanChunk& chunk = result.chunk;
    if (chunk.next <= from && chunk.next != kScanEnd) {
      storage_.fail(
          "PartitionStorage::scan has returned a ScanChunk::next that is not behind `from`, so the scan would never "
          "end");
      result = {.error = std::make_error_code(std::errc::io_error)};
      return;
    }
    const auto is_in_place = [&](const ScannedEntry& entry) {
      return entry.at == scan_position(scan_seed_, entry.key) && from <= entry.at && entry.at < chunk.next;
    };
    if (!std::ranges::all_of(chunk.entries, is_in_place)) {
      storage_.warn(
          "PartitionStorage::scan must set ScannedEntry::at to scan_position(scan_seed, key), from `from` up to "
          "ScanChunk::next. Copies and listings may lack entries");
    }
  }

  CheckedStorage& storage_;
  const std::uint64_t scan_seed_;
  std::atomic<std::thread::id> caller_;  ///< the thread that is inside a call
  std::size_t longest_state_bytes_ = 0;
  bool writes_later_ = false;
};

CheckedStorage::CheckedStorage(Storage& storage, BrokenRules& rules, std::uint64_t max_memory_bytes)
    : StorageDecorator(&storage),
      rules_(rules),
      bytes_until_memory_check_(
          storage.is_durable() ? 0 : static_cast<std::int64_t>(std::min(max_memory_bytes, kUncountedBytes))) {
  if (!storage.is_durable() && !storage.stored().empty())
    warn(
        "Storage::stored lists partitions, but Storage::is_durable is false, so the node starts empty and leaves them "
        "alone");
}

void CheckedStorage::find_unlisted(const ClusterMap& map, NodeId self) {
  std::vector<StoredPartitionId> listed = stored();
  std::ranges::sort(listed);
  for (StoredPartitionId id{map.table()}; id.partition < map.partitions.size(); ++id.partition) {
    if (!map.partitions[id.partition].is_held_by(self) || std::ranges::binary_search(listed, id)) continue;
    if (!open(id, {.scan_seed = map.settings.scan_seed})->state().empty()) unlisted_.push_back(id);
  }
  if (!unlisted_.empty())
    warn(
        "Storage::stored omits partitions that have a state, or an earlier node has used this object. The node has "
        "found its present copies, but cannot find "
        "older ones");
}

std::vector<StoredPartitionId> CheckedStorage::stored() const {
  std::vector<StoredPartitionId> all = inner().stored();
  all.append_range(unlisted_);
  return all;
}

void CheckedStorage::end_start() {
  is_starting_ = false;
  throw_if_broken();
}

void CheckedStorage::throw_if_broken() const {
  const base::Lock lock(mutex_);
  if (is_broken_) throw std::invalid_argument(failure_);
}

std::unique_ptr<PartitionStorage> CheckedStorage::open(const StoredPartitionId& partition,
                                                       const PartitionOptions& options) {
  const auto open_inner = [&] { return inner().open(partition, options); };
  auto opened = is_starting_ ? open_inner() : guarded("Storage::open", std::unique_ptr<PartitionStorage>(), open_inner);
  if (!opened) {
    fail("Storage::open has returned null");
    opened = placeholders_->open(partition, options);
  }
  auto checked = std::make_unique<Partition>(std::move(opened), *this, options.scan_seed);
  if (!is_broken_) check_opened(partition, *checked);
  if (is_starting_) throw_if_broken();
  return checked;
}

void CheckedStorage::check_opened(const StoredPartitionId& id, const PartitionStorage& partition) const {
  if (partition.is_durable() != is_durable()) {
    return refuse_start_or_warn(
        fmt::format("Storage::is_durable is {}, but PartitionStorage::is_durable is {}, so a restart would lose data",
                    is_durable(), partition.is_durable()));
  }
  if (is_starting_ && id == kNodeRecord && partition.state().empty() && std::ranges::contains(stored(), id))
    fail("Storage::stored lists the node's record, but its PartitionStorage::state is empty");
}

void CheckedStorage::fail(std::string_view mistake) const {
  is_broken_ = true;
  tell_failure(
      fmt::format("The node cannot use the program's storage: {}. Nothing was deleted. {}", mistake, kStorageCure));
}

void CheckedStorage::warn(std::string_view mistake) const {
  if (!is_broken_)
    rules_.report(fmt::format("the program's storage breaks its contract: {}. {}", mistake, kStorageCure));
}

void CheckedStorage::tell_failure(std::string message) const {
  const base::Lock lock(mutex_);
  if (!failure_.empty()) return;
  failure_ = message.empty() ? "The storage gives no reason" : std::move(message);
  if (handler_) handler_(failure_);
}

void CheckedStorage::on_failure(Function<void(std::string)> handler) {
  const bool has_handler = static_cast<bool>(handler);
  {
    const base::Lock lock(mutex_);
    handler_ = std::move(handler);
    if (handler_ && !failure_.empty()) handler_(failure_);
  }
  if (!has_handler) return inner().on_failure(nullptr);
  inner().on_failure([this](std::string message) { tell_failure(std::move(message)); });
}

std::error_code CheckedStorage::raise_format_for(std::uint16_t protocol) {
  return guarded("Storage::raise_format", std::make_error_code(std::errc::io_error),
                 [&] { return inner().raise_format_for(protocol); });
}

void CheckedStorage::scrub_files(std::uint64_t cursor, std::uint64_t bytes_per_s) {
  guarded("Storage::scrub_files", false, [&] {
    inner().scrub_files(cursor, bytes_per_s);
    return true;
  });
}

FileScrub CheckedStorage::file_scrub() const {
  // A scrub that has ended would verify the copies.
  return guarded("Storage::file_scrub", FileScrub{.is_running = true}, [this] { return inner().file_scrub(); });
}

std::string CheckedStorage::damage() const {
  return guarded("Storage::damage", std::string(), [this] { return inner().damage(); });
}

void CheckedStorage::note_copies_compared() {
  guarded("Storage::note_copies_compared", false, [this] {
    inner().note_copies_compared();
    return true;
  });
}

}  // namespace dht::node
