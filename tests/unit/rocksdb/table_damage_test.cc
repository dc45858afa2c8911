// A storage with a damaged table file serves what it can read, takes all writes, and opens again.
#include "damaged_files.h"

namespace dht::testing {
namespace {

void damage_footer(const std::filesystem::path& file) { flip_byte(file, std::filesystem::file_size(file) - 1); }

TEST_CASE("table damage: scans go on behind each damaged block, and unreadable entries can be replaced") {
  Trial trial;
  const auto files = fill_tables(trial);
  flip_byte(files[0], 100);
  flip_byte(files[1], 100);
  flip_byte(files[2], 10'000);
  Storage& storage = trial.open();
  const auto partition = trial.partition();
  const std::vector<std::string> lost = unreadable_keys(*partition);
  REQUIRE(lost.size() >= 3);
  CHECK(lost.size() <= 30);
  CHECK(storage.damage().starts_with(files[0].filename().string()));

  REQUIRE_FALSE(put(*partition, lost[0], "new"));
  REQUIRE_FALSE(change(*partition, {.kind = StorageChange::Kind::erase, .key = lost[1]}));
  REQUIRE_FALSE(sync(*partition));
  CHECK(get(*partition, lost[0]).entry == StoredEntry{.value = Value("new"), .version = 1});
  CHECK_FALSE(get(*partition, lost[1]).error);
  CHECK_FALSE(get(*partition, lost[1]).entry);
  CHECK(partition->statistics().entries >= kTableKeys - 1);
  CHECK(scan_expired(*partition, 9).chunk.entries.size() == kTableKeys - lost.size());

  for (std::uint64_t i = 0; i < kTableKeys; ++i) {
    if (std::to_string(i) != lost[2])
      REQUIRE_FALSE(change(*partition, {.kind = StorageChange::Kind::erase, .key = std::to_string(i)}));
  }
  CHECK(get(*partition, lost[2]).error == Errc::corrupt);
  CHECK(scan(*partition).error == Errc::corrupt);
  REQUIRE_FALSE(drop(*partition));
  CHECK_FALSE(scan(*partition).error);
}

TEST_CASE("table damage: a scan returns the entries that were written into the range of a damaged block") {
  Trial trial;
  flip_byte(fill_tables(trial)[1], 100);
  trial.open();
  const auto partition = trial.partition();
  const std::vector<std::string> lost = unreadable_keys(*partition);
  REQUIRE(lost.size() >= 3);
  REQUIRE_FALSE(put(*partition, lost[0], "new"));
  REQUIRE_FALSE(put(*partition, lost[1], "new"));
  const StorageScanResult scanned = scan(*partition);
  CHECK(scanned.error == Errc::corrupt);
  CHECK(std::ranges::count_if(scanned.chunk.entries, [](const auto& one) { return one.entry.value.view() == "new"; }) ==
        2);
}

TEST_CASE("unknown wording: a start accepts a missing file only if the damage has named it") {
  Trial trial;
  const auto files = fill_tables(trial);
  const std::string name = files[1].filename();
  std::string cause = "new words 12";
  SUBCASE("no file") {}
  SUBCASE("no number") { cause = "new words about an .sst file"; }
  SUBCASE("another file") { cause = "new words about " + files[2].string(); }
  SUBCASE("this file") { cause = "7 new words. The file <" + files[1].string() + "> is bad"; }
  rocks::TableDamage(trial.path()).note(cause);
  REQUIRE(std::filesystem::remove(files[1]));
  if (cause.find(name) == std::string::npos) {
    CHECK(trial.require_refused().says(name));
  } else {
    CHECK(trial.open().damage().starts_with(name));
  }
}

TEST_CASE("unknown wording: damage without a file's name is reported by reads and scans") {
  Trial trial;
  const auto files = fill_tables(trial);
  const Storage& storage = trial.open();
  trial.files().fail(FaultFileSystem::Action::read, files[1].filename(), rocksdb::IOStatus::Corruption("new words"));
  CHECK_FALSE(unreadable_keys(*trial.partition()).empty());
  CHECK(storage.damage().find("new words") != std::string::npos);
}

TEST_CASE("unknown wording: an I/O error ends the storage, and all entries are kept") {
  Trial trial;
  const auto files = fill_tables(trial);
  for (const int error : {EIO, EMFILE, EDQUOT}) {
    CAPTURE(error);
    trial.open();
    const auto status = rocksdb::IOStatus::IOError(std::generic_category().message(error), "new words");
    if (error == EIO) {
      trial.files().fail(FaultFileSystem::Action::read, files[1].filename(), status);
      CHECK(scan(*trial.partition()).error == std::errc::io_error);
    } else {
      REQUIRE_FALSE(put(*trial.partition(1), "k", "v"));
      REQUIRE_FALSE(sync(*trial.partition(1)));
      const auto action = error == EMFILE ? FaultFileSystem::Action::open_for_reading : FaultFileSystem::Action::write;
      trial.files().fail(action, ".sst", status);
      CHECK(trial.rocks().Flush({}).IsIOError());
    }
    require_eventually([&] { return get(*trial.partition(), "0").error == std::errc::io_error; });
    trial.close();
    trial.files().fail_nothing();
    CHECK(trial.open().damage().empty());
    CHECK(unreadable_keys(*trial.partition()).empty());
    trial.close();
  }
}

TEST_CASE("table damage: the storage opens with a flipped bit in any region of a file of entries") {
  Trial trial;
  const auto files = fill_tables(trial);
  const std::uint64_t size = std::filesystem::file_size(files[1]);
  for (std::uint64_t from_end = 1; from_end < 1800; from_end += 107) {
    CAPTURE(from_end);
    flip_byte(files[1], size - from_end);
    const std::string damage = scrub(trial.open());
    CHECK_MESSAGE(damage.starts_with(files[1].filename().string()), damage);
    CHECK(unreadable_keys(*trial.partition()).size() < kTableKeys / 4);
    trial.close();
    flip_byte(files[1], size - from_end);
    REQUIRE(std::filesystem::remove(trial.path() / "damaged"));
  }
  CHECK(scrub(trial.open()).empty());
}

TEST_CASE("table damage: a compaction that meets it stops no write, also after a restart") {
  Trial trial;
  const auto files = fill_tables(trial);
  trial.open();
  // These overwrites make the compaction read all files.
  for (std::uint64_t i = 0; i < 20; ++i)
    REQUIRE_FALSE(put(*trial.partition(), std::to_string(i), noise(i, 400)));
  trial.close();
  Storage* storage = &trial.open();
  SUBCASE("a flipped bit in the first block") { flip_byte(files[3], 100); }
  SUBCASE("a read error") {
    trial.files().fail(FaultFileSystem::Action::read, files[3].filename(),
                       rocksdb::IOStatus::IOError("injected", std::generic_category().message(EIO)));
  }
  const std::string whole = files_in(trial.path()).at(files[3].filename());
  CHECK(trial.rocks().CompactRange({}, nullptr, nullptr).IsCorruption());
  for (int process = 0; process < 2; ++process) {
    CHECK(storage->damage().starts_with(files[3].filename().string()));
    require_eventually([&] { return trial.rocks().GetOptions().disable_auto_compactions; });
    for (int vote = 1; vote <= 30; ++vote) {
      REQUIRE_FALSE(put(*trial.partition(1), "k", "v", std::to_string(process + vote)));
      REQUIRE_FALSE(sync(*trial.partition(1)));
      REQUIRE(trial.rocks().Flush({}).ok());
    }
    CHECK(storage->write_pressure() == 0);
    trial.crash(true);
    storage = &trial.open();
    CHECK(trial.partition(1)->state() == std::to_string(process + 30));
  }
  CHECK(table_files(trial.path()).size() > 60);
  CHECK(files_in(trial.path()).at(files[3].filename()) == whole);
}

TEST_CASE("table damage: a start beside it does not replay the log beyond a hole") {
  Trial trial;
  const auto files = fill_tables(trial);
  trial.options.sync_answers = false;
  trial.open();
  for (std::uint64_t i = 0; i < 20; ++i)
    REQUIRE_FALSE(put(*trial.partition(1), std::to_string(i), std::string(10'000, 'v')));
  bool is_synced = false;
  SUBCASE("among unsynced writes") {}
  SUBCASE("among synced writes") { is_synced = !sync(*trial.partition(1)); }
  trial.crash();
  damage_footer(files[0]);
  flip_byte(trial.largest(".log"), 55'000);
  if (is_synced) {
    CHECK(trial.require_refused().says("writes that were confirmed cannot be read"));
    return;
  }
  for (int start = 0; start < 2; ++start) {
    CHECK(trial.open().damage() == files[0].filename().string() + ": the footer is damaged or cut off");
    CHECK(trial.partition(1)->statistics().entries == 5);
    CHECK(scan(*trial.partition(1)).chunk.entries.size() == 5);
    trial.crash();
  }
}

TEST_CASE("table damage: a start is refused if the records are unreadable, or if a file has vanished") {
  Trial trial;
  const auto files = fill_tables(trial);
  SUBCASE("records") { std::ranges::for_each(files, damage_footer); }
  SUBCASE("a missing file") { std::filesystem::remove(files[1]); }
  const Refusal refusal = trial.try_open().value_or(Refusal{});
  CHECK(refusal.code == Errc::corrupt);
  CHECK(refusal.says("Keep the directory"));
  CHECK(refusal.says("serve all partitions and have a majority"));
}

}  // namespace
}  // namespace dht::testing
