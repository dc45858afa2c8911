// The sync number follows all writes that its sync covers, whichever write carries it.
#include "trial.h"

namespace dht::testing {
namespace {

using rocks::SyncNumber;

bool write_one_batch(rocks::Database& database, SyncNumber number, std::size_t bytes = 1) {
  rocksdb::WriteBatch batch = batch_with_value(bytes);
  return database.write(batch, number).ok();
}

TEST_CASE("sync number: a sync writes nothing more if the last batch has the number") {
  Trial trial;
  rocks::Database database(trial.options, trial.tuning);
  REQUIRE(write_one_batch(database, SyncNumber::append));
  CHECK(rocks::read_sync_file(trial.options.directory) == 0U);
  const std::uint64_t sequence = database.rocks().GetLatestSequenceNumber();
  REQUIRE(database.sync());
  CHECK(database.rocks().GetLatestSequenceNumber() == sequence);
  CHECK(rocks::read_sync_file(trial.options.directory) == 1U);
}

TEST_CASE("sync number: the loss of the last synced batch is noticed, and the loss of a later batch is no damage") {
  for (const SyncNumber last : {SyncNumber::omit, SyncNumber::append}) {
    Trial trial;
    trial.options.sync_answers = false;  // so that writes reach the file without a sync
    const auto log_bytes = [&] { return files_in(trial.path()).at(trial.newest_log().filename()); };
    std::string before_last;
    std::string synced;
    {
      rocks::Database database(trial.options, trial.tuning);
      REQUIRE(write_one_batch(database, SyncNumber::append));
      before_last = log_bytes();
      REQUIRE(write_one_batch(database, last));
      REQUIRE(database.sync());
      synced = log_bytes();
      REQUIRE(write_one_batch(database, SyncNumber::append));
      trial.files().freeze();
    }
    trial.files().thaw(false);
    write_file(trial.largest(".log"), before_last);
    CHECK(trial.require_refused().says("writes that were confirmed cannot be read"));
    write_file(trial.largest(".log"), synced);
    CHECK_FALSE(trial.try_open());
  }
}

TEST_CASE("sync number: a batch that RocksDB refuses neither keeps a number nor uses one up") {
  Trial trial;
  trial.tuning.write_buffer_bytes = std::size_t{64} << 10;
  rocks::Database database(trial.options, trial.tuning);
  trial.files().hold(FaultFileSystem::Action::write, ".sst");
  std::uint64_t accepted = 0;
  while (write_one_batch(database, SyncNumber::append, 20'000))
    ++accepted;
  rocksdb::WriteBatch refused = batch_with_value(1);
  CHECK(database.write(refused, SyncNumber::append).IsIncomplete());
  CHECK(refused.Data() == batch_with_value(1).Data());
  CHECK(database.sync());
  CHECK(rocks::read_sync_file(trial.options.directory) == accepted);
  trial.files().release();
}

}  // namespace
}  // namespace dht::testing
