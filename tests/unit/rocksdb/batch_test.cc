// The open batch and the cache of entries: every call sees all earlier changes, and a crash keeps what was synced.
#include <algorithm>
#include <array>
#include <random>
#include <thread>
#include <vector>

#include "../../seeds.h"
#include "trial.h"

namespace dht::testing {
namespace {

using EntriesByKey = std::map<std::string, StoredEntry>;

std::error_code apply_all(PartitionStorage& partition, std::span<const StorageChange> changes, std::string_view state) {
  const auto call = [&](StorageWriteHandler later) { return partition.apply(changes, state, std::move(later)); };
  return await<StorageWriteResult>(call).error;
}

EntriesByKey scanned_entries(PartitionStorage& partition) {
  const StorageScanResult scanned = scan(partition);
  REQUIRE_FALSE(scanned.error);
  EntriesByKey entries;
  for (const ScannedEntry& found : scanned.chunk.entries)
    entries[found.key] = found.entry;
  return entries;
}

/// A partition, and the entries that it must have.
struct ModelledPartition {
  void change_some(std::mt19937_64& random) {
    std::array<std::string, 3> keys;
    std::array<StoredEntry, 3> made;
    std::vector<StorageChange> changes;
    for (std::size_t i = 0, count = 1 + random() % keys.size(); i < count; ++i) {
      keys.at(i) = random_key(random);
      // Some values are too large for the cache, and a few for an inline write.
      const std::size_t bytes = random() % 200 == 0 ? 1 << 20 : random() % 30 == 0 ? 20'000 : random() % 3 * 100;
      made.at(i) = {Value(std::string(bytes, 'v')), random() | 1, {}, random() % 3 * 1000};
      changes.push_back(put_of(keys.at(i), made.at(i)));
      entries[keys.at(i)] = made.at(i);
      if (random() % 3 != 0) continue;
      changes.back() = {.kind = StorageChange::Kind::erase, .key = keys.at(i)};
      entries.erase(keys.at(i));
    }
    REQUIRE_FALSE(apply_all(*stored, changes, "state"));
  }
  void check_key(const std::string& key) const {
    const StorageReadResult read = get(*stored, key);
    REQUIRE_FALSE(read.error);
    REQUIRE((read.entry == (entries.contains(key) ? std::optional(entries.at(key)) : std::nullopt)));
  }
  void check_all() const {
    const auto expired = [&](StorageScanHandler later) { return stored->scan_expired(1000, 999, std::move(later)); };
    REQUIRE(std::ssize(await<StorageScanResult>(expired).chunk.entries) ==
            std::ranges::count(entries, 1000U, [](const auto& entry) { return entry.second.expires_at_ms; }));
    REQUIRE((scanned_entries(*stored) == entries));
    StorageStatistics statistics;
    for (const auto& [key, entry] : entries)
      statistics += {1, key.size() + entry.value.size()};
    REQUIRE((stored->statistics() == statistics));
  }
  static std::string random_key(std::mt19937_64& random) { return "key" + std::to_string(random() % 40); }

