// Small changes of large values are logged as merge operands, and a wrong operand is only damage.
#include "patches.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "damaged_files.h"
#include "model/patch.h"

namespace dht::testing::patches {
namespace {

constexpr std::size_t kValueBytes = 100'000;

struct LargeEntry {
  LargeEntry() {
    trial.options.cache_bytes = std::uint64_t{8} << 20U;
    trial.open();
    partition = trial.partition();
    store();
  }
  ~LargeEntry() { partition.reset(); }
  LargeEntry(const LargeEntry&) = delete;
  LargeEntry& operator=(const LargeEntry&) = delete;

  StorageChange as_put() const { return {.key = "large", .value = value, .version = version}; }
  void store() {
    ++version;
    REQUIRE_FALSE(change(*partition, as_put()));
    REQUIRE_FALSE(sync(*partition));
  }
  void edit(int times = 1) {
    for (; times > 0; --times) {
      value.insert(version * 997 % value.size(), "edit");
      store();
    }
  }
  std::uint64_t logged_bytes_of(int edits) {
    const std::uint64_t before = std::filesystem::file_size(trial.newest_log());
    edit(edits);
    return std::filesystem::file_size(trial.newest_log()) - before;
  }
  void reopen() {
    partition.reset();
    trial.crash();
    trial.open();
    partition = trial.partition();
  }
  void check_value() {
    CHECK((get(*partition, "large").entry == entry_of(as_put())));
    const StorageScanResult scanned = scan(*partition);
    REQUIRE(scanned.chunk.entries.size() == 1);
    CHECK((scanned.chunk.entries.front().entry == entry_of(as_put())));
    CHECK(partition->statistics() == StorageStatistics{1, 5 + value.size()});
  }
  void compact() { REQUIRE(trial.rocks().CompactRange({}, nullptr, nullptr).ok()); }

  const std::string key_on_disk = rocks::entry_key({ClusterId{1}, 0}, scan_position(0, "large"), "large");
  Trial trial;
  std::unique_ptr<PartitionStorage> partition;
  std::string value = noise(1, kValueBytes);
  Version version = 0;
};

TEST_CASE_FIXTURE(LargeEntry, "patches: a small change logs few bytes, and a whole value ends each chain") {
  CHECK(logged_bytes_of(20) < 20 * 200);
  check_value();
  reopen();
  check_value();
  const std::uint64_t with_whole_value = logged_bytes_of(10);
  CHECK(with_whole_value > kValueBytes);
  CHECK(with_whole_value < 2 * kValueBytes);
  compact();
  reopen();
  check_value();
}

TEST_CASE_FIXTURE(LargeEntry, "patches: no other change leaves an outdated value in the cache") {
  edit(2);
  SUBCASE("a long write") { value = noise(2, 2'000'000); }
  SUBCASE("a small value") { value = "small"; }
  SUBCASE("a drop") {
    REQUIRE_FALSE(drop(*partition));
    CHECK_FALSE(get(*partition, "large").entry);
  }
  SUBCASE("a patch and an erase in one call") {
    value += "!";
    const std::array changes{as_put(), StorageChange{.kind = StorageChange::Kind::erase, .key = "large"}};
    const auto apply = [&](StorageWriteHandler later) { return partition->apply(changes, {}, std::move(later)); };
    REQUIRE_FALSE(await<StorageWriteResult>(apply).error);
    CHECK_FALSE(get(*partition, "large").entry);
  }
  store();
  check_value();
  edit();
  reopen();
  check_value();
}

TEST_CASE_FIXTURE(LargeEntry, "patches: a wrong one is damage, ends no write, and a put replaces its entry") {
  REQUIRE_FALSE(put(*partition, "other", "value"));
  const std::string patch = base::small_diff(value, value + "!").value_or("");
  std::string operand = rocks::patch_operand({.version = version}, as_put(), patch);
  SUBCASE("a base of another version") { operand = rocks::patch_operand({.version = 99}, as_put(), patch); }
  SUBCASE("no base") { REQUIRE(trial.rocks().Delete({}, key_on_disk).ok()); }
  SUBCASE("a flipped bit") { operand.back() ^= 1; }
  SUBCASE("a short operand") { operand.resize(3); }
  REQUIRE(trial.rocks().Merge({}, key_on_disk, operand).ok());
  for (const bool is_compacted : {false, true}) {
    if (is_compacted) compact();
    CHECK(get(*partition, "large").error == Errc::corrupt);
    const StorageScanResult scanned = scan(*partition);
    CHECK(scanned.error == Errc::corrupt);
    CHECK(scanned.chunk.entries.size() == 1);
    CHECK_FALSE(put(*partition, "other", "new"));
  }
  CHECK(trial.storage().damage().find("patches") != std::string::npos);
  edit();
  reopen();
  CHECK((get(*partition, "large").entry == entry_of(as_put())));
}

}  // namespace
}  // namespace dht::testing::patches
