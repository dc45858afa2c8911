// What a power cut leaves of unsynced writes, and how the next process knows that some may be lost.
#include "damaged_files.h"

namespace dht::testing {
namespace {

TEST_CASE("power cut: a directory is suspect from an unclean end without syncs until its copies are compared") {
  for (const bool syncs_later : {false, true}) {
    CAPTURE(syncs_later);
    Trial trial;
    trial.tuning.check_space_each = std::chrono::milliseconds(5);
    CHECK_FALSE(trial.open().may_have_lost_writes());
    trial.crash(true);
    trial.options.sync_answers = false;
    CHECK_FALSE(trial.open().may_have_lost_writes());
    REQUIRE_FALSE(put(*trial.partition(), "k", "v"));
    trial.close();
    CHECK_FALSE(trial.open().may_have_lost_writes());
    trial.crash(true);

    trial.options.sync_answers = syncs_later;
    CHECK(trial.open().may_have_lost_writes());
    trial.close();
    Storage& storage = trial.open();
    CHECK(storage.may_have_lost_writes());
    storage.note_copies_compared();
    CHECK_FALSE(storage.may_have_lost_writes());
    if (syncs_later) require_eventually([&] { return !std::filesystem::exists(trial.path() / "unsynced"); });
    trial.crash(true);
    CHECK(trial.open().may_have_lost_writes() == !syncs_later);
    trial.close();
    trial.open().note_copies_compared();
    trial.close();
    CHECK_FALSE(trial.open().may_have_lost_writes());
  }
}

TEST_CASE("power cut: a log is written only when the older logs are synced") {
  for (const bool sync_answers : {false, true}) {
    CAPTURE(sync_answers);
    Trial trial;
    trial.options.sync_answers = sync_answers;
    trial.open();
    for (int log = 0; log < 3; ++log) {
      if (log != 0) begin_new_log(trial, trial.rocks());
      // More than RocksDB's buffer for the log.
      REQUIRE_FALSE(put(*trial.partition(), std::to_string(log), std::string(300'000, 'v')));
      trial.rocks();
    }
    CHECK(trial.files().most_unsynced_logs() == 1);
    trial.files().freeze();
    trial.files().release();
    trial.crash(true);
    trial.open();
    CHECK(get(*trial.partition(), "0").entry);
    CHECK(get(*trial.partition(), "1").entry);
  }
}

TEST_CASE("power cut: if the old log cannot be synced, the storage fails and the new log stays empty") {
  for (const bool sync_answers : {false, true}) {
    CAPTURE(sync_answers);
    Trial trial;
    trial.options.sync_answers = sync_answers;
    trial.open();
    const auto partition = trial.partition();
    REQUIRE_FALSE(put(*partition, "old", "v"));
    begin_new_log(trial, trial.rocks());
    trial.files().fail(FaultFileSystem::Action::sync, ".log", rocksdb::IOStatus::IOError("injected"));
    const std::uint64_t written = trial.files().written_bytes();
    CHECK((put(*partition, "new", "v") || sync(*partition)));
    CHECK(trial.files().written_bytes() == written);
  }
}

}  // namespace
}  // namespace dht::testing
