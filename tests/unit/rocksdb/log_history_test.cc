// Gaps in the history of writes. Lost synced bytes are refused, and whatever a crash leaves is opened.
#include <array>

#include <fmt/format.h>

#include "damaged_files.h"

namespace dht::testing {
namespace {

namespace fs = std::filesystem;

/// Eight records fill a block of the log. RocksDB reports nothing if it skips the rest of such a block.
constexpr std::size_t kRecordBytes = 4096;

/// Writes the keys "k00", "k01" and so on, each as one record of the log.
class RecordWriter {
 public:
  explicit RecordWriter(Trial& trial) : trial_(trial), database_(std::in_place, trial.options, trial.tuning) {}

  void write(int records, rocks::SyncNumber number = rocks::SyncNumber::omit, std::size_t bytes = kRecordBytes) {
    constexpr std::size_t kOverheadBytes = 26;
    for (int i = 0; i < records; ++i) {
      rocksdb::WriteBatch batch;
      batch.Put(fmt::format("k{:02}", written_++), std::string(bytes - kOverheadBytes, 'v'));
      REQUIRE(database_->write(batch, number).ok());
    }
    REQUIRE(database_->rocks().FlushWAL(false).ok());
  }
  void sync() { REQUIRE(database_->sync()); }
  void flush() {
    REQUIRE(database_->rocks().Flush({}).ok());
    require_eventually([&] { return files_ending(trial_.path(), ".log").size() == 1; });
  }
  void switch_log() { begin_new_log(trial_, database_->rocks()); }
  void kill() {
    trial_.files().freeze();
    trial_.files().release();
    database_.reset();
    trial_.files().thaw(false);
  }

