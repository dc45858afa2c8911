// StorageCalls: calls the replica's storage. If a call completes later, the replica's work continues in a later step.
//
//   if (auto read = calls.get(key)) { ...goes on at once... }
//   else calls.await<StorageReadResult>([...](StorageReadResult read, ReplicaActions& effects) { ...later... });
//
// If a call returns nullopt, call `await` in the same step. The completion cannot come before `await`, because it needs
// the owner's lock. If a call completes inline, this class allocates no memory.
//
// Thread rule: guarded by the replica's lock. Completions on other threads take this lock, too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <utility>

#include <dht/error.h>
#include <dht/function.h>
#include <dht/storage.h>
#include <dht/types.h>

#include "base/accounting/request_memory.h"
#include "base/assert.h"
#include "base/fetch.h"
#include "replica/prefix_index.h"
#include "replica/replica_actions.h"
#include "replica/replica_runner.h"

namespace dht::replica {

class StorageCalls {
 public:
  template <typename Result>
  using Continuation = Function<void(Result, ReplicaActions&)>;

  StorageCalls(PartitionId partition, std::unique_ptr<PartitionStorage> storage, ReplicaRunner& runner,
               CopyOwner& owner, IndexContext* indexes = nullptr, std::uint64_t scan_seed = 0)
      : partition_(partition), runner_(runner), owner_(owner), storage_(std::move(storage)) {
    DHT_ASSERT(storage_ != nullptr);
    if (indexes != nullptr) index_ = std::make_unique<PrefixIndex>(*indexes, scan_seed, statistics().entries != 0);
  }
  StorageCalls(const StorageCalls&) = delete;
  StorageCalls& operator=(const StorageCalls&) = delete;

