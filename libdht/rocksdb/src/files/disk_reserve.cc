#include "files/disk_reserve.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <limits>
#include <optional>
#include <random>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/saturating.h"
#include "files/file_handle.h"

namespace dht::rocks {
namespace {

/// The disk must have room for this many new files: RocksDB and the reserve need some dozen.
constexpr std::uint64_t kLeastFreeFiles = 64;

constexpr std::size_t kParts = 16;
constexpr std::uint64_t kBlockBytes = 4096;

/// Returns the disk space that the file takes, or zero if there is no ordinary file with this name. The space is less
/// than the file's size if a backup has left out empty blocks.
std::uint64_t size_of(const std::string& file) noexcept {
  constexpr std::uint64_t kUnit = 512;  // the unit of st_blocks
  struct stat found {};
  if (::lstat(file.c_str(), &found) != 0 || !S_ISREG(found.st_mode)) return 0;
  return std::min(static_cast<std::uint64_t>(found.st_size), static_cast<std::uint64_t>(found.st_blocks) * kUnit);
}

/// Takes blocks on a file system that only pretends to allocate them, as ZFS does. Random bytes can be neither
/// compressed nor deduplicated. Returns an errno, or zero.
int write_noise(const FileHandle& file, std::uint64_t bytes) noexcept {
  std::mt19937_64 random(static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count()));
  std::array<std::uint64_t, kBlockBytes / sizeof(std::uint64_t)> block{};
  for (std::uint64_t at = 0; at < bytes; at += kBlockBytes) {
    std::ranges::generate(block, std::ref(random));
    const ssize_t written = ::pwrite(file.number(), block.data(), kBlockBytes, static_cast<off_t>(at));
    if (written != static_cast<ssize_t>(kBlockBytes)) return written < 0 ? errno : ENOSPC;
  }
  return ::fdatasync(file.number()) == 0 ? 0 : errno;
}

std::vector<std::string> paths_in(const std::string& directory) {
  std::vector<std::string> paths;
  for (std::size_t part = 0; part < kParts; ++part)
    paths.push_back(fmt::format("{}/reserve.{:02}", directory, part));
  return paths;
}

/// Returns nullopt if the directory does not exist or cannot be read.
std::optional<DiskSpace> space_of(const std::string& directory) noexcept {
  struct statvfs disk {};
  if (::statvfs(directory.c_str(), &disk) != 0) return std::nullopt;
  const bool counts_files = disk.f_files != 0;
  return DiskSpace{.total_bytes = std::uint64_t{disk.f_blocks} * disk.f_frsize,
                   .free_bytes = std::uint64_t{disk.f_bavail} * disk.f_frsize,
                   .free_files = counts_files ? disk.f_favail : std::numeric_limits<std::uint64_t>::max()};
}

/// Returns the size of the disk on which the directory is or will be.
std::uint64_t total_bytes_at(const std::string& directory) {
  std::error_code error;
  std::filesystem::path at = std::filesystem::absolute(directory, error);
  while (at.has_relative_path() && !std::filesystem::exists(at, error))
    at = at.parent_path();
  const std::optional<DiskSpace> space = space_of(at.string());
  return space ? space->total_bytes : std::numeric_limits<std::uint64_t>::max();
}

}  // namespace

std::uint64_t reserve_for(std::uint64_t total_bytes, std::uint64_t most) noexcept {
  return std::min(total_bytes / 8, most) / (kParts * kBlockBytes) * (kParts * kBlockBytes);
}

bool lacks_files(bool lacked, const DiskSpace& space) noexcept {
  return space.free_files < kLeastFreeFiles * (lacked ? 2 : 1);
}

DiskReserve::DiskReserve(std::string directory, std::uint64_t most_bytes, LogSink log, std::uint64_t max_disk_bytes)
    : directory_(std::move(directory)),
      parts_(paths_in(directory_)),
      max_disk_bytes_(max_disk_bytes != 0 ? max_disk_bytes : std::numeric_limits<std::uint64_t>::max()),
      bytes_(most_bytes == 0 ? 0 : reserve_for(std::min(total_bytes_at(directory_), max_disk_bytes_), most_bytes)),
      log_(std::move(log)) {}

