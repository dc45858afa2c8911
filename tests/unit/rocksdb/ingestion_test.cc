// Full copies that are staged in table files and ingested: their cost, their fallbacks, and crashes at each step.
#include <atomic>
#include <cerrno>
#include <system_error>

#include <fmt/format.h>

#include "copy_source.h"

namespace dht::testing {
namespace {

struct IngestionTrial : Trial {
  IngestionTrial() { ingest_small_copies(*this); }

  std::filesystem::path manifest() const {
    std::string name;
    std::ifstream(path() / "CURRENT") >> name;
    return path() / name;
  }
  void check_nothing_is_left() {
    CHECK(count_keys_on_disk(*this, rocks::kEntryKeys) == 0);
    CHECK(count_keys_on_disk(*this, rocks::kExpiryKeys) == 0);
    require_eventually([this] { return count_staged_files(*this) == 0; });
  }
};

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: a copy beside live writes is written about once") {
  open();
  CopySource source(600);
  const std::uint64_t before = files().written_bytes();
  REQUIRE_FALSE(source.send_rest(*partition(), 1));
  CHECK(source.is_staged());
  CHECK(files().written_bytes() - before < source.bytes() * 5 / 4);
  CHECK(table_files(path()).size() >= source.bytes() / tuning.write_buffer_bytes - 1);
  source.check(*partition());
  crash(true);
  CHECK(scrub(open()) == "");
  source.check(*partition());
}

TEST_CASE("ingestion: any mix of chunks, writes, reads and syncs gives the entries of the primary") {
  for (std::uint64_t seed = chosen_seed(); seed < chosen_seed() + 12; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    IngestionTrial trial;
    trial.options.sync_answers = seed % 3 != 0;
    trial.open();
    CopySource source(200, seed);
    const auto copy = trial.partition();
    REQUIRE(copy->expect_chunk());
    REQUIRE(copy->apply({}, "incomplete", nullptr));
    while (!source.is_sent()) {
      for (std::uint64_t writes = random() % (1 + (seed % 4 * 8)); writes > 0; --writes)
        REQUIRE_FALSE(source.send_write(*copy));
      REQUIRE_FALSE(source.send_chunk(*copy));
      if (random() % 40 == 0) REQUIRE_FALSE(sync(*copy, SyncPurpose::answer));
      if (random() % 40 == 0) REQUIRE_FALSE(get(*copy, "0").error);
    }
    if (seed % 2 == 0) CHECK(source.has_same_entries(scan(*copy).chunk));
    REQUIRE_FALSE(source.send_rest(*copy));
    const std::size_t expiring = source.check(*copy);
    CHECK(count_keys_on_disk(trial, rocks::kExpiryKeys) == expiring);
    CHECK(count_staged_files(trial) == 0);
  }
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: a read sees a held write") {
  open();
  const auto copy = partition();
  REQUIRE_FALSE(CopySource(100).send_chunk(*copy));
  REQUIRE_FALSE(put(*copy, "held", "v"));
  CHECK(get(*copy, "held").entry);
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: a copy that cannot be staged or ingested goes through the log") {
  CopySource source(300);
  int writes = 1;
  SUBCASE("a small one") {
    tuning.partition_file_bytes = 4 * source.bytes();
    open();
  }
  SUBCASE("without spare descriptors") {
    options.max_open_files = rocks::kLeastOpenTableFiles;
    open();
  }
  SUBCASE("without hard links") {
    open();
    files().fail(FaultFileSystem::Action::link, "", rocksdb::IOStatus::NotSupported());
  }
  SUBCASE("without the permission for them") {
    open();
    files().fail(FaultFileSystem::Action::link, "",
                 rocksdb::IOStatus::IOError(std::generic_category().message(EACCES)));
  }
  SUBCASE("with too many live writes") {
    open();
    writes = 100;
  }
  SUBCASE("inside an older file") {
    open();
    REQUIRE_FALSE(put(*partition(0), "k", "v"));
    REQUIRE(rocks().CompactRange({}, nullptr, nullptr).ok());
  }
  SUBCASE("over a drop of this process, or of an earlier one") {
    open();
    REQUIRE_FALSE(put(*partition(1), "k", "v"));
    REQUIRE_FALSE(drop(*partition(1)));
    CHECK_FALSE(partition(1)->expect_chunk());
    close();
    open();
    REQUIRE(rocks().SetOptions({{"disable_auto_compactions", "true"}}).ok());
  }
  REQUIRE_FALSE(source.send_rest(*partition(1), writes));
  CHECK_FALSE(source.is_staged());
  CHECK(count_staged_files(*this) == 0);
  crash(true);
  open();
  source.check(*partition(1));
}

TEST_CASE("ingestion: a crash at any step leaves the whole copy, or an incomplete one that a drop removes") {
  for (const int variant : {0, 1, 2}) {
    bool is_acknowledged = false;
    for (std::uint64_t steps = 0; !is_acknowledged; ++steps) {
      INFO(fmt::format("variant {}, after {} steps", variant, steps));
      std::atomic<bool> has_orphans = false;
      IngestionTrial trial;
      trial.options.log = [&](LogLevel /*level*/, std::string_view line) {
        if (line.find("unfinished copies") != std::string_view::npos) has_orphans = true;
      };
      trial.open();
      if (variant == 2) trial.files().fail(FaultFileSystem::Action::link, "", rocksdb::IOStatus::NoSpace());
      CopySource source(90, chosen_seed());
      trial.files().freeze_after(steps);
      is_acknowledged = !source.send_rest(*trial.partition(), 2) && !trial.files().is_frozen();
      trial.crash(variant != 0);
      CHECK(trial.open().damage() == "");
      CHECK(count_staged_files(trial) == 0);
      CHECK_FALSE(has_orphans);  // only a disk that loses synced writes leaves them
      const auto copy = trial.partition();
      if (is_acknowledged || copy->state() == "complete") source.check(*copy);
      REQUIRE_FALSE(drop(*copy));
      trial.check_nothing_is_left();
    }
  }
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: a copy that is closed or dropped half way leaves nothing") {
  open();
  auto copy = partition();
  CopySource source(200);
  for (int chunk = 0; chunk < 6; ++chunk) {
    REQUIRE_FALSE(source.send_chunk(*copy));
    REQUIRE_FALSE(source.send_write(*copy));
  }
  REQUIRE(count_staged_files(*this) == 1);
  CHECK(copy->state() == "incomplete");
  SUBCASE("dropped") {}
  SUBCASE("closed") {
    copy.reset();
    copy = partition();
    CHECK(copy->state() == "");
  }
  REQUIRE_FALSE(drop(*copy));
  check_nothing_is_left();
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: a close does not wait for it, but the next drop does") {
  open();
  auto copy = partition();
  REQUIRE_FALSE(CopySource(200).send_chunk(*copy));
  files().hold(FaultFileSystem::Action::link, "");
  REQUIRE_FALSE(copy->sync(SyncPurpose::role, nullptr));
  require_eventually([&] { return files().is_holding(); });
  copy.reset();
  copy = partition();
  CHECK_FALSE(copy->drop(nullptr));
  files().release();
  REQUIRE_FALSE(sync(*copy));
  check_nothing_is_left();
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: no call of an owner waits for the MANIFEST") {
  options.cache_bytes = 0;
  SUBCASE("with syncs") {}
  SUBCASE("without") { options.sync_answers = false; }
  open();
  const auto copy = partition(0);
  const auto other = partition(1);
  REQUIRE_FALSE(CopySource(200).send_chunk(*copy));
  files().hold(FaultFileSystem::Action::sync, manifest().filename());
  REQUIRE_FALSE(copy->sync(SyncPurpose::role, nullptr));
  require_eventually([&] { return files().is_holding(); });
  CHECK(other->apply(std::vector{StorageChange{.key = "k", .version = 1}}, {}, nullptr).has_value() ==
        options.sync_answers);
  if (options.sync_answers) CHECK_FALSE(other->get("k", nullptr));
  files().release();
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: a start refuses a MANIFEST that has lost it") {
  open();
  const std::uint64_t bytes_before = std::filesystem::file_size(manifest());
  REQUIRE_FALSE(CopySource(50).send_rest(*partition()));
  crash();
  std::filesystem::resize_file(manifest(), bytes_before);
  CHECK(require_refused().says("the MANIFEST is incomplete"));
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: a witness in an obsolete log raises no alarm") {
  open();
  REQUIRE_FALSE(CopySource(50).send_rest(*partition()));
  const std::filesystem::path log = largest(".log");
  const std::string logged = files_in(path()).at(log.filename());
  REQUIRE_FALSE(drop(*partition()));
  REQUIRE(rocks().CompactRange({}, nullptr, nullptr).ok());
  crash();
  write_file(log, logged);
  open();
  check_nothing_is_left();
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: a leftover link to a live file is not written through") {
  open();
  CopySource first(50);
  REQUIRE_FALSE(first.send_rest(*partition(0)));
  crash();
  std::filesystem::create_hard_link(largest(".sst"), path() / "incoming-1");
  open();
  REQUIRE_FALSE(CopySource(50, 2).send_rest(*partition(1)));
  first.check(*partition(0));
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: a failed write or sync of the file fails the storage") {
  open();
  const auto error = rocksdb::IOStatus::IOError("injected");
  SUBCASE("write") { files().fail(FaultFileSystem::Action::write, "incoming-1", error); }
  SUBCASE("sync") { files().fail(FaultFileSystem::Action::sync, "incoming-1", error); }
  SUBCASE("sync under its new name") { files().fail(FaultFileSystem::Action::sync, ".sst", error); }
  CHECK(CopySource(50).send_rest(*partition()));
  CHECK(put(*partition(1), "k", "v"));
}

TEST_CASE("ingestion: after a failed sync of the MANIFEST the directory opens") {
  bool has_struck = true;
  for (std::uint64_t calls = 0; has_struck; ++calls) {
    CAPTURE(calls);
    IngestionTrial trial;
    trial.open();
    REQUIRE_FALSE(put(*trial.partition(1), "k", "v"));
    trial.files().strike({.name_part = "MANIFEST", .calls_before = calls, .error = rocksdb::IOStatus::IOError("x")});
    static_cast<void>(CopySource(50).send_rest(*trial.partition()));
    has_struck = trial.files().has_struck();
    trial.close();
    trial.files().fail_nothing();
    REQUIRE_FALSE(trial.try_open());
    CHECK(scrub(trial.storage()) == "");
    CHECK(get(*trial.partition(1), "k").entry);
  }
}

TEST_CASE("ingestion: no failed read of the staged file loses entries") {
  bool has_struck = true;
  for (std::uint64_t calls = 0; has_struck; ++calls) {
    CAPTURE(calls);
    IngestionTrial trial;
    trial.open();
    CopySource source(30);
    trial.files().strike({.name_part = "incoming", .calls_before = calls, .error = rocksdb::IOStatus::IOError("x")});
    if (!source.send_rest(*trial.partition())) source.check(*trial.partition());
    has_struck = trial.files().has_struck();
  }
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: staged files count as used, and a nearly full disk stages nothing") {
  options.max_disk_bytes = kLeastMaxDiskBytes;
  tuning.most_reserve_bytes = std::uint64_t{1} << 20U;
  tuning.write_buffer_bytes = std::size_t{256} << 10U;
  rocks::Database database(options, tuning);
  rocks::OpenBatch batches(database, 1);
  const rocks::SetAside set_aside(options);
  rocks::DiskMeter meter(options.directory, database, batches, set_aside);
  const std::uint64_t room = meter.room_bytes();
  CHECK(meter.has_room_to_stage());
  meter.note_staged(0, room / 2);
  meter.measure();
  CHECK(meter.room_bytes() == room - (room / 2));
  CHECK_FALSE(meter.has_room_to_stage());
}

TEST_CASE_FIXTURE(IngestionTrial, "ingestion: a scan finds the newer entries beside a damaged block of its file") {
  open();
  REQUIRE_FALSE(CopySource(50).send_rest(*partition()));
  const std::filesystem::path ingested = largest(".sst");
  for (int key = 0; key < 50; ++key)
    REQUIRE_FALSE(put(*partition(), std::to_string(key), "newer"));
  close();
  flip_byte(ingested, 20'000);
  open();
  const auto copy = partition();
  std::size_t found = 0;
  for (ScanChunk chunk{.next = 0}; chunk.next != kScanEnd; found += chunk.entries.size())
    chunk = await<StorageScanResult>([&](auto later) { return copy->scan(chunk.next, 1000, std::move(later)); }).chunk;
  CHECK(found == 50);
}

}  // namespace
}  // namespace dht::testing
