// StorageTester opens partitions of the storage under test, makes calls there and waits for the results.
//
// Thread rule: one thread, but calls may complete an `Answer` on any thread.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <dht/storage.h>
#include <dht/testing/storage_checks.h>

#include "check.h"

namespace dht::testing::checks {

template <typename Left, typename Right>
void require_same(const Left& left, const Right& right, std::string_view sentence) {
  require(left == right, sentence);
}

using Model = std::map<std::string, StoredEntry>;

/// The result of one call, inline or later. `result` ends the check if the call broke the contract.
template <typename Result>
class Answer {
 public:
  void given(Result result) {
    const std::lock_guard lock(mutex_);
    if (caller_ == std::this_thread::get_id()) wrong_ = "a call gave its result to `later` from inside itself";
    if (result_) wrong_ = "a call gave its result twice";
    result_ = std::move(result);
  }
  void begins() {
    const std::lock_guard lock(mutex_);
    caller_ = std::this_thread::get_id();
  }
  void returned(std::optional<Result> result) {
    const std::lock_guard lock(mutex_);
    caller_ = {};
    if (!result) return;
    if (result_) wrong_ = "a call that completed inline has called `later` as well";
    result_ = std::move(result);
    inline_ = true;
  }

  bool is_there() const {
    const std::lock_guard lock(mutex_);
    return result_.has_value();
  }
  bool was_inline() const {
    const std::lock_guard lock(mutex_);
    return inline_;
  }
  Result result() const {
    const std::lock_guard lock(mutex_);
    require(wrong_.empty(), wrong_);
    return *result_;
  }

 private:
  mutable std::mutex mutex_;
  std::optional<Result> result_;
  std::string_view wrong_;
  std::thread::id caller_;
  bool inline_ = false;
};

/// Shared with the handler, which may be called after the check has ended.
template <typename Result>
using AnswerOf = std::shared_ptr<Answer<Result>>;

/// Makes a call. `call` takes the handler for a late result, and returns an inline result.
template <typename Result, typename Call>
AnswerOf<Result> start(Call call) {
  auto answer = std::make_shared<Answer<Result>>();
  answer->begins();
  std::optional<Result> result = call([answer](Result later) { answer->given(std::move(later)); });
  answer->returned(std::move(result));
  return answer;
}

StorageChange put_change(std::string_view key, std::string_view value, Version version, ClusterId copy_of = {});
StorageChange erase_change(std::string_view key);
void apply_to_model(Model& model, std::span<const StorageChange> changes);
StorageStatistics statistics_of_model(const Model& model);
StoredEntry entry_of(std::string_view value, Version version, ClusterId copy_of = {});
/// A key of 8 to 59 arbitrary bytes, always the same for one number.
std::string numbered_key(std::uint64_t number);

inline constexpr ClusterId kCluster{0x7465'7374'6564'0001U};

class StorageTester {
 public:
  explicit StorageTester(StorageSubject& subject) : subject_(subject) {}
  /// Closes the partitions while the storage still exists.
  ~StorageTester() = default;

  Storage& storage() { return subject_.storage(); }
  StorageSubject& subject() { return subject_; }
  PartitionStorage& partition(PartitionId partition = 0, ClusterId cluster = kCluster);
  void close(PartitionId partition = 0, ClusterId cluster = kCluster) { open_.erase({cluster, partition}); }
  void reopen();
  /// Crashes the storage and opens it again.
  void crash();

  template <typename Result>
  Result wait(const AnswerOf<Result>& answer) {
    require(subject_.run_until([&answer] { return answer->is_there(); }), "a call has not completed");
    return answer->result();
  }

  // These wait for the result of the call. All but `try_apply` end the check if the call fails.
  std::error_code try_apply(PartitionStorage& partition, std::span<const StorageChange> changes,
                            std::string_view state = {});
  void apply(PartitionStorage& partition, std::span<const StorageChange> changes, std::string_view state = {});
  void put(PartitionStorage& partition, std::string_view key, std::string_view value, Version version = 1,
           ClusterId copy_of = {});
  void erase(PartitionStorage& partition, std::string_view key);
  std::optional<StoredEntry> get(PartitionStorage& partition, std::string_view key);
  std::optional<StoredEntry> get_version(PartitionStorage& partition, std::string_view key);
  ScanChunk scan(PartitionStorage& partition, ScanCursor from, std::size_t max_bytes);
  std::vector<std::string> expired(PartitionStorage& partition, std::uint64_t up_to_ms, std::size_t most = 1000);
  /// Passes the whole partition once with `scan_unread`, and returns the keys that it gives.
  std::set<std::string> unread(PartitionStorage& partition, std::size_t max_bytes = 100);
  void drop(PartitionStorage& partition);
  void sync(PartitionStorage& partition, SyncPurpose purpose = SyncPurpose::role);

  /// Applies a batch that the storage may take or refuse. True if it refuses inline, and still works.
  bool refuses(PartitionStorage& partition, std::span<const StorageChange> changes);

  /// Reads all entries by a scan in chunks. Entries that come twice must be equal.
  Model contents(PartitionStorage& partition, std::size_t max_bytes = 4096);
  /// Ends the check unless reads, scans and statistics agree with the model.
  void require_shows(PartitionStorage& partition, const Model& model);

 private:
  StorageSubject& subject_;
  std::map<StoredPartitionId, std::unique_ptr<PartitionStorage>> open_;
};

// These do not wait for the result.
AnswerOf<StorageWriteResult> start_apply(PartitionStorage& partition, std::span<const StorageChange> changes,
                                         std::string_view state = {});
AnswerOf<StorageWriteResult> start_sync(PartitionStorage& partition, SyncPurpose purpose = SyncPurpose::role);
AnswerOf<StorageWriteResult> start_drop(PartitionStorage& partition);
AnswerOf<StorageReadResult> start_get(PartitionStorage& partition, std::string_view key);
AnswerOf<StorageScanResult> start_scan(PartitionStorage& partition, ScanCursor from, std::size_t max_bytes);

/// Runs one check of the storage. Returns a sentence about what is wrong, or nullopt.
template <void (*Body)(StorageTester&)>
std::optional<std::string> run_body(StorageSubject& subject) {
  return failure_of([&subject] {
    StorageTester tester(subject);
    Body(tester);
  });
}

std::span<const StorageCheck> entry_checks();
std::span<const StorageCheck> scan_checks();
std::span<const StorageCheck> expiry_checks();
std::span<const StorageCheck> eviction_checks();
std::span<const StorageCheck> partition_checks();
std::span<const StorageCheck> call_checks();
std::span<const StorageCheck> durable_checks();
std::span<const StorageCheck> crash_checks();
std::span<const StorageCheck> width_checks();
std::span<const StorageCheck> torn_batch_checks();

}  // namespace dht::testing::checks