bool DiskReserve::free_bytes(std::uint64_t bytes, ReserveUse use) noexcept {
  if (bytes_ == 0) return false;
  const std::lock_guard lock(mutex_);
  is_short_.store(true, std::memory_order_relaxed);
  is_filled_ = false;
  for (std::size_t part = use == ReserveUse::compaction ? kParts / 2 : 0; part < kParts; ++part) {
    const std::uint64_t held = size_of(parts_[part]);
    if (held == 0) continue;
    // Free one block more than `bytes`, because the write may begin in the middle of a block.
    const std::uint64_t needed = bytes + kBlockBytes;
    const std::uint64_t left = held > needed ? (held - needed) / kBlockBytes * kBlockBytes : 0;
    return ::truncate(parts_[part].c_str(), static_cast<off_t>(left)) == 0;
  }
  return false;
}

bool DiskReserve::free_file() noexcept {
  if (bytes_ == 0) return false;
  const std::lock_guard lock(mutex_);
  is_short_.store(true, std::memory_order_relaxed);
  is_filled_ = false;
  return std::ranges::any_of(parts_, [](const std::string& part) { return ::unlink(part.c_str()) == 0; });
}

void DiskReserve::check() noexcept {
  const std::lock_guard lock(mutex_);
  if (bytes_ == 0) return;
  const bool is_whole = held_bytes() == bytes_;
  if (is_whole) is_filled_ = false;
  is_short_ = !is_whole && !fill_up();
  unreserved_bytes_ = is_whole || is_short_ ? 0 : saturating_sub(bytes_, held_bytes());
  // The system's free space ignores quotas.
  is_over_quota_ = is_short_ && space_of(directory_).value_or(DiskSpace{}).free_bytes > bytes_ && !fill_up();
}

std::optional<DiskSpace> DiskReserve::space() const noexcept {
  std::optional<DiskSpace> space = space_of(directory_);
  if (space) space->total_bytes = std::min(space->total_bytes, max_disk_bytes_);
  if (space && is_over_quota_) space->free_bytes = 0;
  return space;
}

std::uint64_t DiskReserve::compaction_room_bytes() const noexcept {
  std::uint64_t room = std::min(space().value_or(DiskSpace{}).free_bytes, most_free_bytes_.load());
  for (std::size_t part = kParts / 2; part < kParts; ++part)
    room += size_of(parts_[part]);
  return room;
}

std::uint64_t DiskReserve::held_bytes() const noexcept {
  std::uint64_t held = 0;
  for (const std::string& part : parts_)
    held += size_of(part);
  return held;
}

bool DiskReserve::fill_up() noexcept {
  const std::uint64_t wanted = bytes_ / kParts;
  for (const std::string& part : parts_) {
    const std::uint64_t held = size_of(part);
    if (held > wanted && ::truncate(part.c_str(), static_cast<off_t>(wanted)) != 0) warn_once(part, errno);
    if (held >= wanted) continue;
    // If the file system cannot allocate space, posix_fallocate reads and writes each block instead.
    const FileHandle file(::open(part.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0644));
    int error = file ? ::posix_fallocate(file.number(), 0, static_cast<off_t>(wanted)) : errno;
    if (error == 0 && !is_filled_ && size_of(part) < wanted) error = write_noise(file, wanted);
    if (error == 0) continue;
    // Free the space that was allocated before the error. Use the open file: its path may now be a link to another.
    if (file && ::ftruncate(file.number(), static_cast<off_t>(held)) != 0) return false;
    if (error == ENOSPC || error == EDQUOT) return false;
    // The node goes on without a whole reserve. The next check tries again.
    if (error != EMFILE && error != ENFILE) warn_once(part, error);
    return true;
  }
  is_filled_ = true;
  return true;
}

void DiskReserve::warn_once(const std::string& part, int error) noexcept try {
  const LogSink log = std::exchange(log_, nullptr);
  if (!log) return;
  log(LogLevel::warning,
      fmt::format("Disk space cannot be reserved in {}: {}. The node goes on, but it stops if the disk becomes full. "
                  "Make sure that this is an ordinary file that the node can write, or watch the free space.",
                  part, std::generic_category().message(error)));
} catch (...) {
  // Memory has run out, and the warning is lost.
}

}  // namespace dht::rocks
