// Ingested entries whose count the log has lost, and the check of the counts that an earlier release has left.
#include "base/crc32c.h"
#include "base/read_file.h"
#include "copy_source.h"
#include "upkeep/count_check.h"

namespace dht::testing {
namespace {

struct OrphansTrial : Trial {
  std::vector<std::string> lines;

  OrphansTrial() {
    ingest_small_copies(*this);
    options.log = [this](LogLevel /*level*/, std::string_view line) { lines.emplace_back(line); };
  }
  bool has_logged(std::string_view part) const {
    return std::ranges::any_of(lines, [part](const std::string& line) { return line.find(part) != std::string::npos; });
  }

  /// Runs `calls`, and then lets the disk forget all that they have added to the log.
  void lose_log_of(const auto& calls) {
    const std::filesystem::path log = files_ending(path(), ".log").back();
    const std::uint64_t size = std::filesystem::file_size(log);
    const std::string synced = base::read_file(path() / "synced");
    calls();
    crash();
    std::filesystem::resize_file(log, size);
    std::filesystem::remove(path() / "closed");
    write_file(path() / "synced", synced);
  }
  /// Release 0.7.0 overwrites the number in the file `synced`, and leaves the rest.
  void close_like_earlier_release() {
    close();
    std::string number = rocks::number_value(rocks::read_sync_file(options.directory).value() - 1);
    number += rocks::number_value(base::crc32c(number));
    write_file(path() / "synced", base::read_file(path() / "synced").replace(0, number.size(), number));
  }
  void put_uncounted(PartitionId id, const std::string& key) {
    const std::string stored = rocks::entry_key({ClusterId{1}, id}, scan_position(0, key), key);
    REQUIRE(rocks().Put({}, stored, rocks::entry_value({.key = key, .value = "orphan", .version = 1})).ok());
  }
  void fill(PartitionId partitions) {
    for (PartitionId id = 0; id < partitions; ++id)
      REQUIRE_FALSE(CopySource(100, id).send_rest(*partition(id)));
  }
  std::uint64_t bytes_read_by_opening() {
    const std::uint64_t before = files().read_bytes();
    open();
    return files().read_bytes() - before;
  }
};

TEST_CASE_FIXTURE(OrphansTrial, "orphans: a start deletes an ingested copy whose count the log has lost") {
  open();
  CopySource neighbour(50, 7);
  REQUIRE_FALSE(neighbour.send_rest(*partition(2)));
  std::string state;
  SUBCASE("of an unknown partition") {}
  SUBCASE("of an empty partition with a state") { state = "complete and empty"; }
  REQUIRE_FALSE(await<StorageWriteResult>([&, one = partition(1)](StorageWriteHandler later) {
                  return one->apply({}, state, std::move(later));
                }).error);
  REQUIRE_FALSE(sync(*partition(1)));
  lose_log_of([&] {
    REQUIRE_FALSE(drop(*partition(1)));
    REQUIRE_FALSE(CopySource(50).send_rest(*partition(1)));
  });
  REQUIRE(table_files(path()).size() == 2);

  CHECK(open().damage() == "");
  CHECK(has_logged("the unfinished copies of 1 partition(s) were deleted"));
  CHECK(partition(1)->state() == state);
  CHECK(count_keys_on_disk(*this, rocks::kEntryKeys) == 50);
  CopySource next(20, 2);
  REQUIRE_FALSE(drop(*partition(1)));
  REQUIRE_FALSE(next.send_rest(*partition(1)));
  crash(true);
  open();
  next.check(*partition(1));
  neighbour.check(*partition(2));
}

TEST_CASE_FIXTURE(OrphansTrial, "orphans: entries that a lost log brings back are not mixed with a copy") {
  open();
  // This key lies outside the copy's file, so RocksDB would accept the file.
  std::string outside = "0";
  for (int i = 1; i < 10'000; ++i) {
    if (scan_position(0, std::to_string(i)) < scan_position(0, outside)) outside = std::to_string(i);
  }
  REQUIRE_FALSE(put(*partition(), outside, "v", "complete"));
  REQUIRE_FALSE(sync(*partition()));
  lose_log_of([&] {
    REQUIRE_FALSE(change(*partition(), {.kind = StorageChange::Kind::erase, .key = outside}));
    REQUIRE_FALSE(drop(*partition()));
    REQUIRE_FALSE(CopySource(30).send_rest(*partition()));
  });
  open();
  CHECK(partition()->state() == "complete");
  CHECK(count_keys_on_disk(*this, rocks::kEntryKeys) == 1);
}

TEST_CASE_FIXTURE(OrphansTrial, "orphans: the search neither reads nor reports a dropped copy") {
  open();
  REQUIRE_FALSE(CopySource(2000).send_rest(*partition()));
  REQUIRE_FALSE(drop(*partition()));
  close();
  tuning.reclaim.min_bytes = UINT64_MAX;
  CHECK(bytes_read_by_opening() < 500'000);
  CHECK(lines.empty());
}

TEST_CASE_FIXTURE(OrphansTrial, "orphans: a copy that an earlier release has stored on top of them is damage") {
  open();
  fill(3);
  put_uncounted(1, "deleted");
  close_like_earlier_release();
  CHECK(open().damage().find("partition 1 may have deleted entries") != std::string::npos);
  CHECK(partition(1)->statistics().entries == 101);
  CHECK(partition(2)->statistics().entries == 100);
  crash(true);
  CHECK(open().damage() != "");
}

TEST_CASE_FIXTURE(OrphansTrial, "orphans: those of an earlier release without a record are deleted") {
  open();
  fill(2);
  REQUIRE_FALSE(drop(*partition(0)));
  put_uncounted(0, "deleted");
  close_like_earlier_release();
  CHECK(open().damage() == "");
  CHECK(count_keys_on_disk(*this, rocks::kEntryKeys) == 100);
}

TEST_CASE_FIXTURE(OrphansTrial, "orphans: only the first start after an earlier release reads all entries") {
  constexpr std::uint64_t kFilledBytes = 8 * 100 * 1000;
  open();
  fill(8);
  close_like_earlier_release();
  CHECK(bytes_read_by_opening() > kFilledBytes);
  CHECK(storage().damage() == "");
  CHECK(has_logged("recounting the entries before the start"));
  lines.clear();
  crash(true);
  CHECK(bytes_read_by_opening() < kFilledBytes / 2);
  CHECK(lines.empty());
}

TEST_CASE_FIXTURE(OrphansTrial, "orphans: an interrupted check continues at its partition") {
  constexpr std::uint64_t kFilledBytes = 8 * 100 * 1000;
  open();
  fill(7);
  const std::set<std::filesystem::path> earlier = table_files(path());
  REQUIRE_FALSE(CopySource(50).send_rest(*partition(7)));
  std::vector<std::filesystem::path> newer;
  std::ranges::set_difference(table_files(path()), earlier, std::back_inserter(newer));
  put_uncounted(7, "deleted");
  close_like_earlier_release();
  flip_byte(newer.at(0), 100);
  {
    rocks::Database database(options, tuning);
    rocks::OpenBatch batches(database, 1);
    rocks::check_counts(database, batches, {});
    CHECK(database.first_unchecked() == StoredPartitionId{ClusterId{1}, 7});
  }
  flip_byte(newer.at(0), 100);
  // What remains is what a killed process leaves.
  REQUIRE(std::filesystem::remove(path() / "damaged"));
  REQUIRE(std::filesystem::remove(path() / "recount"));
  CHECK(bytes_read_by_opening() < kFilledBytes);
  CHECK(storage().damage().find("partition 7") != std::string::npos);
}

}  // namespace
}  // namespace dht::testing
