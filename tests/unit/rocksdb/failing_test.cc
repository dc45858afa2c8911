// Disks that fail while the storage is in use. The storage reports the failure once and refuses all further calls.
// After a restart all confirmed writes are there.
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <thread>

#include <sys/resource.h>
#include <unistd.h>

#include <dht/error.h>

#include "many_files.h"

namespace dht::testing {
namespace {

using Action = FaultFileSystem::Action;

/// Receives the storage's failure message, and checks that there is only one.
class Listener {
 public:
  explicit Listener(Storage& storage) {
    storage.on_failure([told = told_, times = times_](std::string sentence) {
      if (++*times == 1) told->set_value(std::move(sentence));
    });
  }
  std::string sentence() {
    REQUIRE(future_.wait_for(std::chrono::seconds(60)) == std::future_status::ready);
    CHECK(*times_ == 1);
    return future_.get();
  }

 private:
  std::shared_ptr<std::promise<std::string>> told_ = std::make_shared<std::promise<std::string>>();
  std::shared_ptr<std::atomic<int>> times_ = std::make_shared<std::atomic<int>>(0);
  std::future<std::string> future_ = told_->get_future();
};

void require_failed(PartitionStorage& partition, std::error_code code) {
  const StorageChange change{StorageChange::Kind::put, "k", "v", 1, {}};
  CHECK(partition.apply({&change, 1}, {}, nullptr)->error == code);
  CHECK(partition.get("k", nullptr)->error == code);
  CHECK(partition.get_version("k", nullptr)->error == code);
  CHECK(partition.scan(0, 1, nullptr)->error == code);
  CHECK(partition.sync(SyncPurpose::answer, nullptr)->error == code);
  CHECK(partition.sync(SyncPurpose::role, nullptr)->error == code);
  CHECK(partition.drop(nullptr)->error == code);
}

/// Makes a sync fail after a confirmed write. Checks the error, the message, and the entries after a restart.
void check_failing_sync(Action action, const rocksdb::IOStatus& status, std::error_code code, std::string_view words) {
  Trial trial;
  Storage& storage = trial.open();
  Listener listener(storage);
  {
    const auto partition = trial.partition();
    REQUIRE_FALSE(put(*partition, "confirmed", "v", "state"));
    REQUIRE_FALSE(sync(*partition, SyncPurpose::answer));
    trial.files().fail(action, ".log", status);
    REQUIRE_FALSE(put(*partition, "not confirmed", "v"));
    CHECK(sync(*partition, SyncPurpose::answer) == code);
    const std::string sentence = listener.sentence();
    CHECK(sentence.find(words) != std::string::npos);
    CHECK(sentence.find("Every write that was confirmed as durable is kept") != std::string::npos);
    CHECK(sentence.find(status.ToString()) != std::string::npos);
    // The disk works again, but the storage stays failed.
    trial.files().fail_nothing();
    require_failed(*partition, code);
    std::string again;
    storage.on_failure([&again](std::string told) { again = std::move(told); });
    CHECK(again == sentence);
  }
  trial.crash(true);
  trial.open();
  const auto partition = trial.partition();
  CHECK(get(*partition, "confirmed").entry);
  const std::string state = partition->state();
  CHECK((state == "state" || state.empty()));
}

TEST_CASE("a sync of the log that fails makes the storage fail for good") {
  check_failing_sync(Action::sync, rocksdb::IOStatus::IOError("injected"), std::make_error_code(std::errc::io_error),
                     " fails: ");
}

TEST_CASE("a write to the log that fails makes the storage fail for good") {
  check_failing_sync(Action::write, rocksdb::IOStatus::IOError("injected"), std::make_error_code(std::errc::io_error),
                     " fails: ");
}

TEST_CASE("a full disk makes the storage fail for good, and the message says so") {
  check_failing_sync(Action::write, rocksdb::IOStatus::NoSpace("injected"),
                     std::make_error_code(std::errc::no_space_on_device), " is full: ");
}

TEST_CASE("a quota that is used up counts as a full disk") {
  check_failing_sync(Action::write, rocksdb::IOStatus::IOError("injected", std::strerror(EDQUOT)),
                     std::make_error_code(std::errc::no_space_on_device), " is full: ");
}

TEST_CASE("writes beside a sync that fails end with the error, not with the process") {
  Trial trial;
  trial.open();
  const auto partition = trial.partition();
  trial.files().hold(Action::sync, ".log");
  trial.files().fail(Action::write, ".log", rocksdb::IOStatus::NoSpace("injected"));
  REQUIRE_FALSE(put(*partition, "k", "v"));
  std::promise<std::error_code> synced;
  REQUIRE_FALSE(
      partition->sync(SyncPurpose::answer, [&synced](StorageWriteResult done) { synced.set_value(done.error); }));
  while (!trial.files().is_holding())
    std::this_thread::yield();
  // So many bytes that RocksDB passes them on before the next sync.
  REQUIRE_FALSE(put(*partition, "large", std::string(4 << 20, 'v')));
  trial.files().release();
  CHECK(synced.get_future().get() == std::errc::no_space_on_device);
  require_failed(*partition, std::make_error_code(std::errc::no_space_on_device));
}

TEST_CASE("a compaction that finds no disk space is no failure, and can be tried again") {
  Trial trial;
  Storage& storage = trial.open();
  storage.on_failure([](const std::string& sentence) { FAIL_CHECK(sentence); });
  const auto partition = trial.partition();
  for (const std::string_view value : {"old", "new"}) {
    REQUIRE_FALSE(put(*partition, "k", value));
    REQUIRE(trial.rocks().Flush({}).ok());
  }
  trial.files().fail(Action::write, ".sst", rocksdb::IOStatus::NoSpace("injected"));
  CHECK(trial.rocks().CompactRange({}, nullptr, nullptr).IsNoSpace());
  REQUIRE_FALSE(put(*partition, "k", "newest"));
  CHECK_FALSE(sync(*partition));
  trial.files().fail_nothing();
  CHECK(trial.rocks().CompactRange({}, nullptr, nullptr).ok());
  CHECK(get(*partition, "k").entry->value.view() == "newest");
}

TEST_CASE("without syncs for answers a failed write completes later, with the error") {
  Trial trial;
  trial.options.sync_answers = false;
  Storage& storage = trial.open();
  Listener listener(storage);
  const auto partition = trial.partition();
  REQUIRE_FALSE(put(*partition, "first", "v"));
  trial.files().fail(Action::write, ".log", rocksdb::IOStatus::NoSpace("injected"));
  std::promise<std::error_code> later;
  const StorageChange change{StorageChange::Kind::put, "k", "v", 1, {}};
  CHECK_FALSE(partition->apply({&change, 1}, {}, [&](StorageWriteResult written) { later.set_value(written.error); }));
  CHECK(later.get_future().get() == std::errc::no_space_on_device);
  CHECK(listener.sentence().find(" is full: ") != std::string::npos);
  require_failed(*partition, std::make_error_code(std::errc::no_space_on_device));
}

TEST_CASE("a flush in the background that fails makes the storage fail for good, even if no call was under way") {
  Trial trial;
  trial.tuning.write_buffer_bytes = std::size_t{64} << 10;
  Storage& storage = trial.open();
  Listener listener(storage);
  {
    const auto partition = trial.partition();
    REQUIRE_FALSE(put(*partition, "first", "v"));
    REQUIRE_FALSE(sync(*partition));
    trial.files().fail(Action::write, ".sst", rocksdb::IOStatus::NoSpace("injected"));
    // Writes that no longer fit into memory fail once the error is known.
    for (int i = 0; i < 200; ++i) {
      if (put(*partition, "key " + std::to_string(i), std::string(1000, 'v'))) break;
    }
    CHECK(listener.sentence().find(" is full: ") != std::string::npos);
    require_failed(*partition, std::make_error_code(std::errc::no_space_on_device));
  }
  trial.files().fail_nothing();
  trial.crash();
  trial.open();
  CHECK(get(*trial.partition(), "first").entry);
}

TEST_CASE("all calls under way when the storage fails complete with the error") {
  Trial trial;
  trial.open();
  const auto partition = trial.partition();
  trial.files().hold(Action::sync, ".log");
  trial.files().fail(Action::sync, ".log", rocksdb::IOStatus::IOError("injected"));
  std::atomic<int> failed = 0;
  for (int i = 0; i < 20; ++i) {
    REQUIRE_FALSE(put(*partition, "k", "v"));
    REQUIRE_FALSE(
        partition->sync(SyncPurpose::role, [&](StorageWriteResult written) { failed += written.error ? 1 : 100; }));
  }
  trial.files().release();
  while (failed < 20)
    std::this_thread::yield();
  CHECK(failed == 20);
}

/// Limits the size of this process's files while the object exists, as a full disk does.
class FileSizeLimit {
 public:
  explicit FileSizeLimit(rlim_t bytes) {
    std::signal(SIGXFSZ, SIG_IGN);
    REQUIRE(getrlimit(RLIMIT_FSIZE, &before_) == 0);
    const rlimit limit{bytes, before_.rlim_max};
    REQUIRE(setrlimit(RLIMIT_FSIZE, &limit) == 0);
  }
  ~FileSizeLimit() { setrlimit(RLIMIT_FSIZE, &before_); }
  FileSizeLimit(const FileSizeLimit&) = delete;
  FileSizeLimit& operator=(const FileSizeLimit&) = delete;

