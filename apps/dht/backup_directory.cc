#include "backup_directory.h"

#include <algorithm>
#include <ctime>
#include <fstream>
#include <functional>
#include <optional>
#include <string_view>
#include <system_error>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fnmatch.h>

#include "http_client.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kBackupPattern = "dht-backup-[0-9]???????T??????.???Z-????????????????.jsonl";
constexpr std::string_view kPartialSuffix = ".partial-??????";

bool has_name(const fs::path& file, std::string_view suffix) {
  return ::fnmatch(std::string(kBackupPattern).append(suffix).c_str(), file.filename().c_str(), 0) == 0;
}

[[noreturn]] void throw_file_error(std::string_view verb, const fs::path& path, std::error_code error) {
  throw CommandError(ExitCode::bad_file, fmt::format("Cannot {} {}: {}.", verb, path.string(), error.message()));
}

/// A new directory survives a power cut only if its parent is synced.
fs::path created(const fs::path& directory) {
  std::error_code error;
  if (fs::is_directory(directory, error)) return directory;
  const fs::path parent = fs::absolute(directory.has_filename() ? directory : directory.parent_path()).parent_path();
  File synced = File::open(created(parent));
  fs::create_directory(directory, error);
  if (error) throw_file_error("create the directory", directory, error);
  synced.sync();
  return directory;
}

std::string scope_of(const Json& header) {
  const std::string prefix = header.contains("prefix64") ? header.at("prefix64").dump() + " (base64)"
                                                         : header.value("prefix", Json("")).dump();
  if (prefix == R"("")") return "all keys";
  return fmt::format("prefix {} in {}", prefix, header.contains("all_databases") ? "all databases" : "database 0");
}

/// A backup has the id of its cluster in its name.
std::optional<BackupFile> read_backup(const fs::path& path) {
  std::optional<BackupFile> backup = read_ends(path);
  return backup && path.stem().string().ends_with('-' + backup->cluster) ? backup : std::nullopt;
}

std::string name_up_to_cluster(std::int64_t time_ms) {
  const std::time_t time_s = time_ms / 1000;
  return fmt::format("dht-backup-{:%Y%m%dT%H%M%S}.{:03}Z-", fmt::gmtime(time_s), time_ms % 1000);
}

bool is_plain_file(const fs::path& path) {
  std::error_code ignored;
  return fs::is_regular_file(fs::symlink_status(path, ignored));
}

std::vector<fs::path> files_in(const fs::path& directory) {
  std::vector<fs::path> paths;
  std::error_code error;
  for (const fs::directory_entry& entry : fs::directory_iterator(directory, error))
    paths.push_back(entry.path());
  if (error) throw_file_error("list", directory, error);
  std::ranges::sort(paths, std::greater<>());
  return paths;
}

}  // namespace

std::optional<BackupFile> read_ends(const fs::path& path) {
  constexpr std::streamoff kHeaderBytes = 512 * 1024;
  constexpr std::streamoff kTrailerBytes = 128;
  std::ifstream in(path, std::ios::binary | std::ios::ate);
  const std::streamoff size = std::max<std::streamoff>(in.tellg(), 0);
  const auto read = [&in](std::streamoff from, std::streamoff bytes) {
    std::string text(static_cast<std::size_t>(bytes), '\0');
    in.seekg(from).read(text.data(), bytes);
    return text;
  };
  const std::string begin = read(0, std::min(size, kHeaderBytes));
  const std::string end = read(size - std::min(size, kTrailerBytes), std::min(size, kTrailerBytes));
  const Json header = parse_json(begin.substr(0, begin.find('\n')));
  const Json trailer = parse_json(end.substr(std::min(end.rfind("{\"count\":"), end.size())));
  if (!header.contains("dht_export") || !header.contains("cluster") || !header.at("cluster").is_string() ||
      !trailer.contains("count") || !trailer.at("count").is_number_unsigned())
    return std::nullopt;
  return BackupFile{path, header.at("cluster"), scope_of(header), trailer.at("count")};
}

bool BackupFile::is_dated_ahead() const {
  constexpr std::int64_t kHourMs = 3'600'000;
  return path.filename().string() > name_up_to_cluster(wall_ms() + kHourMs);
}

BackupListing list_backups(const fs::path& directory) {
  BackupListing listing;
  for (const fs::path& path : files_in(directory)) {
    if (!has_name(path, "*") || has_name(path, kPartialSuffix)) continue;
    if (has_name(path, kDamagedSuffix)) {
      listing.damaged.push_back(path);
    } else if (!has_name(path, "") || !is_plain_file(path)) {
      if (listing.newest_skipped.empty()) listing.newest_skipped = path;
    } else if (std::optional<BackupFile> backup = read_backup(path)) {
      listing.backups.push_back(*std::move(backup));
    } else {
      listing.damaged.push_back(path);
    }
  }
  return listing;
}

BackupDirectory::BackupDirectory(const fs::path& path)
    : path_(created(path)),
      directory_(File::open(fs::absolute(path_))),
      is_locked_(directory_.lock([] { print_notice("Waiting for another backup into this directory."); })) {}

fs::path BackupDirectory::new_path(const std::string& cluster) const {
  for (std::int64_t time_ms = wall_ms();; ++time_ms) {
    fs::path path = path_ / (name_up_to_cluster(time_ms) + cluster + ".jsonl");
    std::error_code ignored;
    if (!has_name(path, "") || cluster.contains('/')) throw to_command_error(200, "");
    if (!fs::exists(fs::symlink_status(path, ignored))) return path;
  }
}

std::vector<BackupFile> BackupDirectory::list() const {
  BackupListing listing = list_backups(path_);
  for (const fs::path& path : listing.damaged)
    print_notice(fmt::format("{} is damaged or cannot be read. It stays, and does not count.", path.string()));
  if (!listing.backups.empty() && listing.backups.front().is_dated_ahead())
    print_notice(fmt::format("Warning: {} is dated in the future, so it counts as the newest backup. Move it away.",
                             listing.backups.front().path.string()));
  return std::move(listing.backups);
}

void BackupDirectory::remove(const fs::path& file) {
  std::error_code error;
  fs::remove(file, error);
  if (error) throw_file_error("delete", file, error);
}

void BackupDirectory::remove_partial_files() {
  for (const fs::path& path : files_in(path_)) {
    if (is_locked_ && has_name(path, kPartialSuffix) && is_plain_file(path)) remove(path);
  }
}

}  // namespace dht_tool
