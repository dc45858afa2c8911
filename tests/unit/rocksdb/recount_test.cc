// After a read error has passed, counts and expiry are right again, although unreadable entries were replaced.
#include "damaged_files.h"

namespace dht::testing {
namespace {

constexpr std::uint64_t kLaterExpiryMs = 1000;

void fail_reads_of(Trial& trial, const std::string& ending) {
  trial.files().fail(FaultFileSystem::Action::read, ending,
                     rocksdb::IOStatus::IOError("injected", std::generic_category().message(EIO)));
}

/// Erases the odd keys and renews the even ones while one file cannot be read, and then deletes the file `damaged`.
/// Returns the right statistics.
StorageStatistics write_during_read_error(Trial& trial, const std::filesystem::path& file) {
  const Storage& storage = trial.open();
  fail_reads_of(trial, file.filename());
  StorageStatistics expected;
  auto partition = trial.partition();
  for (std::uint64_t i = 0; i < kTableKeys; ++i) {
    const std::string key = std::to_string(i);
    StorageChange one{.key = key, .value = "new", .version = 2, .expires_at_ms = kLaterExpiryMs};
    if (i % 2 == 1) one = {.kind = StorageChange::Kind::erase, .key = key};
    REQUIRE_FALSE(change(*partition, one));
    if (i % 2 == 0) expected += {1, key.size() + one.value.size()};
  }
  REQUIRE_FALSE(storage.damage().empty());
  REQUIRE(partition->statistics().entries > expected.entries);
  partition.reset();
  trial.close();
  trial.files().fail_nothing();
  REQUIRE(std::filesystem::remove(trial.path() / "damaged"));
  return expected;
}

void check_recounted(Trial& trial, const StorageStatistics& expected) {
  CHECK(trial.open().damage().empty());
  const auto partition = trial.partition();
  CHECK(partition->statistics().entries == expected.entries);
  CHECK(partition->statistics().bytes == expected.bytes);
  CHECK(scan_expired(*partition, kLaterExpiryMs).chunk.entries.size() == expected.entries);
  CHECK(partition->next_expiry_ms() == kLaterExpiryMs);
  std::uint64_t expiry_keys = 0;
  const auto count = [&](std::string_view, std::string_view) { return ++expiry_keys != 0; };
  CHECK(rocks::scan_range(trial.rocks(), "x", "y", count).ok());
  CHECK(expiry_keys == expected.entries);
  CHECK_FALSE(std::filesystem::exists(trial.path() / "recount"));
}

TEST_CASE("recount: the first start without damage corrects the statistics and the expiry keys for good") {
  Trial trial;
  const StorageStatistics expected = write_during_read_error(trial, fill_tables(trial)[1]);
  check_recounted(trial, expected);
  trial.crash(true);
  check_recounted(trial, expected);
}

TEST_CASE("recount: a start that meets the read error again reports it, and a later one recounts") {
  Trial trial;
  const std::filesystem::path file = fill_tables(trial)[1];
  const StorageStatistics expected = write_during_read_error(trial, file);
  flip_byte(file, 100);
  CHECK_FALSE(trial.open().damage().empty());
  CHECK(trial.partition()->statistics().entries > expected.entries);
  trial.close();
  flip_byte(file, 100);
  REQUIRE(std::filesystem::remove(trial.path() / "damaged"));
  check_recounted(trial, expected);
}

TEST_CASE("recount: the damage that an older release has found asks for it, too") {
  Trial trial;
  fill_tables(trial);
  write_file(trial.path() / "damaged", "a table file cannot be read\n");
  trial.open();
  trial.close();
  CHECK(std::filesystem::exists(trial.path() / "recount"));
}

TEST_CASE("recount: without it, stale expiry keys still hold up no search") {
  Trial trial;
  write_during_read_error(trial, fill_tables(trial)[1]);
  std::filesystem::remove(trial.path() / "recount");
  trial.open();
  const auto partition = trial.partition();
  CHECK(scan_expired(*partition, kLaterExpiryMs - 1).chunk.entries.empty());
  CHECK(partition->next_expiry_ms() == kLaterExpiryMs);
}

}  // namespace
}  // namespace dht::testing
