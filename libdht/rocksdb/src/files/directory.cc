#include "files/directory.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <optional>
#include <sstream>
#include <string_view>
#include <system_error>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <fnmatch.h>
#include <sys/stat.h>
#include <unistd.h>

#include <dht/error.h>

#include "base/integer_text.h"
#include "base/read_file.h"
#include "files/file_handle.h"
#include "files/opening.h"
#include "files/table_damage.h"
#include "layout.h"
#include "open_error.h"

namespace dht::rocks {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kFormatFile = "format";
constexpr std::string_view kNewFormatFile = "format.new";
constexpr std::string_view kFormatWord = "dht-rocksdb ";

OpenError cannot_use(const std::string& directory, int error) {
  return {system_code(error),
          fmt::format("The directory {} cannot be used for data: {}. Nothing was changed. Make sure that this user can "
                      "create and write the directory, or name another one.",
                      directory, std::strerror(error))};
}

std::vector<std::string> names_in(const std::string& directory) {
  std::error_code error;
  std::vector<std::string> names;
  for (fs::directory_iterator at(directory, error), end; !error && at != end; at.increment(error))
    names.push_back(at->path().filename().string());
  if (error) throw cannot_use(directory, error.value());
  return names;
}

/// True if the directory has no data. Ignores a file of an interrupted `write_format`, and the folder `lost+found`,
/// which some file systems create.
bool counts_as_empty(const std::vector<std::string>& names) {
  return std::ranges::all_of(names, [](const auto& name) { return name == kNewFormatFile || name == "lost+found"; });
}

std::optional<std::uint32_t> read_format(const std::string& directory) {
  std::error_code ignored;
  std::istringstream file(base::read_file(fs::path(directory) / kFormatFile, ignored, kLongestLineBytes));
  std::string line;
  if (!std::getline(file, line) || !line.starts_with(kFormatWord)) return std::nullopt;
  return base::parse_decimal<std::uint32_t>(line.substr(kFormatWord.size()));
}

/// True if the file `format` is missing, or if no release has written it. A later release may write more than a number.
bool is_format_damaged(const std::string& directory) {
  std::error_code error;
  const std::string text = base::read_file(fs::path(directory) / kFormatFile, error, kLongestLineBytes);
  if (error) return error == std::errc::no_such_file_or_directory || error == std::errc::io_error;
  if (const std::optional<std::uint32_t> format = read_format(directory)) return *format < kOldestFormat;
  if (!text.starts_with(kFormatWord)) return true;
  const std::string rest = text.substr(kFormatWord.size());
  const std::string digits = rest.substr(0, rest.find_first_not_of("0123456789"));
  return digits.empty() || base::parse_decimal<std::uint32_t>(digits).value_or(UINT32_MAX) <= kNewestFormat;
}

/// See `OpenError::damage`. Without the files that only this storage makes, the directory may be another program's.
std::string damage_of_format(const std::string& directory, const std::vector<std::string>& names) {
  const bool is_ours = std::ranges::count(names, "synced") != 0 && std::ranges::count(names, "IDENTITY") != 0;
  return is_ours && is_format_damaged(directory) ? "the file format is damaged or missing" : "";
}

void check_format(const std::string& directory, const std::vector<std::string>& names) {
  const std::optional<std::uint32_t> format = read_format(directory);
  if (!format) {
    throw OpenError(
        Errc::corrupt,
        fmt::format("The file {}/format is damaged, or belongs to another program. Nothing "
                    "was changed. Restore the file, for example from another member, or name another directory.",
                    directory),
        damage_of_format(directory, names));
  }
  if (*format >= kOldestFormat && *format <= kNewestFormat) return;
  throw OpenError(
      Errc::incompatible,
      fmt::format("The data in {} has format {}, and this version reads formats {} to {}. Nothing was changed. Use "
                  "the version that wrote the data, or name another directory.",
                  directory, *format, kOldestFormat, kNewestFormat),
      damage_of_format(directory, names));
}

/// RocksDB would report an ordinary error of the system.
void check_manifest_exists(const std::string& directory, const std::vector<std::string>& names) {
  std::string manifest = base::read_file(fs::path(directory) / "CURRENT");
  if (!manifest.starts_with("MANIFEST-") || !manifest.ends_with('\n')) return;
  manifest.pop_back();
  if (std::ranges::count(names, manifest) != 0) return;
  const ExclusiveUse use(directory);  // a running storage may just have begun a new one
  const std::string cause = fmt::format("the file {}, which CURRENT names, is missing", printable_clause(manifest));
  throw damaged(directory, cause, FileChanges::as_they_were);
}

/// Throws OpenError if there is data but no file CURRENT, because RocksDB would create a new database over the data.
DirectoryState state_of(const std::string& directory, const std::vector<std::string>& names) {
  bool has_data = false;
  for (const std::string& name : names) {
    if (name == "CURRENT") {
      check_manifest_exists(directory, names);
      return DirectoryState::used;
    }
    has_data = has_data || name.ends_with(".sst") || name == "synced";
  }
  if (!has_data) return DirectoryState::founded;
  throw OpenError(Errc::corrupt,
                  fmt::format("The file {}/CURRENT is missing, but there is data. Nothing was changed. {}", directory,
                              kDamageAdvice),
                  "the file CURRENT is missing");
}

void write_format(const std::string& directory, std::uint32_t format) {
  if (const std::error_code error = replace_file(directory, kFormatFile, fmt::format("{}{}\n", kFormatWord, format)))
    throw cannot_use(directory, error.value());
  sync_directory(directory);
}

/// The mode of the directory protects the entries, because RocksDB's files are readable for all. The group keeps its
/// rights, because Kubernetes gives a volume to a process by its group. A directory of another owner keeps its mode, so
/// its files are closed instead.
void close_to_others(const std::string& directory, const std::vector<std::string>& names) {
  const auto close = [](const fs::path& path) {
    std::error_code error;
    if ((fs::status(path, error).permissions() & fs::perms::others_all) != fs::perms::none)
      fs::permissions(path, fs::perms::others_all, fs::perm_options::remove, error);
    return !error;
  };
  if (close(directory)) return;
  for (const std::string& name : names)
    close(fs::path(directory) / name);
}

/// New parents get the usual mode.
void create_for_owner(const std::string& directory) {
  fs::path path = directory;
  while (path.has_relative_path() && (!path.has_filename() || path.filename() == "."))
    path = path.parent_path();
  std::error_code error;
  if (fs::is_directory(directory, error)) return;
  error.clear();
  if (path.has_parent_path()) fs::create_directories(path.parent_path(), error);
  if (error) throw cannot_use(directory, error.value());
  if (::mkdir(path.c_str(), S_IRWXU) != 0 && errno != EEXIST) throw cannot_use(directory, errno);
}

/// Makes the path to a new directory durable: any part of it may have just been created. Skips the parents that this
/// user cannot open, and those whose file system has no sync.
void sync_parents(const std::string& directory) {
  std::error_code error;
  fs::path at = fs::canonical(directory, error);
  if (error) throw cannot_use(directory, error.value());
  while (at.has_relative_path()) {
    at = at.parent_path();
    const FileHandle parent(::open(at.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (parent && ::fsync(parent.number()) != 0 && errno == EIO) throw cannot_use(directory, errno);
  }
}

}  // namespace

std::error_code replace_file(const std::string& directory, std::string_view name, std::string_view content) {
  const std::string path = (fs::path(directory) / name).string();
  const std::string made = path + ".new";
  errno = ENOSPC;  // for a short write, which sets none
  const FileHandle file(::open(made.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644));
  if (file && ::write(file.number(), content.data(), content.size()) == std::ssize(content) &&
      ::fsync(file.number()) == 0 && ::rename(made.c_str(), path.c_str()) == 0)
    return {};
  const std::error_code error = system_code(errno);
  ::unlink(made.c_str());
  return error;
}

void set_format_aside(const std::string& directory, const fs::path& folder) {
  const fs::path file = fs::path(directory) / kFormatFile;
  if (!is_format_damaged(directory)) {
    fs::copy_file(file, folder / kFormatFile, fs::copy_options::overwrite_existing);
    return;
  }
  std::error_code is_missing;
  fs::rename(file, folder / kFormatFile, is_missing);
  write_format(directory, kFormat);
}

void sync_directory(const std::string& directory) {
  const FileHandle handle(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!handle || ::fsync(handle.number()) != 0) throw cannot_use(directory, errno);
}

std::vector<fs::path> data_files_in(const std::string& directory, std::error_code& error) {
  constexpr std::array kPatterns{"[0-9][0-9][0-9][0-9][0-9]*[0-9].log",
                                 "[0-9]*.sst",
                                 "*.dbtmp",
                                 "incoming-[0-9]*",
                                 "MANIFEST-[0-9]*",
                                 "OPTIONS-[0-9]*",
                                 "CURRENT",
                                 "IDENTITY",
                                 "synced",
                                 "unsynced",
                                 "closed",
                                 "damaged",
                                 "recount"};
  std::vector<fs::path> files;
  for (fs::directory_iterator at(directory, error), end; !error && at != end; at.increment(error)) {
    const auto matches = [&at](const char* pattern) {
      return ::fnmatch(pattern, at->path().filename().c_str(), 0) == 0;
    };
    if (std::ranges::any_of(kPatterns, matches)) files.push_back(at->path());
  }
  return files;
}

void remove_staged_files(const std::string& directory) {
  // A leftover may be a second link to a live file, so no new file must be written under its name.
  for (const std::string& name : names_in(directory)) {
    const bool is_staged = name.starts_with(kStagedFilePrefix) &&
                           base::parse_decimal<std::uint64_t>(name.substr(kStagedFilePrefix.size())).has_value();
    if (is_staged && ::unlink((fs::path(directory) / name).c_str()) != 0) throw cannot_use(directory, errno);
  }
}

void raise_format_of(const std::string& directory, std::uint32_t format) {
  if (read_format(directory).value_or(0) < format) write_format(directory, format);
}

DirectoryState prepare_directory(const std::string& directory) {
  if (directory.empty()) throw OpenError(system_code(ENOENT), "No directory was named for the data. Name one.");
  create_for_owner(directory);
  const std::vector<std::string> names = names_in(directory);
  if (::access(directory.c_str(), R_OK | W_OK | X_OK) != 0) throw cannot_use(directory, errno);
  if (std::ranges::count(names, kFormatFile) != 0) {
    check_format(directory, names);
    close_to_others(directory, names);
    return state_of(directory, names);
  }
  if (!counts_as_empty(names)) {
    throw OpenError(Errc::incompatible,
                    fmt::format("The directory {} is not empty, and what is in it is not the data of a node. Nothing "
                                "was changed. Name an empty directory, or one that does not exist yet.",
                                directory),
                    damage_of_format(directory, names));
  }
  close_to_others(directory, names);
  sync_parents(directory);
  write_format(directory, kFormat);
  return DirectoryState::founded;
}

}  // namespace dht::rocks
