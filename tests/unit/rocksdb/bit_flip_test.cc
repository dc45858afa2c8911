// Flipped bits all over a directory with several levels of table files: each result is right, or is an error.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <vector>

#include <dht/error.h>
#include <dht/node.h>

#include "damaged_files.h"

namespace dht::testing {
namespace {

constexpr PartitionId kFlippedPartitions = 4;
using Contents = std::map<std::string, StoredEntry>;

/// Fills a directory in which newer files hide overwritten, erased and dropped entries of older files.
std::vector<Contents> fill_levels(Trial& trial) {
  use_small_files(trial);
  trial.open();
  std::vector<Contents> contents(kFlippedPartitions);
  std::mt19937_64 random(1);
  Version version = 0;
  const auto write_some = [&](PartitionId id, int count) {
    const auto partition = trial.partition(id);
    for (int i = 0; i < count; ++i) {
      const std::string key = "key " + std::to_string(random() % 300);
      if (random() % 5 == 0) {
        contents[id].erase(key);
        REQUIRE_FALSE(change(*partition, {.kind = StorageChange::Kind::erase, .key = key}));
        continue;
      }
      ++version;
      contents[id][key] = {
          .value = Value(noise(version, 400)), .version = version, .expires_at_ms = version % 2 * version};
      REQUIRE_FALSE(change(*partition, put_of(key, contents[id][key])));
    }
    REQUIRE_FALSE(sync(*partition));
  };
  for (PartitionId id = 0; id < kFlippedPartitions; ++id)
    write_some(id, 600);
  REQUIRE(trial.rocks().CompactRange({}, nullptr, nullptr).ok());
  REQUIRE_FALSE(drop(*trial.partition(1)));
  contents[1].clear();
  for (PartitionId id = 0; id < kFlippedPartitions; ++id)
    write_some(id, 60);
  trial.close();
  return contents;
}

bool check_scan(PartitionStorage& partition, const Contents& expected) {
  Contents found;
  bool is_whole = true;
  for (ScanCursor cursor = 0; cursor != kScanEnd;) {
    const auto scanned = await<StorageScanResult>(
        [&](StorageScanHandler later) { return partition.scan(cursor, 40'000, std::move(later)); });
    is_whole = is_whole && !scanned.error;
    for (const ScannedEntry& entry : scanned.chunk.entries)
      found.emplace(entry.key, entry.entry);
    cursor = scanned.chunk.next;
  }
  for (const auto& [key, entry] : found)
    CHECK((expected.contains(key) && expected.at(key) == entry));
  if (is_whole) CHECK(found == expected);
  return is_whole;
}

bool check_expiry_scan(PartitionStorage& partition, const Contents& expected) {
  const StorageScanResult scanned = scan_expired(partition, 1'000'000);
  if (scanned.error) return false;
  std::set<std::string> found;
  for (const ScannedEntry& entry : scanned.chunk.entries)
    found.insert(entry.key);
  std::set<std::string> expiring;
  for (const auto& [key, entry] : expected) {
    if (entry.expires_at_ms != 0 && (found.contains(key) || !get(partition, key).error)) expiring.insert(key);
  }
  CHECK(found == expiring);
  return true;
}

bool check_reads(PartitionStorage& partition, const Contents& expected) {
  bool is_whole = true;
  for (int i = 0; i < 300; ++i) {
    const std::string key = "key " + std::to_string(i);
    const StorageReadResult read = get(partition, key);
    is_whole = is_whole && !read.error;
    if (read.error == Errc::corrupt) continue;
    CHECK(read.entry == (expected.contains(key) ? std::optional(expected.at(key)) : std::nullopt));
  }
  return is_whole;
}

/// Opens a copy of the directory with one flipped bit, and runs `check` on each partition. Returns false after an
/// error.
template <typename Check>
bool survives_flip(Trial& trial, const std::vector<Contents>& contents, const std::filesystem::path& file,
                   std::uint64_t at, Check check) {
  CAPTURE(file.filename().string());
  CAPTURE(at);
  trial.options.directory = file.parent_path().string() + "-copy";
  std::filesystem::remove_all(trial.path());
  std::filesystem::copy(file.parent_path(), trial.path());
  flip_byte(trial.path() / file.filename(), at);
  bool is_whole = !trial.try_open();
  for (PartitionId id = 0; is_whole && id < kFlippedPartitions; ++id) {
    const auto partition = trial.partition(id);
    CHECK(partition->statistics().entries == contents[id].size());
    is_whole = check(*partition, contents[id]);
  }
  trial.close();
  return is_whole;
}

TEST_CASE("a flipped bit in the first block of a table file hides no entry from a scan") {
  Trial trial;
  const std::vector<Contents> contents = fill_levels(trial);
  const auto files = table_files(trial.path());
  REQUIRE(files.size() > 6);
  std::size_t errors = 0;
  for (const std::filesystem::path& file : files) {
    errors += survives_flip(trial, contents, file, 100, check_scan) ? 0U : 1U;
    survives_flip(trial, contents, file, 100, check_expiry_scan);
  }
  CHECK(errors > files.size() / 2);
}

TEST_CASE("with a flipped bit anywhere in a directory, each read and scan is right or fails") {
  Trial trial;
  const std::vector<Contents> contents = fill_levels(trial);
  std::mt19937_64 random(2);
  int errors = 0;
  for (const auto& [name, bytes] : files_in(trial.path())) {
    const std::filesystem::path file = trial.path().parent_path() / "data" / name;
    const bool is_manifest = name.starts_with("MANIFEST");
    for (int flip = 0; flip < (is_manifest ? 30 : 6) && !bytes.empty(); ++flip) {
      // The end of a table file has its index, its filter and its deleted ranges.
      const std::size_t from_end =
          random() % (flip % 2 == 0 ? bytes.size() : std::min<std::size_t>(bytes.size(), 2000));
      const auto check = flip % 3 == 0 ? check_scan : flip % 3 == 1 ? check_reads : check_expiry_scan;
      errors += survives_flip(trial, contents, file, bytes.size() - 1 - from_end, check) ? 0 : 1;
    }
  }
  CHECK(errors > 30);
}

TEST_CASE("a node with a damaged table file neither lists nor copies a part of its entries as if it were all") {
  constexpr std::size_t kKeys = 1000;
  Trial trial;
  use_small_files(trial);
  {
    Node node{{.listen = "localhost:0", .partitions = 1}, {.storage = &trial.open()}};
    for (std::size_t i = 0; i < kKeys; ++i)
      node.put("key " + std::to_string(i), noise(i, 400));
  }
  REQUIRE(trial.rocks().CompactRange({}, nullptr, nullptr).ok());
  std::vector<rocksdb::LiveFileMetaData> files;
  trial.rocks().GetLiveFilesMetaData(&files);
  std::ranges::sort(files, {}, &rocksdb::LiveFileMetaData::smallestkey);
  REQUIRE(files.size() > 4);
  trial.close();
  flip_byte(trial.path() / files[2].relative_filename, 100);

  const auto on_failure = [](std::string_view message) { FAIL_CHECK(message); };
  Storage& storage = trial.open();
  Node node{{.listen = "localhost:0", .on_failure = on_failure}, {.storage = &storage}};
  SUBCASE("a listing, as for an export") {
    CHECK_THROWS_AS(static_cast<void>(node.list(0, {.page_bytes = 1U << 20U, .page_entries = kKeys})),
                    std::system_error);
    CHECK(storage.damage().starts_with(files[2].relative_filename));
  }
  SUBCASE("a copy for a new member") {
    Node joiner{{.listen = "localhost:0"}};
    joiner.join(to_string(node.address()), [](const Status&) {});
    require_eventually([&] { return !storage.damage().empty(); });
    CHECK_FALSE(node.map()->partitions[0].is_held_by(joiner.id()));
  }
}

}  // namespace
}  // namespace dht::testing
