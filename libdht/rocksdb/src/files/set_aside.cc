#include "files/set_aside.h"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <sstream>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <dht/storage_decorator.h>

#include "base/read_file.h"
#include "base/saturating.h"
#include "disk_levels.h"
#include "files/directory.h"
#include "files/file_handle.h"
#include "files/opening.h"
#include "files/table_damage.h"
#include "files/tuning.h"

namespace dht::rocks {

namespace {

constexpr const char* kMovingFolder = "/set-aside.new";
constexpr const char* kOldFolder = "/set-aside";
constexpr const char* kKeptFolder = "/set-aside.kept";
constexpr const char* kTimeFile = "/replaced";
constexpr const char* kOriginFile = "origin";

/// Zero if the folder cannot be read.
std::uint64_t data_bytes_in(const std::string& folder) {
  std::uint64_t sum = 0;
  std::error_code error;
  for (const std::filesystem::path& file : data_files_in(folder, error)) {
    const std::uint64_t bytes = std::filesystem::file_size(file, error);
    if (!error) sum += bytes;
  }
  return sum;
}

std::uint64_t data_bytes_in_subfolders(const std::string& folder) {
  std::uint64_t sum = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end; at.increment(error))
    sum += data_bytes_in(at->path());
  return sum;
}

/// The third number reveals damage to the line.
std::string origin_line(const DataOrigin& origin) {
  return fmt::format("{:016x} {:016x} {:016x}\n", origin.table.value, origin.floors,
                     origin.table.value ^ origin.floors);
}

DataOrigin read_origin(const std::filesystem::path& folder) {
  std::error_code ignored;
  const std::string line = base::read_file(folder / kOriginFile, ignored, kLongestLineBytes);
  DataOrigin origin;
  std::istringstream(line) >> std::hex >> origin.table.value >> origin.floors;
  return line == origin_line(origin) ? origin : DataOrigin{};
}

/// The origin goes last, because without it the next process would keep the rest.
bool remove_folder(const std::string& folder) {
  std::error_code error;
  for (const std::filesystem::path& file : data_files_in(folder, error)) {
    if (!error) std::filesystem::remove(file, error);
  }
  return !error && std::filesystem::remove_all(folder, error) != 0 && !error;
}

class UnreadableStorage final : public StorageDecorator {
 public:
  UnreadableStorage(const RocksdbOptions& options, std::string cause)
      : StorageDecorator(make_memory_storage()), use_(options.directory), files_(options), cause_(std::move(cause)) {
    files_.measure_room(DiskReserve(options.directory, Tuning{}.most_reserve_bytes, {}, options.max_disk_bytes));
  }

  std::string damage() const override { return cause_; }
  ReplacementStatus replacement() const noexcept override {
    ReplacementStatus status = files_.status();
    status.is_unreadable = true;
    return status;
  }
  std::error_code request_set_aside() noexcept override { return files_.request(); }

 private:
  const ExclusiveUse use_;
  SetAside files_;
  const std::string cause_;
};

}  // namespace

void finish_setting_aside(const std::string& directory) try {
  const std::filesystem::path moving = directory + kMovingFolder;
  std::error_code error;
  if (directory.empty() || !std::filesystem::is_directory(moving, error)) return;
  const ExclusiveUse use(directory);
  sync_directory(directory);
  // Without this file an older release refuses the remaining files, too.
  std::filesystem::rename(directory + "/CURRENT", moving / "CURRENT", error);
  std::filesystem::rename(std::filesystem::path(directory) / kOriginFile, moving / kOriginFile, error);
  for (const std::filesystem::path& file : data_files_in(directory, error))
    std::filesystem::rename(file, moving / file.filename());
  if (error) throw std::filesystem::filesystem_error("cannot list", directory, error);
  set_format_aside(directory, moving);
  const FileHandle time(::open((directory + kTimeFile).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644));
  if (!time || ::futimens(time.number(), nullptr) != 0 || ::fsync(time.number()) != 0)
    throw std::filesystem::filesystem_error("cannot write", directory + kTimeFile, system_code(errno));
  sync_directory(moving);
  sync_directory(directory);
  std::filesystem::rename(moving, directory + kOldFolder);
  sync_directory(directory);
} catch (const std::filesystem::filesystem_error& error) {
  throw OpenError(error.code(), fmt::format("The damaged files in {} cannot be set aside: {}. Nothing was deleted. "
                                            "Make sure that the disk works and has space, then start the node again.",
                                            directory, error.what()));
}