 private:
  Trial& trial_;
  std::optional<rocks::Database> database_;
  int written_ = 0;
};

void check_refused_for(Trial& trial, std::string_view cause) {
  const Refusal refusal = trial.require_refused();
  CHECK(refusal.code == Errc::corrupt);
  CHECK_MESSAGE(refusal.says(cause), refusal.sentence);
  CHECK(refusal.says("Nothing was changed. Keep the directory"));
}

void require_opens(Trial& trial) {
  const std::optional<Refusal> refusal = trial.try_open();
  REQUIRE_MESSAGE(!refusal, refusal.value_or(Refusal{}).sentence);
}

/// Also checks that the history goes on from there.
void check_opens_with_first(Trial& trial, int records) {
  for (int start = 0; start < 2; ++start) {
    require_opens(trial);
    std::string value;
    for (int i = 0; i < 40; ++i)
      CHECK(trial.rocks().Get({}, fmt::format("k{:02}", i), &value).ok() == (i < records));
    CHECK(get(*trial.partition(), "later").entry.has_value() == (start == 1));
    REQUIRE_FALSE(put(*trial.partition(), "later", "v"));
    REQUIRE_FALSE(sync(*trial.partition()));
    trial.crash(true);
  }
}

TEST_CASE("log history: a MANIFEST that has lost its last table file is refused") {
  for (const bool sync_answers : {false, true}) {
    CAPTURE(sync_answers);
    Trial trial;
    trial.options.sync_answers = sync_answers;
    RecordWriter writer(trial);
    writer.write(2);
    const fs::path manifest = trial.path() / files_in(trial.path()).at("CURRENT").substr(0, 15);
    if (sync_answers) writer.sync();
    const std::uint64_t without_table = fs::file_size(manifest);
    writer.flush();
    writer.write(2);
    if (sync_answers) writer.sync();
    writer.kill();
    const std::string whole = files_in(trial.path()).at(manifest.filename());
    for (int round = 0; round < 2; ++round) {
      flip_byte(manifest, without_table + 5);  // in the length of the record
      check_refused_for(trial, "the MANIFEST is incomplete");
      for (const std::uint64_t left : {without_table + 10, without_table}) {
        write_file(manifest, whole.substr(0, left));
        check_refused_for(trial, "the MANIFEST is incomplete");
      }
      write_file(manifest, whole);
      fs::remove(trial.path() / "synced");
    }
    check_opens_with_first(trial, 4);
  }
}

TEST_CASE("log history: a zeroed sector among synced writes is refused") {
  // At the start of the log, at the start of a record, and within a record.
  for (const std::uint64_t at : {std::size_t{0}, 2 * kRecordBytes, 2 * kRecordBytes + kSectorBytes}) {
    CAPTURE(at);
    Trial trial;
    RecordWriter writer(trial);
    writer.write(16);
    for (std::uint64_t i = 0; i <= rocks::kMostNumbersOfOneSync; ++i)
      writer.sync();
    writer.kill();
    zero_sector(trial.largest(".log"), at);
    check_refused_for(trial, "writes that were confirmed cannot be read");
    fs::remove(trial.path() / "synced");
    check_refused_for(trial, "writes that were confirmed cannot be read");
  }
}

TEST_CASE("log history: a zeroed sector among unsynced writes ends the history, because a power cut leaves it") {
  for (const bool sync_answers : {false, true}) {
    for (const int kept : {0, 2}) {
      CAPTURE(sync_answers);
      CAPTURE(kept);
      Trial trial;
      trial.options.sync_answers = sync_answers;
      RecordWriter writer(trial);
      writer.write(3);
      writer.sync();
      writer.flush();
      writer.write(16);
      writer.write(3, rocks::SyncNumber::append);  // as for a sync that has not ended
      writer.kill();
      zero_sector(trial.largest(".log"), static_cast<std::size_t>(kept) * kRecordBytes);
      check_opens_with_first(trial, 3 + kept);
    }
  }
}

TEST_CASE("log history: a zeroed sector in a record that spans blocks is refused only if the record was synced") {
  constexpr std::size_t kLongBytes = 20 * kRecordBytes;
  for (const bool is_synced : {false, true}) {
    for (std::size_t at = 3 * kRecordBytes; at < kLongBytes; at += 7 * kRecordBytes) {  // in each of its blocks
      CAPTURE(is_synced);
      CAPTURE(at);
      Trial trial;
      RecordWriter writer(trial);
      writer.write(2);
      writer.sync();
      writer.write(3, rocks::SyncNumber::omit, kLongBytes);
      if (is_synced) writer.sync();
      writer.kill();
      zero_sector(trial.largest(".log"), at);
      if (is_synced) {
        check_refused_for(trial, "writes that were confirmed cannot be read");
      } else {
        check_opens_with_first(trial, 2);
      }
    }
  }
}

TEST_CASE("log history: an older log that was cut short is refused, unless a power cut may have done that") {
  for (const std::uint64_t left : {2 * kRecordBytes, 2 * kRecordBytes + 100, std::size_t{0}}) {
    CAPTURE(left);
    Trial trial;
    trial.options.sync_answers = false;
    RecordWriter writer(trial);
    writer.write(4);
    writer.switch_log();
    writer.write(2);
    writer.kill();
    fs::resize_file(files_ending(trial.path(), ".log").front(), left);
    check_refused_for(trial, "an older log is incomplete");
    // Release 0.4.0 has no marker, and writes a new log before the old one is synced.
    fs::remove(trial.path() / "unsynced");
    check_opens_with_first(trial, static_cast<int>(left / kRecordBytes));
  }
}

TEST_CASE("log history: a power cut may take the first sector of the newer log") {
  Trial trial;
  trial.options.sync_answers = false;
  RecordWriter writer(trial);
  writer.write(4);
  writer.switch_log();
  writer.write(16);
  writer.kill();
  zero_sector(files_ending(trial.path(), ".log").back(), 0);
  int warnings = 0;
  trial.options.log = [&](LogLevel, std::string_view line) { warnings += line.starts_with("the last writes") ? 1 : 0; };
  check_opens_with_first(trial, 4);
  CHECK(warnings == 1);
}

TEST_CASE("log history: deletions that a compaction has removed leave no gap") {
  for (const bool is_range : {false, true}) {
    CAPTURE(is_range);
    Trial trial;
    trial.open();
    rocksdb::DB& database = trial.rocks();
    REQUIRE(database.Put({}, "k", "v").ok());
    REQUIRE((is_range ? database.DeleteRange({}, database.DefaultColumnFamily(), "a", "z") : database.Delete({}, "k"))
                .ok());
    rocksdb::CompactRangeOptions all;
    all.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
    REQUIRE(database.CompactRange(all, nullptr, nullptr).ok());
    REQUIRE(database.Put({}, "k00", "v").ok());
    trial.close();
    check_opens_with_first(trial, 1);
  }
}

/// Changes a storage at random, and lets it crash during a fault.
class CrashingWriter {
 public:
  CrashingWriter(Trial& trial, std::uint64_t seed) : trial_(trial), random_(seed) {}

