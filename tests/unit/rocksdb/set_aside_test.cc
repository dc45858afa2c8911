// The mark of a clean stop, the replacement of damaged files, and the limit of the directory's size.
#include "files/set_aside.h"

#include "damaged_files.h"
#include "trial.h"

namespace dht::testing {
namespace {

/// Leaves a closed directory with one entry and without a MANIFEST.
void lose_manifest(Trial& trial) {
  trial.open();
  REQUIRE_FALSE(put(*trial.partition(), "k", "v"));
  trial.close();
  for (const auto& [name, bytes] : files_in(trial.path())) {
    if (name.starts_with("MANIFEST")) std::filesystem::remove(trial.path() / name);
  }
  trial.options.max_disk_bytes = kLeastMaxDiskBytes;
}

TEST_CASE("clean stop: a directory is in doubt from a crash until its copies are compared") {
  Trial trial;
  CHECK_FALSE(trial.open().stopped_uncleanly());
  trial.close();
  const std::string earlier = files_in(trial.path()).at("closed");
  CHECK_FALSE(trial.open().stopped_uncleanly());
  CHECK_FALSE(std::filesystem::exists(trial.path() / "closed"));
  REQUIRE_FALSE(put(*trial.partition(), "k", "v"));
  trial.close();
  write_file(trial.path() / "closed", earlier);  // as after a run of release 0.5.0
  CHECK(trial.open().stopped_uncleanly());
  trial.close();
  Storage& storage = trial.open();
  CHECK(storage.stopped_uncleanly());
  storage.note_copies_compared();
  trial.close();
  CHECK_FALSE(trial.open().stopped_uncleanly());
}

TEST_CASE("set aside: files move only on request, and an interrupted move continues") {
  Trial trial;
  lose_manifest(trial);
  CHECK(trial.try_open().value_or(Refusal{}).says("which CURRENT names, is missing"));
  write_file(trial.path() / "damaged", "000008.sst: bad\n");
  write_file(trial.path() / "dhtd.log", "of the operator");
  auto files = files_in(trial.path());
  trial.options.replace_damaged = true;
  CHECK(make_rocksdb_storage(trial.options)->replacement().is_unreadable);
  CHECK(files_in(trial.path()) == files);

  REQUIRE_FALSE(make_rocksdb_storage(trial.options)->request_set_aside());
  std::filesystem::rename(trial.path() / "CURRENT", trial.path() / "set-aside.new/CURRENT");
  const auto storage = make_rocksdb_storage(trial.options);
  CHECK(storage->stored().empty());
  CHECK(storage->damage().empty());
  CHECK(storage->replacement().has_old_files);
  std::erase_if(files, [](const auto& file) { return file.first.starts_with("LO") || file.first == "dhtd.log"; });
  CHECK(files_in(trial.path() / "set-aside") == files);

  storage->remove_old_files();
  require_eventually([&] { return !storage->replacement().has_old_files; });
  CHECK_FALSE(std::filesystem::exists(trial.path() / "set-aside"));
  CHECK(storage->replacement().last_wall_ms != 0);
  CHECK(storage->disk_usage().value_or(DiskUsage{}).total_bytes == kLeastMaxDiskBytes);
  CHECK(storage->free_disk_bytes() < kLeastMaxDiskBytes);
}

TEST_CASE("set aside: new copies need room beside the old files") {
  Trial trial;
  lose_manifest(trial);
  trial.options.replace_damaged = true;
  CHECK(make_rocksdb_storage(trial.options)->replacement().missing_bytes == 0);
  write_file(trial.path() / "000099.sst", "");
  std::filesystem::resize_file(trial.path() / "000099.sst", kLeastMaxDiskBytes / 2);
  CHECK(make_rocksdb_storage(trial.options)->replacement().missing_bytes != 0);
}

TEST_CASE("set aside: a damaged format is damage, but not a newer one, nor another program's directory") {
  Trial trial;
  trial.open();
  REQUIRE_FALSE(put(*trial.partition(), "k", "v"));
  trial.close();
  trial.options.replace_damaged = true;
  for (const char* newer :
       {"dht-rocksdb 9\n", "dht-rocksdb 10", "dht-rocksdb 9.1 zstd\n", "dht-rocksdb 9999999999\n"}) {
    write_file(trial.path() / "format", newer);
    CHECK_THROWS_AS(make_rocksdb_storage(trial.options), std::system_error);
  }
  for (const char* damaged : {"", "dht-rocksdb 0\n", "dht-rocksdb 4\v", "dht-rocksdb $\n", "dht-rpcksdb 4\n"}) {
    write_file(trial.path() / "format", damaged);
    CHECK(make_rocksdb_storage(trial.options)->replacement().is_unreadable);
  }
  SUBCASE("damaged") {}
  SUBCASE("missing") { std::filesystem::remove(trial.path() / "format"); }
  std::filesystem::rename(trial.path() / "synced", trial.path() / "other");
  CHECK_THROWS_AS(make_rocksdb_storage(trial.options), std::system_error);
  std::filesystem::rename(trial.path() / "other", trial.path() / "synced");

  REQUIRE_FALSE(make_rocksdb_storage(trial.options)->request_set_aside());
  const auto storage = make_rocksdb_storage(trial.options);
  CHECK(storage->is_durable());
  CHECK(storage->replacement().has_old_files);
}

TEST_CASE("set aside: the origin moves with the files, and those of an earlier replacement are never removed") {
  Trial trial;
  const auto note_and_set_aside = [&](const DataOrigin& origin) {
    const auto storage = make_rocksdb_storage(trial.options);
    CHECK(storage->replacement().origin == DataOrigin{});
    storage->note_origin(origin);
    require_eventually([&] { return storage->replacement().origin == origin; });
    REQUIRE_FALSE(storage->request_set_aside());
  };
  const DataOrigin first{ClusterId{UINT64_MAX}, 0};
  const DataOrigin second{ClusterId{2}, UINT64_MAX};
  note_and_set_aside(first);
  const ReplacementStatus earlier = make_rocksdb_storage(trial.options)->replacement();
  CHECK(earlier.old_origin == first);
  note_and_set_aside(second);
  CHECK(make_rocksdb_storage(trial.options)->replacement().old_origin == second);

  const std::string line = files_in(trial.path() / "set-aside").at("origin");
  for (std::size_t at = 0; at < line.size(); ++at) {
    std::string flipped = line;
    flipped[at] = static_cast<char>(flipped[at] ^ 1);
    write_file(trial.path() / "set-aside/origin", flipped);
    CHECK(rocks::SetAside(trial.options).status().old_origin == DataOrigin{});
  }

  const auto storage = make_rocksdb_storage(trial.options);
  CHECK(storage->replacement().old_bytes > earlier.old_bytes);
  storage->remove_old_files();
  require_eventually([&] { return !storage->replacement().has_old_files; });
  CHECK(storage->replacement().old_bytes == earlier.old_bytes);
}

}  // namespace
}  // namespace dht::testing
