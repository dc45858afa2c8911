// The storage checks refuse storages with one mistake each, and accept what dht/storage.h allows.
#include <algorithm>
#include <atomic>
#include <future>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include <dht/storage_decorator.h>
#include <dht/testing/manual_scheduler.h>
#include <dht/testing/simulated_disk.h>
#include <dht/testing/storage_checks.h>

namespace dht::testing::wrong_storages {
namespace {

enum class Quirk : std::uint8_t {
  version_as_double,
  expiry_in_32_bits,
  copy_of_in_63_bits,
  cluster_in_63_bits,
  state_of_64_kib,
  hides_records,
  denies_durability,
  unsorted_chunks,
  throws,
  opens_null,
  commits_in_halves,
  commits_at_once,  ///< allowed
  takes_long_keys,  ///< allowed
};

constexpr std::uint64_t kLow63Bits = ~std::uint64_t{0} >> 1U;

/// Lets a crash happen in the middle of the second `apply` of another thread, whatever the threads' speeds.
class CrashPoint {
 public:
  void pass() {
    if (std::this_thread::get_id() == test_thread_ || ++passes_ != 2) return;
    reached_.set_value();
    crashed_.get_future().wait();
  }
  void crash(SimulatedDisk& disk) {
    if (passes_ != 0) reached_.get_future().wait();
    disk.crash();
    crashed_.set_value();
  }

 private:
  const std::thread::id test_thread_ = std::this_thread::get_id();
  std::atomic<int> passes_ = 0;
  std::promise<void> reached_;
  std::promise<void> crashed_;
};

class QuirkyPartition final : public PartitionStorageDecorator {
 public:
  QuirkyPartition(std::unique_ptr<PartitionStorage> right, Quirk quirk, CrashPoint& crash_point)
      : PartitionStorageDecorator(std::move(right)), quirk_(quirk), crash_point_(crash_point) {}

  std::optional<StorageWriteResult> apply(std::span<const StorageChange> given, std::string_view state,
                                          StorageWriteHandler /*later*/) override {
    if (quirk_ == Quirk::throws) throw std::runtime_error("database is locked");
    if (quirk_ == Quirk::state_of_64_kib) state = state.substr(0, 65'536);
    std::vector<StorageChange> changes(given.begin(), given.end());
    for (StorageChange& change : changes) {
      if (quirk_ == Quirk::version_as_double)
        change.version = static_cast<Version>(static_cast<double>(change.version));
      if (quirk_ == Quirk::expiry_in_32_bits) change.expires_at_ms &= 0xffff'ffffU;
      if (quirk_ == Quirk::copy_of_in_63_bits) change.copy_of.value &= kLow63Bits;
      if (quirk_ == Quirk::takes_long_keys) change.key = change.key.substr(0, kMaxKeyBytes);
    }
    if (quirk_ == Quirk::commits_in_halves) commit(given.first(given.size() / 2), state);
    crash_point_.pass();
    return commit(changes, state);
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override {
    auto scanned = inner().scan(from, max_bytes, std::move(later));
    if (quirk_ == Quirk::unsorted_chunks) std::ranges::reverse(scanned->chunk.entries);
    return scanned;
  }
  bool is_durable() const noexcept override { return quirk_ != Quirk::denies_durability; }

 private:
  std::optional<StorageWriteResult> commit(std::span<const StorageChange> changes, std::string_view state) {
    const auto written = inner().apply(changes, state, nullptr);
    inner().sync(SyncPurpose::role, nullptr);
    return written;
  }

  const Quirk quirk_;
  CrashPoint& crash_point_;
};

class QuirkyStorage final : public StorageDecorator {
 public:
  QuirkyStorage(std::unique_ptr<Storage> right, Quirk quirk) : StorageDecorator(std::move(right)), quirk_(quirk) {}

  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& given, const PartitionOptions& options) override {
    if (quirk_ == Quirk::opens_null) return nullptr;
    StoredPartitionId id = given;
    if (quirk_ == Quirk::cluster_in_63_bits) id.cluster.value &= kLow63Bits;
    return std::make_unique<QuirkyPartition>(inner().open(id, options), quirk_, crash_point);
  }
  bool is_durable() const noexcept override { return quirk_ != Quirk::denies_durability; }
  std::vector<StoredPartitionId> stored() const override {
    if (!is_durable()) return {};
    std::vector<StoredPartitionId> all = inner().stored();
    if (quirk_ == Quirk::hides_records) std::erase(all, kNodeRecord);
    return all;
  }

  CrashPoint crash_point;

 private:
  const Quirk quirk_;
};

class QuirkySubject final : public StorageSubject {
 public:
  explicit QuirkySubject(Quirk quirk) : quirk_(quirk) { QuirkySubject::reopen(); }

  Storage& storage() override { return *storage_; }
  void reopen() override {
    storage_.reset();
    storage_.emplace(disk_.open(scheduler_, {}), quirk_);
  }
  bool crash() override {
    storage_->crash_point.crash(disk_);
    return true;
  }
  bool can_crash_during_calls() const override { return true; }

 private:
  const Quirk quirk_;
  ManualScheduler scheduler_;
  SimulatedDisk disk_{1};
  std::optional<QuirkyStorage> storage_;
};

/// Runs the check whose name contains `name`.
void check_finding(Quirk quirk, std::string_view name, std::string_view expected) {
  std::string found;
  for (const StorageCheck& check : storage_checks()) {
    if (check.name.find(name) == std::string_view::npos) continue;
    QuirkySubject subject(quirk);
    if (applies(check, subject, true)) found += check.run(subject).value_or("passed");
  }
  CHECK_MESSAGE(found.find(expected) != std::string::npos, name << ": " << found);
}

TEST_CASE("the storage checks refuse wrong storages") {
  using enum Quirk;
  check_finding(version_as_double, "numbers of an entry", "`version` has lost");
  check_finding(expiry_in_32_bits, "numbers of an entry", "`expires_at_ms` has lost");
  check_finding(copy_of_in_63_bits, "numbers of an entry", "`copy_of` has lost");
  check_finding(cluster_in_63_bits, "cluster id", "share a partition");
  check_finding(state_of_64_kib, "1 MiB", "cut off");
  check_finding(hides_records, "records of the node", "cluster id is zero");
  check_finding(denies_durability, "says that it is durable", "`is_durable` is false");
  check_finding(unsorted_chunks, "scan_position", "not sorted");
  check_finding(throws, "empty value", "database is locked");
  check_finding(opens_null, "empty value", "returned null");
  check_finding(commits_in_halves, "whole batch", "a crash inside `apply`");
}

TEST_CASE("the storage checks accept what the contract allows") {
  check_finding(Quirk::commits_at_once, "whole batch", "passed");
  check_finding(Quirk::takes_long_keys, "cannot be stored", "passed");
  check_finding(Quirk::takes_long_keys, "refused changes no end", "passed");
}

}  // namespace
}  // namespace dht::testing::wrong_storages