  std::optional<StorageReadResult> get(std::string_view key) {
    auto result = storage_->get(key, later<StorageReadResult>());
    if (result) note_error(result->error);
    return result;
  }
  std::optional<StorageReadResult> get_version(std::string_view key) {
    auto result = storage_->get_version(key, later<StorageReadResult>());
    if (result) note_error(result->error);
    return result;
  }
  std::optional<StorageReadResult> get_from_memory(std::string_view key) {
    auto result = storage_->get_from_memory(key);
    if (!result || !result->error) return result;
    note_error(result->error);
    may_get_from_memory_ = result->error != std::errc::operation_not_supported;
    return std::nullopt;
  }
  bool may_get_from_memory() const noexcept { return may_get_from_memory_; }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state) {
    auto result = storage_->apply(changes, state, later<StorageWriteResult>());
    // After an error that comes later, the whole storage has failed.
    if (index_ && !(result && result->error)) index_->note(changes);
    return result;
  }
  std::optional<StorageWriteResult> sync(SyncPurpose purpose) {
    return storage_->sync(purpose, later<StorageWriteResult>());
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes) {
    auto result = storage_->scan(from, max_bytes, later<StorageScanResult>());
    if (result) note_error(result->error);
    return result;
  }
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most) {
    auto result = storage_->scan_expired(up_to_ms, most, later<StorageScanResult>());
    if (result) note_error(result->error);
    return result;
  }
  std::optional<StorageScanResult> scan_unread(ScanCursor from, std::size_t max_bytes) {
    return storage_->scan_unread(from, max_bytes, later<StorageScanResult>());
  }
  std::optional<StorageWriteResult> drop() {
    auto result = storage_->drop(later<StorageWriteResult>());
    if (index_ && !(result && result->error)) index_->note_drop();
    has_hole_ = false;
    return result;
  }
  /// Like `PartitionStorage::scan_filtered`, with the index if it helps. No entry may change until it completes.
  std::optional<StorageScanResult> scan_filtered(const ScanFilter& filter, ScanCursor from, std::size_t max_bytes);
  /// Scans further entries for the index. Returns false if none are left, or if such a scan is in flight.
  bool fill_index(std::size_t max_bytes);

  /// Loads the storage object into the caches before it is called.
  void fetch_ahead() const noexcept { base::fetch(storage_.get(), base::kCacheLine); }
  void expect(PartitionStorage::ExpectedKey& expected, unsigned step) const noexcept {
    storage_->expect(expected, step);
  }
  bool expect_chunk() noexcept { return storage_->expect_chunk(); }

  /// Runs `continuation` with the result of the latest storage call, when that call completes.
  template <typename Result>
  void await(Continuation<Result> continuation) {
    const bool is_new = awaited<Result>().emplace(last_ticket_, std::move(continuation)).second;
    DHT_ASSERT(is_new);
  }

  /// True if a client's change of this size must not be made now, because it could overflow the queue to a backup. That
  /// would cost the partition its backup.
  bool must_refuse(std::size_t changed_bytes) const {
    return changed_bytes > kSmallRequestBytes && runner_.has_congested_backup(partition_);
  }

  ReplicaRunner& runner() const noexcept { return runner_; }
  /// True if a read has met damage.
  bool has_hole() const noexcept { return has_hole_; }
  /// For damage that the storage has not noticed.
  void note_hole() noexcept { has_hole_ = true; }
  bool is_idle() const noexcept {
    return std::apply([](const auto&... maps) { return (maps.empty() && ...); }, awaited_);
  }
  StorageStatistics statistics() const { return storage_->statistics(); }
  bool is_durable() const noexcept { return storage_->is_durable(); }
  std::string state() const { return storage_->state(); }
  std::uint64_t next_expiry_ms() const noexcept { return storage_->next_expiry_ms(); }
  std::uint64_t expiring_entries() const { return storage_->expiring_entries(); }

  /// Returns the storage. `is_idle()` must be true, and this object must not be used afterwards.
  std::unique_ptr<PartitionStorage> release() {
    DHT_ASSERT(is_idle());
    return std::move(storage_);
  }

 private:
  using Ticket = std::uint64_t;
  template <typename Result>
  using Awaited = std::unordered_map<Ticket, Continuation<Result>>;

  struct IndexedScan;

  void note_error(const std::error_code& error) noexcept {
    if (error && error == Errc::corrupt) has_hole_ = true;
  }
  std::optional<StorageScanResult> continue_scan(IndexedScan job);

  template <typename Result>
  Awaited<Result>& awaited() {
    return std::get<Awaited<Result>>(awaited_);
  }

  template <typename Result>
  Function<void(Result)> later() {
    return [this, &runner = runner_, &owner = owner_, partition = partition_,
            ticket = ++last_ticket_](Result result) mutable {
      runner.reenter(partition, [this, &owner, ticket, result = std::move(result)](CopyOwner& replica,
                                                                                   ReplicaActions& effects) mutable {
        // Ignore the result if another replica of this partition has replaced the owner.
        if (&replica == &owner) resume(ticket, std::move(result), effects);
      });
    };
  }

  template <typename Result>
  void resume(Ticket ticket, Result result, ReplicaActions& effects) {
    auto found = awaited<Result>().extract(ticket);
    if (found.empty()) return;
    note_error(result.error);
    found.mapped()(std::move(result), effects);
    owner_.after_storage_call(effects);
  }

  PartitionId partition_;
  ReplicaRunner& runner_;
  CopyOwner& owner_;
  Ticket last_ticket_ = 0;
  std::unique_ptr<PrefixIndex> index_;  ///< null if no prefix is indexed
  bool is_filling_index_ = false;
  bool has_hole_ = false;
  bool may_get_from_memory_ = true;
  std::tuple<Awaited<StorageReadResult>, Awaited<StorageWriteResult>, Awaited<StorageScanResult>> awaited_;
  std::unique_ptr<PartitionStorage> storage_;  // last member: destroyed first, with the handlers that it still has
};

}  // namespace dht::replica
