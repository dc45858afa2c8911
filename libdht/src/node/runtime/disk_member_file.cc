#include "node/runtime/disk_member_file.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <stdexcept>
#include <system_error>
#include <utility>

#include <asio/ip/host_name.hpp>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "base/read_file.h"
#include "base/threads.h"

namespace dht::node {
namespace {

namespace fs = std::filesystem;

/// Empty if the variable is unset or relative, which the XDG specification declares invalid.
fs::path directory_in_variable(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): libdht never sets a variable
  return value != nullptr && fs::path(value).is_absolute() ? value : "";
}

/// The name has the host, too, because several machines may share a home.
std::string default_member_file(const Address& address) {
  fs::path state = directory_in_variable("XDG_STATE_HOME");
  if (const fs::path home = directory_in_variable("HOME"); state.empty() && !home.empty())
    state = home / ".local/state";
  if (state.empty()) return {};
  std::error_code no_name;
  std::string name = fmt::format("{}_{}_{}", asio::ip::host_name(no_name), address.host, address.port);
  std::ranges::replace(name, '/', '_');
  return state / "dhtd" / name;
}

/// Opens `path` with `flags`, writes `text`, and syncs.
std::error_code write_and_sync(const fs::path& path, int flags, std::string_view text = {}) {
  const int descriptor = ::open(path.c_str(), flags | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (descriptor < 0) return {errno, std::generic_category()};
  ssize_t written = 0;
  while (written >= 0 && !text.empty()) {
    written = ::write(descriptor, text.data(), text.size());
    if (written > 0) text.remove_prefix(static_cast<std::size_t>(written));
  }
  const int error = written < 0 || ::fsync(descriptor) != 0 ? errno : 0;
  ::close(descriptor);
  return {error, std::generic_category()};
}

/// Makes `directory` and its missing parents, so that they survive a power cut.
std::error_code make_durable_directory(const fs::path& directory) {
  std::error_code error;
  if (fs::is_directory(directory, error)) return {};
  error = make_durable_directory(directory.parent_path());
  if (!error) fs::create_directory(directory, error);
  return error ? error : write_and_sync(directory.parent_path(), O_RDONLY);
}

std::error_code replace_durably(const fs::path& path, const std::optional<std::string>& text) {
  std::error_code error;
  if (text) {
    const fs::path next = fs::path(path) += ".new";
    error = make_durable_directory(path.parent_path());
    if (!error) error = write_and_sync(next, O_WRONLY | O_CREAT | O_TRUNC, *text);
    if (!error) fs::rename(next, path, error);
  } else if (!fs::remove(path, error)) {
    return error;
  }
  return error ? error : write_and_sync(path.parent_path(), O_RDONLY);
}

}  // namespace

std::shared_ptr<DiskMemberFile> DiskMemberFile::open(const std::string& option, const std::optional<Address>& address) {
  if (option == kNoMemberFile) return nullptr;
  if (option.empty()) return address ? std::make_shared<DiskMemberFile>(default_member_file(*address), false) : nullptr;
  if (const std::string fault = member_file_fault(option); !fault.empty()) throw std::invalid_argument(fault);
  return std::make_shared<DiskMemberFile>(fs::absolute(option), true);
}

std::optional<std::string> DiskMemberFile::read() {
  std::error_code unknown;
  if (!fs::is_regular_file(path_, unknown)) return std::nullopt;
  constexpr std::size_t kMostBytes = std::size_t{4} * 1024 * 1024;  // far more than the largest cluster needs
  return base::read_file(path_, unknown, kMostBytes);
}

void DiskMemberFile::replace(std::optional<std::string> text, Function<void(Status)> done) {
  wait();
  writer_ = base::start_thread("dht-member-file", [this, text = std::move(text), done = std::move(done)]() mutable {
    Status status = write(text);
    has_failed_ = static_cast<bool>(status);
    done(std::move(status));
  });
}

void DiskMemberFile::wait() {
  if (writer_.joinable()) writer_.join();
}

Status DiskMemberFile::write(const std::optional<std::string>& text) const {
  if (path_.empty() && !text) return {};
  if (path_.empty()) {
    return {std::make_error_code(std::errc::no_such_file_or_directory),
            "there is no place for the member file, because neither XDG_STATE_HOME nor HOME is set"};
  }
  const std::error_code error = replace_durably(path_, text);
  if (!error) return {};
  return {error, fmt::format("the member file {} cannot be written: {}", path_, error.message())};
}

std::string member_file_fault(const std::string& option) {
  if (option.empty() || option == kNoMemberFile) return {};
  std::error_code unknown;
  std::string reason = "it is no regular file";
  if (fs::is_regular_file(option, unknown) || !fs::exists(option, unknown)) {
    // The file is replaced by a rename, so the directory's rights count.
    const fs::path directory = fs::path(option).parent_path() / ".";
    if (::faccessat(AT_FDCWD, directory.c_str(), W_OK | X_OK, AT_EACCESS) == 0) return {};
    reason = std::generic_category().message(errno);
  }
  return fmt::format(
      "--member-file {} cannot be written ({}), so the node does not start. Choose a directory that the node may write",
      option, reason);
}

}  // namespace dht::node
