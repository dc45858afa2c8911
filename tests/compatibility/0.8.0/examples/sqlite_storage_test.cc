#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "sqlite_storage.h"

#include <array>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>
#include <sys/resource.h>

#include <dht/testing/cluster.h>
#include <dht/testing/simulation.h>
#include <dht/testing/storage_checks.h>

namespace {

/// In the working directory, because the system's temporary one may not be on a disk.
class TempDirectory {
 public:
  TempDirectory() { REQUIRE(::mkdtemp(name_.data()) != nullptr); }
  ~TempDirectory() {
    std::error_code ignored;
    std::filesystem::remove_all(name_, ignored);
  }
  TempDirectory(const TempDirectory&) = delete;
  TempDirectory& operator=(const TempDirectory&) = delete;

  std::filesystem::path path() const { return name_; }

 private:
  std::string name_ = "sqlite-test-XXXXXX";
};

std::unique_ptr<dht::Storage> open_sqlite(const std::string& directory) {
  return std::make_unique<SqliteStorage>(directory + "/table.db");
}

class SqliteSubject final : public dht::testing::StorageSubject {
 public:
  /// `root` is an empty directory.
  explicit SqliteSubject(const std::filesystem::path& root) : data_(root / "data"), crashed_(root / "crashed") {
    std::filesystem::create_directory(data_);
    storage_ = open_sqlite(data_);
  }

  dht::Storage& storage() override { return *storage_; }
  /// Keeps the files as a killed process would leave them.
  bool crash() override {
    std::filesystem::copy(data_, crashed_);
    return true;
  }
  void reopen() override {
    storage_.reset();
    if (std::filesystem::exists(crashed_)) {
      std::filesystem::remove_all(data_);
      std::filesystem::rename(crashed_, data_);
    }
    storage_ = open_sqlite(data_);
  }
  bool allows_threads() const override { return true; }

 private:
  std::filesystem::path data_;
  std::filesystem::path crashed_;
  std::unique_ptr<dht::Storage> storage_;
};

TEST_CASE("SqliteStorage passes the storage checks") {
  for (const dht::testing::StorageCheck& check : dht::testing::storage_checks()) {
    const TempDirectory directory;  // any new, empty directory
    SqliteSubject subject{directory.path()};
    REQUIRE(dht::testing::applies(check, subject, /*crashes=*/true));
    const std::optional<std::string> wrong = check.run(subject);
    CHECK_MESSAGE(!wrong, check.name << ": " << wrong.value_or(""));
  }
}

TEST_CASE("a cluster on SQLite keeps its entries when all nodes crash") {
  dht::testing::Cluster cluster{{.nodes = 3, .durable = true, .disk_storage = {open_sqlite}}};
  cluster.table(0).put("colour", "green");
  for (std::size_t i = 0; i < cluster.size(); ++i)
    cluster.crash(i);
  for (std::size_t i = 0; i < cluster.size(); ++i)
    cluster.restart(i);
  REQUIRE(cluster.run_until([&] { return cluster.node(1).is_ready(); }));
  CHECK(cluster.table(1).get("colour").value().value == "green");
}

TEST_CASE("SqliteStorage runs in the simulator") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    const auto report = dht::testing::simulate({.seed = seed, .disk_storage = {open_sqlite}});
    CHECK_MESSAGE(report.ending == dht::testing::Ending::clean, report.property << ": " << report.reason);
  }
}

TEST_CASE("the simulator restarts nodes from SqliteStorage") {
  int restarts = 0;
  const auto open = [&](const std::string& directory) {
    auto storage = open_sqlite(directory);
    restarts += storage->stored().empty() ? 0 : 1;
    return storage;
  };
  for (std::uint64_t seed = 5; restarts == 0; ++seed) {
    REQUIRE(seed < 100);
    CHECK(dht::testing::simulate({.seed = seed, .disk_storage = {open}}).ending == dht::testing::Ending::clean);
  }
}

std::error_code put_into(dht::PartitionStorage& partition, std::string_view key, std::string_view value) {
  const std::array changes{dht::StorageChange{.key = key, .value = value, .version = 1}};
  return partition.apply(changes, key, nullptr)->error;
}

