// The reserve of disk space: its size, when puts are refused, and what a write takes from it.
#include "files/disk_reserve.h"

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

#include <doctest/doctest.h>

#include "../../temp_directory.h"

namespace dht::rocks {
namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20;
constexpr std::uint64_t kReserve = 128 * kMiB;

std::uint64_t bytes_in(const std::filesystem::path& directory) {
  std::uint64_t bytes = 0;
  for (const auto& file : std::filesystem::directory_iterator(directory))
    bytes += file.file_size();
  return bytes;
}

TEST_CASE("the reserve is an eighth of a small disk, and has a largest size") {
  CHECK(reserve_for(1024 * kMiB, kReserve) == 128 * kMiB);
  CHECK(reserve_for(64 * kMiB, kReserve) == 8 * kMiB);
  CHECK(reserve_for(std::uint64_t{1} << 50, kReserve) == kReserve);
  CHECK(reserve_for(1024 * kMiB, 0) == 0);
}

TEST_CASE("a disk that can hold only few more files is full") {
  CHECK(lacks_files(false, {.free_files = 10}));
  CHECK_FALSE(lacks_files(false, {.free_files = 100}));
  CHECK(lacks_files(true, {.free_files = 100}));
}

TEST_CASE("a write takes from the reserve what it needs, compactions take half of it, and it is filled up again") {
  const testing::TempDirectory directory;
  DiskReserve reserve(directory.path().string(), kMiB);
  REQUIRE(reserve.bytes() == kMiB);
  reserve.check();
  CHECK_FALSE(reserve.is_short());
  CHECK(bytes_in(directory.path()) == kMiB);

  CHECK(reserve.free_bytes(10'000, ReserveUse::log_or_flush));
  CHECK(reserve.is_short());
  CHECK(bytes_in(directory.path()) <= kMiB - 10'000);
  CHECK(bytes_in(directory.path()) >= kMiB - 20'000);
  reserve.check();
  CHECK_FALSE(reserve.is_short());
  CHECK(bytes_in(directory.path()) == kMiB);

  while (reserve.free_bytes(10'000, ReserveUse::compaction)) {
  }
  CHECK(bytes_in(directory.path()) == kMiB / 2);
  while (reserve.free_bytes(10'000, ReserveUse::log_or_flush)) {
  }
  CHECK(bytes_in(directory.path()) == 0);
  CHECK(reserve.free_file());
}

TEST_CASE("a link in the place of a reserve file leaves the file of somebody else alone") {
  const testing::TempDirectory outside;
  const testing::TempDirectory directory;
  const std::filesystem::path other = outside.path() / "other";
  std::ofstream(other) << "contents";
  std::filesystem::create_symlink(other, directory.path() / "reserve.00");
  DiskReserve(directory.path().string(), kMiB).check();
  CHECK(std::filesystem::file_size(other) == 8);
}

TEST_CASE("without a reserve nothing can be freed, and no file is made") {
  const testing::TempDirectory directory;
  DiskReserve reserve(directory.path().string(), 0);
  reserve.check();
  CHECK_FALSE(reserve.free_bytes(1, ReserveUse::log_or_flush));
  CHECK_FALSE(reserve.free_file());
  CHECK_FALSE(reserve.is_short());
  CHECK(std::filesystem::is_empty(directory.path()));
}

}  // namespace
}  // namespace dht::rocks
