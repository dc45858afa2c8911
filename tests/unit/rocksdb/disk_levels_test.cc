// How a disk is divided, and how writes slow down when its headroom runs out.
#include "disk_levels.h"

#include <chrono>
#include <cstdint>

#include <doctest/doctest.h>

#include "files/disk_reserve.h"

namespace dht::rocks {
namespace {

constexpr std::uint64_t mib(std::uint64_t count) { return count << 20; }
constexpr FileSizes kLargestSizes{mib(32), mib(64), mib(256), mib(1600)};

DiskLevels levels_of(std::uint64_t bytes) { return {bytes, reserve_for(bytes, mib(128))}; }

TEST_CASE("a larger disk holds a larger part of data") {
  const auto percent = [](std::uint64_t bytes) { return levels_of(bytes).put_level_bytes() * 100 / bytes; };
  CHECK(percent(mib(64)) == 67);
  CHECK(percent(mib(1024)) == 67);
  CHECK(percent(mib(4096)) == 76);
  CHECK(percent(mib(102'400)) == 94);
  CHECK(percent(mib(1'048'576)) == 96);
  CHECK(DiskLevels{mib(100), mib(128)}.most_bytes() == 0);
}

TEST_CASE("files are small enough for the headroom, and have their full size on a roomy disk") {
  for (std::uint64_t bytes = mib(256); bytes < mib(10'000'000); bytes *= 2) {
    const DiskLevels levels = levels_of(bytes);
    const FileSizes sizes = levels.file_sizes(kLargestSizes, levels.put_level_bytes());
    CHECK(24 * sizes.write_buffer_bytes + sizes.first_level_bytes < levels.headroom_bytes());
    CHECK(sizes.compaction_bytes < levels.headroom_bytes());
  }
  CHECK(levels_of(mib(12'000)).file_sizes(kLargestSizes, mib(6000)) == kLargestSizes);
}

TEST_CASE("writes slow down only above the last level, and never stop") {
  const DiskLevels levels = levels_of(mib(1024));
  CHECK(levels.write_rate(levels.most_bytes()) == 0);
  CHECK(levels.write_rate(levels.most_bytes() + 1) > levels.write_rate(levels.most_bytes() + mib(50)));
  CHECK(levels.write_rate(levels.capacity_bytes) > 0);
}

}  // namespace
}  // namespace dht::rocks
