// The default size of dhtd's write buffers.
#include "config/write_buffer.h"

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

#include <doctest/doctest.h>

#include "../../temp_directory.h"
#include "config/option_checks.h"

namespace dhtd::write_buffer_test {
namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
constexpr std::uint64_t kGiB = std::uint64_t{1} << 30U;
constexpr MemoryLimits kAmpleMemory{.resident_bytes = 64 * kGiB};
constexpr DiskRoom kAmpleDisk{.free_bytes = 100 * kGiB};

std::uint64_t chosen_mib(const MemoryLimits& memory, const DiskRoom& disk, dht::ServerOptions options = {}) {
  options.data_dir = "data";
  options.threads = 2;
  return fitting_write_buffer_bytes(completed(options), memory, disk) / kMiB;
}

TEST_CASE("large write buffers must fit into the memory limits") {
  CHECK(chosen_mib({.resident_bytes = 1716 * kMiB}, kAmpleDisk) == 128);
  CHECK(chosen_mib({.resident_bytes = 1715 * kMiB}, kAmpleDisk) == 32);
  CHECK(chosen_mib({.resident_bytes = 2 * kGiB}, kAmpleDisk, {.cache_bytes = kGiB}) == 32);
  // The stacks of the storage's threads count against ulimit.
  CHECK(chosen_mib({.resident_bytes = 64 * kGiB, .mapped_bytes = 2 * kGiB, .stack_bytes = 8 * kMiB}, kAmpleDisk) == 32);
  CHECK(chosen_mib({.resident_bytes = 64 * kGiB, .mapped_bytes = 3 * kGiB, .stack_bytes = 8 * kMiB}, kAmpleDisk) ==
        128);
}

TEST_CASE("large write buffers need free disk space beyond the headroom") {
  CHECK(chosen_mib(kAmpleMemory, {.free_bytes = 9 * kGiB}) == 128);
  CHECK(chosen_mib(kAmpleMemory, {.free_bytes = 8 * kGiB}) == 32);
  CHECK(chosen_mib(kAmpleMemory, {}) == 32);
  // This disk is just below the level at which it refuses puts.
  CHECK(chosen_mib(kAmpleMemory, {.free_bytes = 35 * kGiB, .used_bytes = 989 * kGiB}) == 32);
  CHECK(chosen_mib(kAmpleMemory, {.free_bytes = 41 * kGiB, .used_bytes = 983 * kGiB}) == 128);
}

TEST_CASE("large write buffers need their free space within --max-disk") {
  constexpr DiskRoom kDisk{.free_bytes = 1000 * kGiB, .used_bytes = 20 * kGiB};
  CHECK(chosen_mib(kAmpleMemory, kDisk, {.max_disk_bytes = 30 * kGiB}) == 128);
  CHECK(chosen_mib(kAmpleMemory, kDisk, {.max_disk_bytes = 28 * kGiB}) == 32);
  CHECK(chosen_mib(kAmpleMemory, kDisk, {.max_disk_bytes = 10 * kGiB}) == 32);
}

TEST_CASE("the room of a data directory counts its files, and needs no directory") {
  const dht::testing::TempDirectory parent;
  const std::filesystem::path directory = parent.path() / "new" / "data";
  const DiskRoom before = read_disk_room(directory);
  CHECK(before.used_bytes == 0);
  CHECK_FALSE(std::filesystem::exists(directory));
  std::filesystem::create_directories(directory / "set-aside");
  std::ofstream(directory / "1.sst") << std::string(1000, 'x');
  std::ofstream(directory / "set-aside" / "2.sst") << std::string(500, 'x');
  const bool is_tmpfs = before.free_bytes == 0;
  CHECK(read_disk_room(directory).used_bytes == (is_tmpfs ? 0 : 1500));
}

}  // namespace
}  // namespace dhtd::write_buffer_test