 private:
  rlimit before_{};
};

TEST_CASE("a file that cannot grow makes the storage fail for good, and a restart finds all confirmed writes") {
  Trial trial;
  trial.tuning.env = rocksdb::Env::Default();
  Storage& storage = trial.open();
  Listener listener(storage);
  int confirmed = 0;
  {
    const auto partition = trial.partition();
    const FileSizeLimit limit(300'000);
    std::error_code error;
    for (; !error && confirmed < 2000; confirmed += error ? 0 : 1) {
      error = put(*partition, "key " + std::to_string(confirmed), std::string(1000, 'v'));
      if (!error) error = sync(*partition);
    }
    CHECK(error == std::errc::io_error);
    CHECK(listener.sentence().find("File too large") != std::string::npos);
    CHECK(confirmed > 100);
    CHECK(confirmed < 400);
  }
  trial.close();
  trial.open();
  const auto partition = trial.partition();
  const StorageScanResult scanned = scan(*partition);
  REQUIRE_FALSE(scanned.error);
  CHECK(scanned.chunk.entries.size() >= static_cast<std::size_t>(confirmed));
  for (int i = 0; i < confirmed; ++i)
    CHECK(get(*partition, "key " + std::to_string(i)).entry);
}

/// While the object exists this process can open no more files.
class NoDescriptors {
 public:
  NoDescriptors() {
    REQUIRE(getrlimit(RLIMIT_NOFILE, &before_) == 0);
    const int lowest_free = ::dup(0);
    REQUIRE(lowest_free > 0);
    ::close(lowest_free);
    const rlimit limit{static_cast<rlim_t>(lowest_free), before_.rlim_max};
    REQUIRE(setrlimit(RLIMIT_NOFILE, &limit) == 0);
  }
  ~NoDescriptors() { setrlimit(RLIMIT_NOFILE, &before_); }
  NoDescriptors(const NoDescriptors&) = delete;
  NoDescriptors& operator=(const NoDescriptors&) = delete;

 private:
  rlimit before_{};
};

/// Receives the first line that the storage logs.
class FirstLine {
 public:
  LogSink sink() {
    return [line = line_, lines = lines_](LogLevel, std::string_view text) {
      if (++*lines == 1) line->set_value(std::string(text));
    };
  }
  std::string get() {
    REQUIRE(future_.wait_for(std::chrono::seconds(60)) == std::future_status::ready);
    return future_.get();
  }

 private:
  std::shared_ptr<std::promise<std::string>> line_ = std::make_shared<std::promise<std::string>>();
  std::shared_ptr<std::atomic<int>> lines_ = std::make_shared<std::atomic<int>>(0);
  std::future<std::string> future_ = line_->get_future();
};

TEST_CASE("without free file descriptors writes wait, and go on when some are free") {
  constexpr int kWrites = 500;
  FirstLine line;
  Trial trial;
  trial.tuning.env = rocksdb::Env::Default();
  trial.tuning.write_buffer_bytes = std::size_t{64} << 10;
  trial.options.log = line.sink();
  trial.open();
  {
    const auto partition = trial.partition();
    std::atomic<int> written = 0;
    std::atomic<int> failed = 0;
    // RocksDB 7 aborts if it fails to create a log while its write buffer has a deleted range.
    REQUIRE_FALSE(put(*partition, "dropped", "v"));
    REQUIRE_FALSE(drop(*partition));
    std::optional<NoDescriptors> shortage(std::in_place);
    const std::string value(1000, 'v');
    for (int i = 0; i < kWrites; ++i) {
      const std::string key = "key " + std::to_string(i);
      const StorageChange change{StorageChange::Kind::put, key, value, 1, {}};
      const auto count = [&](StorageWriteResult result) { ++(result.error ? failed : written); };
      if (const auto now = partition->apply({&change, 1}, {}, count)) count(*now);
    }
    CHECK(line.get().find("ulimit -n") != std::string::npos);
    CHECK(written < kWrites);
    CHECK_FALSE(sync(*trial.partition(1)));  // what was written before is made durable meanwhile
    shortage.reset();
    while (written + failed < kWrites)
      std::this_thread::yield();
    CHECK(failed == 0);
    REQUIRE_FALSE(sync(*partition));
  }
  trial.close();
  trial.open();
  CHECK(scan(*trial.partition()).chunk.entries.size() == kWrites);
}

TEST_CASE("a read that finds no free file descriptor waits for one") {
  FirstLine line;
  Trial trial;
  trial.options.log = line.sink();
  trial.options.max_open_files = 20;
  use_small_files(trial);
  trial.open();
  {
    const auto filled = trial.partition();
    for (std::uint64_t i = 0; i < 1000; ++i)
      REQUIRE_FALSE(put(*filled, "key " + std::to_string(i), noise(i, 2000)));
    REQUIRE(trial.rocks().CompactRange({}, nullptr, nullptr).ok());
  }
  trial.close();
  trial.open();
  const auto partition = trial.partition();
  trial.files().fail(Action::open_for_reading, ".sst",
                     rocksdb::IOStatus::IOError("While open a file", std::strerror(EMFILE)));
  std::promise<StorageReadResult> read;
  std::promise<StorageScanResult> scanned;
  REQUIRE_FALSE(partition->get("key 7", [&](StorageReadResult result) { read.set_value(std::move(result)); }));
  REQUIRE_FALSE(partition->scan(0, 1 << 30, [&](StorageScanResult result) { scanned.set_value(std::move(result)); }));
  line.get();
  trial.files().fail_nothing();
  CHECK(read.get_future().get().entry);
  CHECK(scanned.get_future().get().chunk.entries.size() == 1000);
}

TEST_CASE("if not even a spare descriptor serves a new log, the storage fails and names the limit of open files") {
  Trial trial;
  Listener listener(trial.open());
  REQUIRE_FALSE(put(*trial.partition(), "k", "v"));
  REQUIRE_FALSE(sync(*trial.partition()));
  trial.files().fail(Action::write, ".log", rocksdb::IOStatus::IOError("While open a file", std::strerror(EMFILE)));
  REQUIRE(trial.rocks().Flush({}).ok());
  put(*trial.partition(), "later", "v");
  CHECK(sync(*trial.partition()));
  CHECK(listener.sentence().find("ulimit -n") != std::string::npos);
  trial.close();
  trial.files().fail_nothing();
  trial.open();
  CHECK(get(*trial.partition(), "k").entry);
}

TEST_CASE("a storage can be closed while it waits for a file descriptor") {
  FirstLine line;
  Trial trial;
  trial.options.log = line.sink();
  trial.open();
  REQUIRE_FALSE(put(*trial.partition(), "k", "v"));
  REQUIRE_FALSE(sync(*trial.partition()));
  trial.files().fail(Action::write, ".sst", rocksdb::IOStatus::IOError("While open a file", std::strerror(EMFILE)));
  rocksdb::FlushOptions in_background;
  in_background.wait = false;
  REQUIRE(trial.rocks().Flush(in_background).ok());
  line.get();
  trial.close();
  trial.files().fail_nothing();
  trial.open();
  CHECK(get(*trial.partition(), "k").entry);
}

TEST_CASE("a failure handler that was removed is not called") {
  Trial trial;
  Storage& storage = trial.open();
  std::atomic<int> told = 0;
  storage.on_failure([&told](std::string) { ++told; });
  storage.on_failure(nullptr);
  const auto partition = trial.partition();
  REQUIRE_FALSE(put(*partition, "k", "v"));
  trial.files().fail(Action::sync, ".log", rocksdb::IOStatus::IOError("injected"));
  CHECK(sync(*partition) == std::errc::io_error);
  CHECK(told == 0);
}

}  // namespace
}  // namespace dht::testing