SetAside::SetAside(const RocksdbOptions& options)
    : options_(options),
      full_path_((std::filesystem::absolute(options.directory) / "").lexically_normal().parent_path()) {
  check();
}

ReplacementStatus SetAside::status() const noexcept {
  const std::lock_guard lock(mutex_);
  return {.is_allowed = options_.replace_damaged,
          .has_old_files = has_old_files_,
          .last_wall_ms = last_wall_ms_,
          .missing_bytes = missing_bytes_,
          .keeps_origin = true,
          .origin = origin_,
          .old_origin = old_origin_,
          .old_bytes = old_bytes_,
          .directory = full_path_};
}

void SetAside::note_origin(const DataOrigin& origin) noexcept {
  const std::lock_guard lock(mutex_);
  noted_origin_ = origin;
}

/// The folder needs no sync. If a power cut undoes it, the files are as they were, and the node asks again.
std::error_code SetAside::request() const noexcept {
  if (::access((options_.directory + kOldFolder).c_str(), F_OK) == 0) {
    const std::string kept = options_.directory + kKeptFolder;
    std::string folder = kept + "/XXXXXX";
    if ((::mkdir(kept.c_str(), S_IRWXU) != 0 && errno != EEXIST) || ::mkdtemp(folder.data()) == nullptr ||
        ::rename((options_.directory + kOldFolder).c_str(), folder.c_str()) != 0)
      return system_code(errno);
    // The request must not outlast this move, because the next opening could then never finish it.
    const FileHandle directory(::open(options_.directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!directory || ::fsync(directory.number()) != 0) return system_code(errno);
  }
  const bool exists = ::mkdir((options_.directory + kMovingFolder).c_str(), S_IRWXU) == 0;
  return exists ? std::error_code() : system_code(errno);
}

void SetAside::check() {
  const std::string folder = options_.directory + kOldFolder;
  if (must_remove_.exchange(false) && remove_folder(folder) && options_.log)
    options_.log(LogLevel::info, fmt::format("deleted the damaged files in {}", folder));
  update_origins();
  old_bytes_ = data_bytes_in(folder) + data_bytes_in_subfolders(options_.directory + kKeptFolder);
  std::error_code error;
  has_old_files_ = std::filesystem::exists(folder, error);
  struct stat time {};
  last_wall_ms_ = ::stat((options_.directory + kTimeFile).c_str(), &time) == 0
                      ? static_cast<std::uint64_t>(time.st_mtime) * 1000
                      : 0;
}

/// If the file cannot be written, the next check tries again.
void SetAside::update_origins() {
  std::unique_lock lock(mutex_);
  const DataOrigin noted = noted_origin_;
  lock.unlock();
  DataOrigin origin = read_origin(options_.directory);
  if (noted.table && noted != origin && !replace_file(options_.directory, kOriginFile, origin_line(noted)))
    origin = noted;
  const DataOrigin old_origin = read_origin(options_.directory + kOldFolder);
  lock.lock();
  origin_ = origin;
  old_origin_ = old_origin;
}

void SetAside::measure_room(const DiskReserve& reserve, std::uint64_t most_bytes) {
  const std::optional<DiskSpace> space = reserve.space();
  if (!space) return;
  const std::uint64_t bytes = data_bytes_in(options_.directory);
  const std::uint64_t capacity =
      std::min(space->free_bytes + reserve.held_bytes(), saturating_sub(space->total_bytes, bytes + old_bytes_));
  missing_bytes_ = saturating_sub(std::min(bytes, most_bytes), DiskLevels{capacity, reserve.bytes()}.put_level_bytes());
}

std::unique_ptr<Storage> make_unreadable_storage(const RocksdbOptions& options, const std::string& cause) {
  return std::make_unique<UnreadableStorage>(options, printable_clause(cause));
}

}  // namespace dht::rocks
