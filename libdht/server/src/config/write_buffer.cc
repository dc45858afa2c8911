#include "config/write_buffer.h"

#include <algorithm>
#include <system_error>

#include <linux/magic.h>
#include <sys/vfs.h>

#include "base/accounting/memory_budgets.h"

namespace dhtd {
namespace {

constexpr std::uint64_t kLargeWriteBufferBytes = std::uint64_t{128} << 20U;
constexpr std::uint64_t kLeastFreeDiskBytes = std::uint64_t{8} << 30U;
/// The headroom for compactions grows by this part of a large disk (`DiskLevels`). Puts cannot use that space, so it
/// does not count as free: otherwise the larger reserve could make a node refuse puts.
constexpr std::uint64_t kDiskBytesPerHeadroomByte = 32;

std::uint64_t bytes_of_files_in(const std::filesystem::path& directory) {
  std::uint64_t bytes = 0;
  std::error_code error;
  std::filesystem::recursive_directory_iterator file(directory,
                                                     std::filesystem::directory_options::skip_permission_denied, error);
  for (; !error && file != std::filesystem::end(file); file.increment(error)) {
    if (file.depth() > 0) file.disable_recursion_pending();  // the deepest files are those in `set-aside`
    std::error_code no_size;
    const std::uintmax_t size = file->file_size(no_size);
    if (!no_size) bytes += size;
  }
  return bytes;
}

bool has_room_for_large_buffers(const DiskRoom& disk, std::uint64_t max_disk_bytes) {
  std::uint64_t capacity = disk.used_bytes + disk.free_bytes;
  if (max_disk_bytes != 0) capacity = std::min(capacity, max_disk_bytes);
  return capacity >= disk.used_bytes + kLeastFreeDiskBytes + (capacity / kDiskBytesPerHeadroomByte);
}

}  // namespace

DiskRoom read_disk_room(const std::filesystem::path& data_dir) {
  std::error_code error;
  std::filesystem::path existing = std::filesystem::absolute(data_dir, error);
  while (existing.has_relative_path() && !std::filesystem::exists(existing, error))
    existing = existing.parent_path();
  struct statfs disk {};
  if (::statfs(existing.c_str(), &disk) != 0 || disk.f_type == TMPFS_MAGIC) return {};
  return {.free_bytes = std::uint64_t{disk.f_bavail} * static_cast<std::uint64_t>(disk.f_frsize),
          .used_bytes = bytes_of_files_in(data_dir)};
}

std::uint64_t fitting_write_buffer_bytes(dht::ServerOptions options, const MemoryLimits& memory, const DiskRoom& disk) {
  options.write_buffer_bytes = kLargeWriteBufferBytes;
  const bool fits = memory_need(options).total_bytes <= usable_memory_bytes(options, memory) &&
                    has_room_for_large_buffers(disk, options.max_disk_bytes);
  return fits ? kLargeWriteBufferBytes : dht::base::kUsualWriteBufferBytes;
}

}  // namespace dhtd
