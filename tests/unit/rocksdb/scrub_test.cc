// The scrub of table files: what it finds, and what it must not take for damage.
#include <cerrno>

#include "damaged_files.h"
#include "upkeep/table_verification.h"

namespace dht::testing {
namespace {

TEST_CASE("scrub: each flipped bit of a table file is found, except in the footer's padding") {
  Trial trial;
  trial.open();
  REQUIRE_FALSE(put(*trial.partition(1), "dropped", "v"));
  REQUIRE_FALSE(drop(*trial.partition(1)));
  for (std::uint64_t i = 0; i < 60; ++i)
    REQUIRE_FALSE(put(*trial.partition(), std::to_string(i), noise(i, 20) + std::string(100, 'v')));
  REQUIRE(trial.rocks().Flush({}).ok());
  trial.close();
  const std::filesystem::path file = trial.largest(".sst");
  const std::uint64_t size = std::filesystem::file_size(file);
  const auto is_whole = [&] {
    return rocks::verify_table(rocksdb::FileSystem::Default(), file, size, [](std::size_t) { return true; }).ok();
  };
  const auto check_flip = [&](std::uint64_t at, std::uint64_t bit) {
    flip_byte(file, at, 1 << bit);
    CHECK_MESSAGE(!is_whole(), "bit ", bit, " at ", at, " of ", size);
    flip_byte(file, at, 1 << bit);
  };
  const std::uint64_t footer = size - 53;
  for (std::uint64_t at = 0; at < footer; at += 19)
    check_flip(at, at % 8);
  for (const unsigned field : {0U, 1U, 2U, 3U, 4U, 5U, 41U, 44U, 52U}) {
    for (unsigned bit = 0; bit < 8; ++bit)
      check_flip(footer + field, bit);
  }
  CHECK(is_whole());
}

TEST_CASE("a table file that cannot be opened, below a file with a dropped partition, does not abort the process") {
  Trial trial;
  trial.open();
  REQUIRE_FALSE(put(*trial.partition(1), "dropped", "v"));
  REQUIRE(trial.rocks().Flush({}).ok());
  const std::filesystem::path older = trial.largest(".sst");
  REQUIRE_FALSE(drop(*trial.partition(1)));
  REQUIRE(trial.rocks().Flush({}).ok());
  trial.close();
  std::filesystem::resize_file(older, 100);
  const auto refusal = trial.try_open();
  CHECK((refusal ? refusal->code == Errc::corrupt : !trial.storage().damage().empty()));
}

TEST_CASE("scrub: damage behind the caches is named, and is remembered after a crash") {
  Trial trial;
  const auto files = fill_tables(trial);
  Storage& storage = trial.open();
  REQUIRE(unreadable_keys(*trial.partition()).empty());
  REQUIRE(scrub(storage).empty());
  const std::string name = files[1].filename();
  std::string expected;
  SUBCASE("a flipped bit") {
    flip_byte(files[1], 100);
    expected = "block checksum mismatch at offset 0";
  }
  SUBCASE("a truncated file") {
    expected = "the file has 100 bytes instead of " + std::to_string(std::filesystem::file_size(files[1]));
    std::filesystem::resize_file(files[1], 100);
  }
  SUBCASE("a missing file") {
    std::filesystem::remove(files[1]);
    expected = "the file is missing";
  }
  SUBCASE("a read error") {
    trial.files().fail(FaultFileSystem::Action::read, name,
                       rocksdb::IOStatus::IOError("injected", std::generic_category().message(EIO)));
    expected = "IO error: injected: " + std::generic_category().message(EIO);
  }
  CHECK(scrub(storage) == name + ": " + expected);
  trial.crash(true);
  CHECK(trial.open().damage() == name + ": " + expected);
  const std::size_t unreadable = unreadable_keys(*trial.partition()).size();
  CHECK(unreadable > 0);
  CHECK(unreadable < kTableKeys / 4);
}

TEST_CASE("scrub: a later process goes on at the cursor") {
  Trial trial;
  const auto files = fill_tables(trial);
  Storage& first = trial.open();
  trial.files().hold(FaultFileSystem::Action::read, files[2].filename());
  first.scrub_files(0, UINT64_MAX);
  require_eventually([&] { return trial.files().is_holding(); });
  const FileScrub half = first.file_scrub();
  CHECK(half.is_running);
  CHECK(half.done_bytes == std::filesystem::file_size(files[0]) + std::filesystem::file_size(files[1]));
  trial.files().release();
  trial.close();
  flip_byte(files[1], 100);
  flip_byte(files[2], 100);
  Storage& second = trial.open();
  CHECK(scrub(second, half.cursor).starts_with(files[2].filename().string()));
  CHECK(second.file_scrub().done_bytes == second.file_scrub().total_bytes);
}

TEST_CASE("scrub: a pass that would take days gives way to a new pass, and to the end of the storage") {
  Trial trial;
  fill_tables(trial);
  Storage& storage = trial.open();
  const auto begin_slowly = [&] {
    storage.scrub_files(0, 1);
    require_eventually([&] { return storage.file_scrub().done_bytes != 0; });
    CHECK(unreadable_keys(*trial.partition()).empty());
    CHECK(storage.file_scrub().cursor == 0);
  };
  begin_slowly();
  CHECK(scrub(storage).empty());
  begin_slowly();
  trial.close();
  CHECK(trial.open().damage().empty());
}

TEST_CASE("scrub: files that a compaction deletes meanwhile are no damage") {
  Trial trial;
  const auto files = fill_tables(trial);
  Storage& storage = trial.open();
  REQUIRE_FALSE(drop(*trial.partition()));
  trial.files().hold(FaultFileSystem::Action::open_for_reading, files[0].filename());
  storage.scrub_files(0, UINT64_MAX);
  require_eventually([&] { return trial.files().is_holding(); });
  REQUIRE(trial.rocks().CompactRange({}, nullptr, nullptr).ok());
  require_eventually([&] { return !std::filesystem::exists(files[0]); });
  trial.files().release();
  await_scrub(storage);
  CHECK(storage.damage().empty());
}

TEST_CASE("scrub: a file that lacks a descriptor is read later") {
  Trial trial;
  const auto files = fill_tables(trial);
  Storage& storage = trial.open();
  flip_byte(files[0], 100);
  trial.files().fail(FaultFileSystem::Action::open_for_reading, ".sst",
                     rocksdb::IOStatus::IOError("While open a file", std::generic_category().message(EMFILE)));
  storage.scrub_files(0, UINT64_MAX);
  require_eventually([&] { return trial.files().failures() > 0; });
  trial.files().fail_nothing();
  await_scrub(storage);
  CHECK(storage.damage() == files[0].filename().string() + ": block checksum mismatch at offset 0");
}

}  // namespace
}  // namespace dht::testing