TEST_CASE("keys that share a position stay apart, and are scanned in one chunk") {
  // With the seed zero, this ending cancels the rest of a key in the hash.
  const std::string ending = "\xf4\x65\xb9\xa1\x6a\x9e\x78\x6e--------";
  REQUIRE(dht::scan_position(0, "a" + ending) == dht::scan_position(0, "b" + ending));
  const TempDirectory directory;
  const auto storage = open_sqlite(directory.path());
  const auto partition = storage->open(dht::ClusterId{1}, 0);
  REQUIRE_FALSE(put_into(*partition, "a" + ending, "1"));
  REQUIRE_FALSE(put_into(*partition, "b" + ending, "2"));
  CHECK(partition->get("a" + ending, nullptr)->entry.value().value == "1");
  CHECK(partition->scan(0, 1, nullptr)->chunk.entries.size() == 2);
}

TEST_CASE("a file that is in use, or that cannot be created, is refused") {
  const TempDirectory directory;
  open_sqlite(directory.path());
  const auto storage = open_sqlite(directory.path());
  CHECK_THROWS_AS(open_sqlite(directory.path()), std::runtime_error);
  CHECK_THROWS_AS(open_sqlite(directory.path() / "missing"), std::runtime_error);
}

TEST_CASE("a storage that has only its reserve left is full, takes writes, and gives room back") {
  const TempDirectory directory;
  const std::filesystem::path file = directory.path() / "table.db";
  CHECK_FALSE(SqliteStorage(file, 0).is_full());
  SqliteStorage storage{file, std::filesystem::space(file).capacity};
  CHECK(storage.is_full());
  const auto partition = storage.open(dht::ClusterId{1}, 0);
  CHECK_FALSE(put_into(*partition, "large", std::string(1'000'000, 'v')));
  CHECK_FALSE(partition->sync(dht::SyncPurpose::role, nullptr)->error);
  CHECK(std::filesystem::file_size(file) > 1'000'000);
  CHECK_FALSE(partition->drop(nullptr)->error);
  CHECK_FALSE(partition->sync(dht::SyncPurpose::role, nullptr)->error);
  CHECK(std::filesystem::file_size(file) < 100'000);
}

/// Syncs while no file of this process may grow, as on a disk without any room.
std::error_code sync_without_room(dht::PartitionStorage& partition) {
  std::signal(SIGXFSZ, SIG_IGN);
  rlimit usual{};
  getrlimit(RLIMIT_FSIZE, &usual);
  const rlimit none{0, usual.rlim_max};
  setrlimit(RLIMIT_FSIZE, &none);
  const std::error_code error = partition.sync(dht::SyncPurpose::answer, nullptr)->error;
  setrlimit(RLIMIT_FSIZE, &usual);
  return error;
}

TEST_CASE("a failed sync fails the storage once, and a restart finds what was synced before") {
  const TempDirectory directory;
  std::vector<std::string> failures;
  {
    const auto storage = open_sqlite(directory.path());
    storage->on_failure([&](std::string reason) { failures.push_back(std::move(reason)); });
    const auto partition = storage->open(dht::ClusterId{1}, 0);
    REQUIRE_FALSE(put_into(*partition, "synced", "1"));
    REQUIRE_FALSE(partition->sync(dht::SyncPurpose::answer, nullptr)->error);
    REQUIRE_FALSE(put_into(*partition, "lost", "2"));
    CHECK(sync_without_room(*partition));
    CHECK(put_into(*partition, "refused", "3"));
    CHECK(partition->get("synced", nullptr)->error);
    CHECK_THROWS_AS(storage->open(dht::ClusterId{1}, 1), std::system_error);
  }
  REQUIRE(failures.size() == 1);
  CHECK(failures.front().ends_with("table.db: disk I/O error"));
  const auto storage = open_sqlite(directory.path());
  const auto partition = storage->open(dht::ClusterId{1}, 0);
  CHECK(partition->state() == "synced");
  CHECK(partition->scan(0, 1000, nullptr)->chunk.entries.size() == 1);
}

}  // namespace
