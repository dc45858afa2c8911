#include "files/sync_number_file.h"

#include <cerrno>
#include <cstring>
#include <string_view>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/crc32c.h"
#include "base/read_file.h"
#include "layout.h"
#include "open_error.h"

namespace dht::rocks {
namespace {

constexpr std::size_t kBytes = 16;

std::string path_in(const std::string& directory) { return directory + "/synced"; }
std::string closed_path_in(const std::string& directory) { return directory + "/closed"; }

/// The number and its checksum, each as eight bytes.
std::string with_checksum(std::uint64_t number) {
  std::string bytes = number_value(number);
  bytes += number_value(base::crc32c(bytes));
  return bytes;
}

std::string with_checksums(std::uint64_t number, StoredPartitionId first_unchecked) {
  std::string bytes = with_checksum(number);
  bytes += number_value(first_unchecked.cluster.value);
  bytes += number_value(first_unchecked.partition);
  bytes += number_value(base::crc32c(bytes));
  return bytes;
}

bool overwrite(const FileHandle& file, std::string_view bytes) {
  ssize_t written = 0;
  do {
    written = ::pwrite(file.number(), bytes.data(), bytes.size(), 0);
  } while (written < 0 && errno == EINTR);
  return written == static_cast<ssize_t>(bytes.size());
}

std::optional<std::uint64_t> read_number(const std::string& path) {
  const FileHandle file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  char bytes[kBytes];
  if (!file || ::pread(file.number(), bytes, kBytes, 0) != static_cast<ssize_t>(kBytes)) return std::nullopt;
  const std::string_view read(bytes, kBytes);
  const std::optional<std::uint64_t> number = parse_number_value(read.substr(0, 8));
  if (!number || with_checksum(*number) != read) return std::nullopt;
  return number;
}

/// Returns the first of all partitions if the file does not tell.
StoredPartitionId read_first_unchecked(const std::string& path) {
  constexpr std::size_t kBytesWithCheck = 40;
  std::error_code ignored;
  const std::string bytes = base::read_file(path, ignored, kBytesWithCheck);
  if (bytes.size() != kBytesWithCheck) return {};
  const auto number_at = [&bytes](std::size_t at) { return *parse_number_value(bytes.substr(at, 8)); };
  const StoredPartitionId first{ClusterId{number_at(16)}, static_cast<PartitionId>(number_at(24))};
  return with_checksums(number_at(0), first) == bytes ? first : StoredPartitionId{};
}

}  // namespace

std::optional<std::uint64_t> read_sync_file(const std::string& directory) { return read_number(path_in(directory)); }

void write_closed_file(const std::string& directory, std::uint64_t number) noexcept try {
  const FileHandle file(::open(closed_path_in(directory).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644));
  if (file) overwrite(file, with_checksum(number));
} catch (...) {
  // Memory has run out. The next process compares its copies.
}

std::optional<std::uint64_t> take_closed_file(const std::string& directory) {
  const std::optional<std::uint64_t> number = read_number(closed_path_in(directory));
  ::unlink(closed_path_in(directory).c_str());
  return number;
}

SyncNumberFile::SyncNumberFile(const std::string& directory, std::uint64_t number)
    : file_(::open(path_in(directory).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644)),
      number_(number),
      first_unchecked_(read_first_unchecked(path_in(directory))) {
  if (file_ && save()) return;
  const int error = errno;
  throw OpenError(system_code(error), fmt::format("The file {} cannot be written: {}. All data is kept. Make sure that "
                                                  "this user can write in the directory and that the disk has space.",
                                                  path_in(directory), std::strerror(error)));
}

void SyncNumberFile::write(std::uint64_t number) noexcept try {
  number_ = number;
  save();
} catch (...) {
  // Memory has run out. The file keeps its older number.
}

void SyncNumberFile::note_checked_before(StoredPartitionId partition) noexcept {
  first_unchecked_ = partition;
  write(number_);
}

bool SyncNumberFile::save() const { return overwrite(file_, with_checksums(number_, first_unchecked_)); }

}  // namespace dht::rocks
