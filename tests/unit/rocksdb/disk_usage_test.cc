// The figures of Storage::disk_usage, and the limit of the log on a nearly full disk. Disks that are really full:
// tests/integration/full_disk_test.cc.
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <string>

#include "many_files.h"

namespace dht::testing {
namespace {

TEST_CASE("the used bytes count each applied write at once, and are right after a start") {
  Trial trial;
  trial.tuning.most_reserve_bytes = std::uint64_t{4} << 20;
  trial.tuning.check_space_each = std::chrono::hours(1);
  const auto check_used = [&](const Storage& storage, std::uint64_t bytes) {
    const DiskUsage usage = storage.disk_usage().value();
    CHECK(usage.used_bytes >= bytes);
    CHECK(usage.used_bytes < bytes + 500'000);
    CHECK(usage.put_level_bytes < usage.most_bytes);
    CHECK(usage.total_bytes == std::filesystem::space(trial.path()).capacity);
    CHECK(storage.free_disk_bytes() > 1);
  };
  const Storage& storage = trial.open();
  check_used(storage, 0);
  for (std::uint64_t i = 0; i < 200; ++i)
    REQUIRE_FALSE(put(*trial.partition(), std::to_string(i), noise(i, 10'000)));
  check_used(storage, 2'000'000);
  trial.close();
  check_used(trial.open(), 2'000'000);
}

TEST_CASE("a write that exceeds the limit of the log must wait, until the limit is lifted") {
  Trial trial;
  rocks::Database database(trial.options, trial.tuning);
  const auto is_a_write_put_off = [&] {
    for (int i = 0; i < 100; ++i) {
      rocksdb::WriteBatch batch = batch_with_value(100);
      if (database.write(batch, rocks::SyncNumber::omit).IsIncomplete()) return true;
    }
    return false;
  };
  database.limit_writes(1);
  CHECK(is_a_write_put_off());
  database.limit_writes(0);
  CHECK_FALSE(is_a_write_put_off());
}

}  // namespace
}  // namespace dht::testing