  void run_one_process() {
    trial_.options.sync_answers = random_() % 2 == 0;
    if (random_() % 3 == 0) fail_a_start();
    require_opens(trial_);
    {
      const auto counted = trial_.partition(0);
      const auto other = trial_.partition(1);
      check_prefix(*counted);
      write_some(*counted, *other);
      begin_fault();
      write_without_waiting(*counted);
      trial_.files().freeze();
      trial_.files().release();
    }
    const bool is_power_cut = random_() % 3 != 0;
    trial_.crash(is_power_cut);
    trial_.files().fail_nothing();
    if (is_power_cut && random_() % 2 == 0) fs::remove(trial_.path() / "synced");
  }

 private:
  using Action = FaultFileSystem::Action;

  void fail_a_start() {
    const std::array endings{".log", ".sst", ".dbtmp"};
    trial_.files().fail(Action::write, endings.at(random_() % endings.size()), rocksdb::IOStatus::NoSpace("injected"));
    trial_.try_open();
    trial_.crash(true);
    trial_.files().fail_nothing();
  }

  void check_prefix(PartitionStorage& counted) {
    next_ = scan(counted).chunk.entries.size();
    REQUIRE(next_ >= synced_);
    CHECK(counted.statistics().entries == next_);
    CHECK((next_ == 0 || get(counted, std::to_string(next_ - 1)).entry));
  }

  void write_some(PartitionStorage& counted, PartitionStorage& other) {
    for (std::uint64_t left = random_() % 30; left > 0; --left) {
      REQUIRE_FALSE(put(counted, std::to_string(next_++), std::string(random_() % 6000, 'v')));
      REQUIRE_FALSE((random_() % 4 == 0 ? drop(other) : put(other, "k", "v")));
      if (random_() % 4 != 0) continue;
      REQUIRE_FALSE(sync(counted));
      synced_ = next_;
    }
  }

  void begin_fault() {
    FaultFileSystem& files = trial_.files();
    const rocksdb::IOStatus full = rocksdb::IOStatus::NoSpace("injected");
    const std::uint64_t fault = random_() % 4;
    if (fault == 1) files.hold(Action::write, ".sst");  // RocksDB then stalls writes
    if (fault == 2) files.fail(Action::write, ".sst", full);
    if (fault == 3) files.fail(Action::write, ".log", full);
  }

  /// Writes up to five write buffers, which is more than RocksDB takes without a flush.
  void write_without_waiting(PartitionStorage& counted) {
    const std::string value(8000, 'v');
    for (std::uint64_t left = random_() % 40; left > 0; --left) {
      const std::string key = std::to_string(next_++);
      const StorageChange one{.kind = StorageChange::Kind::put, .key = key, .value = value, .version = 1};
      static_cast<void>(counted.apply({&one, 1}, {}, [](StorageWriteResult) {}));
      if (random_() % 4 == 0) static_cast<void>(counted.sync(SyncPurpose::role, [](StorageWriteResult) {}));
      trial_.rocks();  // writes the open batch, if RocksDB takes it
    }
  }

  Trial& trial_;
  std::mt19937_64 random_;
  std::uint64_t next_ = 0;
  std::uint64_t synced_ = 0;
};

TEST_CASE("log history: no false alarm after kills, power cuts, stalled writes and a full disk, in both sync modes") {
  for (std::uint64_t i = 0; i < 2; ++i) {
    const std::uint64_t seed = chosen_seed() * 2 + i;
    CAPTURE(seed);
    Trial trial;
    use_small_files(trial);
    CrashingWriter writer(trial, seed);
    for (int process = 0; process < 10; ++process)
      writer.run_one_process();
  }
}

}  // namespace
}  // namespace dht::testing
