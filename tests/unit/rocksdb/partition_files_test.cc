// Table files that end with their partition, and the compactions of single partitions.
#include <algorithm>
#include <random>

#include <rocksdb/perf_context.h>

#include "copy_source.h"
#include "rocksdb_version.h"
#include "upkeep/partition_compaction.h"

namespace dht::testing {
namespace {

struct PartitionFilesTrial : Trial {
  static constexpr PartitionId kPartitions = 8;
  static constexpr std::uint64_t kKeys = 40;

  PartitionFilesTrial() {
    ingest_small_copies(*this);
    tuning.check_space_each = std::chrono::milliseconds(2);
    tuning.reclaim = {.quiet_time = std::chrono::milliseconds(2), .min_bytes = 10'000};
  }
  /// Each partition has one file on the last level.
  void fill(PartitionId partitions = kPartitions) {
    open();
    for (PartitionId id = 0; id < partitions; ++id)
      REQUIRE_FALSE(CopySource(kKeys, id).send_rest(*partition(id)));
  }
  std::size_t count_large_files() {
    std::vector<rocksdb::LiveFileMetaData> all;
    rocks().GetLiveFilesMetaData(&all);
    return static_cast<std::size_t>(std::ranges::count_if(all, [](const auto& file) { return file.size > 30'000; }));
  }
  std::uint64_t count_tombstones(PartitionId id) {
    const auto take = [](std::string_view, std::string_view) { return true; };
    const StoredPartitionId name{ClusterId{1}, id};
    rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
    rocksdb::get_perf_context()->Reset();
    REQUIRE(rocks::scan_range(rocks(), rocks::entries_from(name, 0), rocks::entries_end(name), take).ok());
    return rocksdb::get_perf_context()->internal_delete_skipped_count;
  }
};

TEST_CASE("partition files: only few partitions of some size, or large ones, get files of their own") {
  constexpr std::uint64_t kMebibyte = std::uint64_t{1} << 20U;
  const auto splits = [](std::uint64_t partitions, std::uint64_t bytes_each, std::uint64_t open_files = 65'536,
                         std::uint64_t manifest_bytes = 0) {
    rocks::FileBoundaries boundaries(rocks::Tuning{}.partition_file_bytes);
    boundaries.fit({partitions * bytes_each, partitions, open_files, manifest_bytes});
    return boundaries.splits_partitions();
  };
  CHECK(splits(1024, kMebibyte));
  CHECK_FALSE(splits(0, 0));
  CHECK_FALSE(splits(1024, kMebibyte / 4));
  CHECK_FALSE(splits(16'384, 10 * kMebibyte));
  CHECK_FALSE(splits(1024, 10 * kMebibyte, 2000));
  CHECK(splits(1024, 64 * kMebibyte, 2000));
  CHECK(splits(1024, kMebibyte, 65'536, 64 * kMebibyte) == !DHT_ROCKSDB_BEFORE(7, 10));
}

TEST_CASE_FIXTURE(PartitionFilesTrial,
                  "partition files: a compaction keeps large partitions apart, and merges small ones") {
  fill();
  for (const std::size_t expected : {std::size_t{kPartitions}, std::size_t{1}}) {
    close();
    open();
    rocksdb::CompactRangeOptions all;
    all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    REQUIRE(rocks().CompactRange(all, nullptr, nullptr).ok());
    CHECK(count_large_files() == expected);
    tuning.partition_file_bytes *= 10;
  }
}

TEST_CASE_FIXTURE(PartitionFilesTrial, "partition files: a drop rewrites no neighbour, and the partition can return") {
  tuning.table_file_bytes = std::uint64_t{48} << 10U;  // so that there is a level above the last one
  fill();
  const std::set<std::filesystem::path> before = table_files(path());
  REQUIRE(before.size() == kPartitions);
  for (PartitionId id = 0; id < kPartitions; ++id)
    REQUIRE_FALSE(put(*partition(id), "newer", "v"));
  for (const PartitionId id : {2U, 5U}) {
    REQUIRE_FALSE(drop(*partition(id)));
    require_eventually([&] { return partition(id)->expect_chunk(); });
  }
  REQUIRE(count_large_files() == kPartitions - 2);
  close();
  CHECK(std::ranges::count_if(table_files(path()), [&](const auto& file) { return before.contains(file); }) ==
        kPartitions - 2);

  open();
  CopySource source(kKeys, 99);
  REQUIRE_FALSE(source.send_rest(*partition(2)));
  CHECK(count_large_files() == kPartitions - 1);
  source.check(*partition(2));
}

TEST_CASE("partition files: a crash at any step of the freeing neither loses an entry nor brings one back") {
  bool is_freed = false;
  for (std::uint64_t steps = 0; !is_freed; ++steps) {
    CAPTURE(steps);
    PartitionFilesTrial trial;
    trial.tuning.table_file_bytes = std::uint64_t{32} << 10U;
    trial.tuning.reclaim = {};
    trial.fill(4);
    CopySource returned(5, 99);
    REQUIRE_FALSE(drop(*trial.partition(2)));
    REQUIRE_FALSE(returned.send_rest(*trial.partition(2)));
    trial.close();
    {
      rocks::Database database(trial.options, trial.tuning);
      trial.files().freeze_after(steps);
      is_freed = rocks::compact_partitions(database.rocks(), database.file_boundaries(), {},
                                           std::vector{StoredPartitionId{ClusterId{1}, 2}}, [](auto) { return true; });
      trial.files().freeze();
    }
    trial.files().thaw(true);
    CHECK(trial.open().damage() == "");
    returned.check(*trial.partition(2));
    for (const PartitionId id : {1U, 3U})
      CopySource(PartitionFilesTrial::kKeys, id).check(*trial.partition(id));
  }
}

TEST_CASE_FIXTURE(PartitionFilesTrial,
                  "partition files: tombstones that slow scans are compacted, although they free little") {
  tuning.write_buffer_bytes = std::size_t{32} << 20U;
  tuning.reclaim.min_bytes = 1'000'000;
  tuning.reclaim.first_levels_bytes = 1'000'000;
  PartitionId queues = 1;
  open();
  SUBCASE("of one partition beside much data") {
    REQUIRE_FALSE(put(*partition(1), "large", std::string(20'000'000, 'v')));
  }
  SUBCASE("of many partitions") { queues = 100; }
  for (PartitionId id = 0; id < queues; ++id) {
    const auto queue = partition(id);
    REQUIRE_FALSE(put(*queue, "stays", "v"));
    for (PartitionId job = 0; job < 1000 / queues; ++job) {
      REQUIRE_FALSE(put(*queue, std::to_string(job), "v"));
      REQUIRE_FALSE(change(*queue, {.kind = StorageChange::Kind::erase, .key = std::to_string(job)}));
    }
  }
  REQUIRE(count_tombstones(0) >= 1000 / queues);
  require_eventually([&] {
    for (PartitionId id = 0; id < queues; ++id)
      REQUIRE(scan(*partition(id)).chunk.entries.size() == 1);
    return count_tombstones(0) + count_tombstones(queues - 1) == 0;
  });
}

TEST_CASE("restarts with few writes between them leave the large table files alone") {
  Trial trial;
  const auto run_with = [&](const std::string& key, const std::string& value) {
    trial.open();
    {
      const auto partition = trial.partition();
      REQUIRE_FALSE(put(*partition, key, value));
      REQUIRE_FALSE(sync(*partition));
    }
    trial.close();
  };
  const auto table_files = [&] {
    auto files = files_in(trial.path());
    std::erase_if(files, [](const auto& file) { return !file.first.ends_with(".sst"); });
    return files;
  };
  std::string large(2 << 20, ' ');
  std::ranges::generate(large, std::minstd_rand(1));
  run_with("large", large);
  run_with("0", "small");
  const std::string large_file = table_files().begin()->first;
  for (int start = 1; start < 9; ++start) {
    run_with(std::to_string(start), "small");
    CHECK(table_files().contains(large_file));
    CHECK(table_files().size() < 4);
  }
  trial.open();
  CHECK(scan(*trial.partition()).chunk.entries.size() == 10);
}

}  // namespace
}  // namespace dht::testing
