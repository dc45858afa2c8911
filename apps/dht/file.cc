#include "file.h"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "command_error.h"

namespace dht_tool {
namespace {

[[noreturn]] void throw_errno(std::string_view verb, std::string_view name) {
  throw CommandError(ExitCode::bad_file,
                     fmt::format("Cannot {} {}: {}.", verb, name, std::system_category().message(errno)));
}

void write_all(int descriptor, std::string_view name, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(descriptor, bytes.data(), bytes.size());
    if (written < 0) throw_errno("write", name);
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
}

}  // namespace

File File::open(const std::string& path) {
  if (path == "-") return {::dup(STDIN_FILENO), "the standard input"};
  return {::open(path.c_str(), O_RDONLY), path};
}

File File::temporary(std::string directory) {
  const char* const advice = directory.empty() ? " (TMPDIR sets another directory)" : "";
  // Not /tmp, which is in memory on many systems.
  const char* const variable = std::getenv("TMPDIR");
  if (directory.empty()) directory = variable != nullptr && *variable != '\0' ? variable : "/var/tmp";
  std::string path = directory + "/dht-XXXXXX";
  const int descriptor = ::mkstemp(path.data());
  if (descriptor >= 0) ::unlink(path.c_str());
  return {descriptor, "a temporary file in " + directory + advice};
}

File::File(int descriptor, std::string name) : descriptor_(descriptor), name_(std::move(name)) {
  if (descriptor_ < 0) throw_errno("open", name_);
}

File::~File() { ::close(descriptor_); }

std::size_t File::size_if_rewindable() const {
  struct stat status {};
  const bool is_regular = ::fstat(descriptor_, &status) == 0 && S_ISREG(status.st_mode);
  return is_regular && ::lseek(descriptor_, 0, SEEK_CUR) == 0 ? static_cast<std::size_t>(status.st_size) : 0;
}

void File::rewind() {
  if (::lseek(descriptor_, 0, SEEK_SET) != 0) throw_errno("read", name_);
}

void File::read(const std::function<void(std::string_view)>& take) {
  std::string buffer(256 * 1024, '\0');
  while (const ssize_t size = ::read(descriptor_, buffer.data(), buffer.size())) {
    if (size < 0) throw_errno("read", name_);
    take({buffer.data(), static_cast<std::size_t>(size)});
  }
}

std::string File::read_at(std::uint64_t offset, std::size_t bytes) const {
  std::string text(bytes, '\0');
  const ssize_t size = ::pread(descriptor_, text.data(), bytes, static_cast<off_t>(offset));
  if (size < 0) throw_errno("read", name_);
  text.resize(static_cast<std::size_t>(size));
  return text;
}

std::string File::read_all(std::size_t max_bytes) {
  std::string all;
  read([&](std::string_view piece) {
    if (all.append(piece).size() > max_bytes)
      throw CommandError(ExitCode::refused,
                         fmt::format("Nothing was sent: {} has more than {} bytes.", name_, max_bytes));
  });
  return all;
}

void File::write(std::string_view bytes) { write_all(descriptor_, name_, bytes); }

void File::sync() {
  if (::fsync(descriptor_) != 0) throw_errno("write", name_);
}

void File::drop_cache() { ::posix_fadvise(descriptor_, 0, 0, POSIX_FADV_DONTNEED); }

bool File::lock(const std::function<void()>& before_waiting) {
  if (::flock(descriptor_, LOCK_EX | LOCK_NB) == 0) return true;
  if (errno != EWOULDBLOCK) return false;
  before_waiting();
  return ::flock(descriptor_, LOCK_EX) == 0;
}

void File::let_all_read() {
  if (::fchmod(descriptor_, 0644) != 0) throw_errno("write", name_);
}

ReplacingFile::ReplacingFile(const std::string& path)
    : file_{create(path), path == "-" ? "the standard output" : path} {}

ReplacingFile::~ReplacingFile() {
  if (!partial_path_.empty()) ::unlink(partial_path_.c_str());
}

int ReplacingFile::create(const std::string& path) {
  if (path == "-" || path == "/dev/stdout") return ::dup(STDOUT_FILENO);
  if (path.starts_with("/dev/fd/") || path.starts_with("/proc/") || path == "/dev/stderr")
    return ::open(path.c_str(), O_WRONLY | O_APPEND);
  struct stat status {};
  const bool exists = ::stat(path.c_str(), &status) == 0;
  if (exists && !S_ISREG(status.st_mode)) return ::open(path.c_str(), O_WRONLY);
  final_path_ = exists ? std::filesystem::canonical(path) : std::filesystem::absolute(path);
  partial_path_ = final_path_ + ".partial-XXXXXX";
  return ::mkstemp(partial_path_.data());
}

void ReplacingFile::read_back(const std::function<void(std::string_view)>& take) {
  file_.sync();
  file_.drop_cache();
  file_.rewind();
  file_.read(take);
}

void ReplacingFile::commit() {
  if (partial_path_.empty()) return;
  file_.sync();
  if (std::rename(partial_path_.c_str(), final_path_.c_str()) != 0) throw_errno("replace", final_path_);
  partial_path_.clear();
  File::open(std::filesystem::path(final_path_).parent_path()).sync();
}

void write_standard_output(std::string_view bytes) { write_all(STDOUT_FILENO, "the standard output", bytes); }

}  // namespace dht_tool