  std::unique_ptr<PartitionStorage> stored;
  EntriesByKey entries;
};

TEST_CASE("batches: reads, scans and statistics see all changes, with a cache of any size") {
  for (std::uint64_t seed = 0; seed < std::max<std::uint64_t>(seeds(12), 3); ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    Trial trial;
    trial.options.cache_bytes = std::array<std::uint64_t, 3>{0, 60'000, 8 << 20}.at(seed % 3);
    trial.options.sync_answers = seed % 4 != 3;
    trial.open();
    std::array<ModelledPartition, 3> partitions;
    for (int step = 0; step < 3000; ++step) {
      const auto id = static_cast<PartitionId>(random() % partitions.size());
      ModelledPartition& partition = partitions.at(id);
      if (!partition.stored) partition.stored = trial.partition(id);
      const std::uint64_t dice = random() % 200;
      if (dice < 90) {
        partition.change_some(random);
      } else if (dice < 190) {
        partition.check_key(ModelledPartition::random_key(random));
      } else if (dice < 194) {
        partition.check_all();
      } else if (dice < 197) {
        REQUIRE_FALSE(sync(*partition.stored));
      } else if (dice < 199) {
        partition.stored.reset();
      } else {
        const auto drop = [&](StorageWriteHandler later) { return partition.stored->drop(std::move(later)); };
        REQUIRE_FALSE(await<StorageWriteResult>(drop).error);
        partition.entries.clear();
      }
    }
  }
}

TEST_CASE("batches: a write that has failed is not read from the cache") {
  Trial trial;
  trial.open();
  const auto partition = trial.partition();
  trial.files().fail(FaultFileSystem::Action::sync, ".log", rocksdb::IOStatus::IOError("injected"));
  REQUIRE_FALSE(put(*partition, "k", "v"));
  REQUIRE(sync(*partition));
  CHECK(get(*partition, "k").error);
}

TEST_CASE("batches: a write that comes during a sync is not confirmed by that sync") {
  Trial trial;
  trial.open();
  {
    const auto partition = trial.partition();
    REQUIRE_FALSE(put(*partition, "first", "v"));
    REQUIRE_FALSE(sync(*partition, SyncPurpose::answer));
    trial.files().hold(FaultFileSystem::Action::sync, ".log");
    REQUIRE_FALSE(put(*partition, "second", "v"));
    REQUIRE_FALSE(partition->sync(SyncPurpose::answer, nullptr));
    while (!trial.files().is_holding())
      std::this_thread::yield();
    REQUIRE_FALSE(put(*partition, "third", "v"));
    trial.files().release();
    REQUIRE_FALSE(sync(*partition, SyncPurpose::answer));
  }
  trial.crash(true);
  trial.open();
  CHECK(scanned_entries(*trial.partition()).size() == 3);
}

TEST_CASE("batches: reads that wait for a stalled batch do not delay other reads") {
  Trial trial;
  trial.options.read_threads = 1;
  trial.tuning.write_buffer_bytes = std::size_t{64} << 10;
  trial.open();
  REQUIRE_FALSE(put(*trial.partition(1), "on disk", "v"));
  REQUIRE(trial.rocks().Flush({}).ok());
  trial.close();
  trial.open();
  const auto partition = trial.partition();
  const auto other = trial.partition(1);
  trial.files().hold(FaultFileSystem::Action::write, ".sst");
  // Too large for the cache. RocksDB stops writes when its three write buffers are full.
  const std::string value(20'000, 'v');
  std::string key;
  for (std::uint64_t written = 0, i = 0; i == 0 || trial.rocks().GetLatestSequenceNumber() > written; ++i) {
    written = trial.rocks().GetLatestSequenceNumber();
    key = std::to_string(i);
    REQUIRE_FALSE(put(*partition, key, value));
  }
  std::promise<StorageReadResult> stalled;
  REQUIRE_FALSE(partition->get(key, [&](StorageReadResult read) { stalled.set_value(std::move(read)); }));
  CHECK(get(*other, "on disk").entry);
  trial.files().release();
  CHECK(stalled.get_future().get().entry);
}

TEST_CASE("batches: a power cut at any byte of a batch keeps the synced writes, and no part of a call") {
  namespace fs = std::filesystem;
  Trial trial;
  trial.open();
  const auto write_round = [&trial](const std::string& round) {
    for (PartitionId id = 0; id < 2; ++id) {
      const auto partition = trial.partition(id);
      const std::array<StorageChange, 2> both{
          {{StorageChange::Kind::put, "a", round, 1}, {StorageChange::Kind::put, "b", round, 1}}};
      REQUIRE_FALSE(apply_all(*partition, both, round));
    }
    REQUIRE_FALSE(sync(*trial.partition(), SyncPurpose::answer));
    return files_in(trial.path());
  };
  const auto synced = write_round("old");
  const auto written = write_round("new");
  const std::string log = trial.newest_log().filename();
  trial.crash();
  std::string state;
  for (std::size_t lost = written.at(log).size() - synced.at(log).size() + 1; lost-- > 0;) {
    if (kHasSanitizer && lost % 16 != 0) continue;
    CAPTURE(lost);
    fs::remove_all(trial.path());
    fs::create_directory(trial.path());
    for (const auto& [name, bytes] : synced)
      write_file(trial.path() / name, bytes);
    write_file(trial.path() / log, std::string_view(written.at(log)).substr(0, written.at(log).size() - lost));
    trial.open();
    for (PartitionId id = 0; id < 2; ++id) {
      const auto partition = trial.partition(id);
      state = partition->state();
      const StoredEntry entry{Value(state), 1};
      CHECK((state == "old" || state == "new"));
      CHECK((scanned_entries(*partition) == EntriesByKey{{"a", entry}, {"b", entry}}));
    }
    trial.close();
  }
  CHECK(state == "new");
}

TEST_CASE("single entries get half of the cache, but nothing that the indexes of large data need") {
  CHECK(rocks::entry_cache_bytes(1000, 0) == 500);
  CHECK(rocks::entry_cache_bytes(1000, 20'000) == 200);
  CHECK(rocks::entry_cache_bytes(1000, 900'000) == 0);
}

TEST_CASE("the caches of entries stay within their budget, keep what is read, and make room for a late partition") {
  constexpr std::uint64_t kLimitBytes = 200'000;
  rocks::EntryCacheBudget budget{kLimitBytes};
  const base::ScanOrder order(0);
  const std::string value(100, 'v');
  const auto add = [&](rocks::EntryCache& cache, const std::string& key) { cache.put(order(key), {key, value, 1}); };
  {
    rocks::EntryCache early(budget, 0);
    add(early, "hot");
    for (int i = 0; i < 10'000; ++i) {
      REQUIRE(early.find(order("hot"), "hot") != nullptr);
      add(early, std::to_string(i));
      REQUIRE(budget.used.bytes() < kLimitBytes + 4096);
    }
    CHECK(budget.used.bytes() > kLimitBytes * 9 / 10);
    rocks::EntryCache late(budget, 0);
    for (int i = 10'000; i < 20'000; ++i) {
      add(early, std::to_string(i));
      add(late, std::to_string(i));
    }
    CHECK(late.entries() > early.entries() * 3 / 4);
  }
  CHECK(budget.used.bytes() == 0);
}

}  // namespace
}  // namespace dht::testing
