// The mark of a clean stop, the replacement of damaged files, and the limit of the directory's size.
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

TEST_CASE("set aside: new copies need room beside the old files, and a wrong format is no damage") {
  Trial trial;
  lose_manifest(trial);
  trial.options.replace_damaged = true;
  CHECK(make_rocksdb_storage(trial.options)->replacement().missing_bytes == 0);
  write_file(trial.path() / "000099.sst", "");
  std::filesystem::resize_file(trial.path() / "000099.sst", kLeastMaxDiskBytes / 2);
  CHECK(make_rocksdb_storage(trial.options)->replacement().missing_bytes != 0);
  write_file(trial.path() / "format", "other");
  CHECK_THROWS_AS(make_rocksdb_storage(trial.options), std::system_error);
}

}  // namespace
}  // namespace dht::testing
