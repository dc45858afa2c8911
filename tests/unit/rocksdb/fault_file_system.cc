#include "fault_file_system.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <utility>

namespace dht::testing {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;
using Action = FaultFileSystem::Action;

class WritableFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  WritableFile(FaultFileSystem& files, std::string path, std::unique_ptr<rocksdb::FSWritableFile> file)
      : FSWritableFileOwnerWrapper(std::move(file)), files_(files), path_(std::move(path)) {}

  /// The storage writes at positions only, see reserve_file_system.h.
  IOStatus PositionedAppend(const Slice& data, std::uint64_t at, const IOOptions& options,
                            IODebugContext* debug) override {
    IOStatus status = files_.before(Action::write, path_);
    if (status.ok()) status = target()->PositionedAppend(data, at, options, debug);
    if (status.ok()) files_.appended(path_, data.size());
    return status;
  }
  IOStatus Sync(const IOOptions&, IODebugContext*) override {
    IOStatus status = files_.before(Action::sync, path_);
    status.ok() ? files_.synced(path_) : files_.sync_failed(path_);
    return status;
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override { return Sync(options, debug); }
  IOStatus RangeSync(std::uint64_t, std::uint64_t, const IOOptions&, IODebugContext*) override {
    return IOStatus::OK();
  }

 private:
  FaultFileSystem& files_;
  const std::string path_;
};

class ReadableFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  ReadableFile(FaultFileSystem& files, std::string path, std::unique_ptr<rocksdb::FSRandomAccessFile> file)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), files_(files), path_(std::move(path)) {}

  IOStatus Read(std::uint64_t offset, std::size_t bytes, const IOOptions& options, Slice* result, char* scratch,
                IODebugContext* debug) const override {
    const IOStatus status = files_.before(Action::read, path_);
    files_.was_read(bytes);
    return status.ok() ? target()->Read(offset, bytes, options, result, scratch, debug) : status;
  }

 private:
  FaultFileSystem& files_;
  const std::string path_;
};

/// Files stay created, renamed or deleted after a crash, without a sync of their directory.
class Directory final : public rocksdb::FSDirectoryWrapper {
 public:
  Directory(FaultFileSystem& files, std::unique_ptr<rocksdb::FSDirectory> directory)
      : FSDirectoryWrapper(std::move(directory)), files_(files) {}
  IOStatus Fsync(const IOOptions&, IODebugContext*) override { return files_.before(Action::sync_directory, "."); }
  IOStatus FsyncWithDirOptions(const IOOptions& options, IODebugContext* debug,
                               const rocksdb::DirFsyncOptions&) override {
    return Fsync(options, debug);
  }

 private:
  FaultFileSystem& files_;
};

}  // namespace

void zero_sector(const std::string& path, std::uint64_t at) {
  const std::string zeroes(std::min<std::uint64_t>(kSectorBytes, std::filesystem::file_size(path) - at), '\0');
  std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
  file.seekp(static_cast<std::streamoff>(at));
  file << zeroes;
}

void FaultFileSystem::fail(Action action, std::string ending, IOStatus status) {
  const std::lock_guard lock(mutex_);
  failing_ = Rule{action, std::move(ending), std::move(status)};
}

void FaultFileSystem::fail_nothing() {
  const std::lock_guard lock(mutex_);
  failing_.reset();
}

void FaultFileSystem::hold(Action action, std::string ending) {
  const std::lock_guard lock(mutex_);
  held_ = Rule{action, std::move(ending), {}};
}

void FaultFileSystem::release() {
  {
    const std::lock_guard lock(mutex_);
    held_.reset();
  }
  released_.notify_all();
}

bool FaultFileSystem::is_holding(unsigned actions) const {
  const std::lock_guard lock(mutex_);
  return holding_ >= actions;
}

std::uint64_t FaultFileSystem::syncs() const {
  const std::lock_guard lock(mutex_);
  return syncs_;
}

std::uint64_t FaultFileSystem::deletions() const {
  const std::lock_guard lock(mutex_);
  return deletions_;
}

bool FaultFileSystem::await_deletion_beyond(std::uint64_t count) {
  std::unique_lock lock(mutex_);
  return deleted_.wait_for(lock, std::chrono::seconds(60), [&] { return deletions_ > count; });
}

std::uint64_t FaultFileSystem::written_bytes() const {
  const std::lock_guard lock(mutex_);
  return written_bytes_;
}

std::uint64_t FaultFileSystem::created_table_files() const {
  const std::lock_guard lock(mutex_);
  return created_table_files_;
}

bool FaultFileSystem::await_table_files_beyond(std::uint64_t count) {
  std::unique_lock lock(mutex_);
  return created_.wait_for(lock, std::chrono::seconds(60), [&] { return created_table_files_ > count; });
}

void FaultFileSystem::freeze() {
  const std::lock_guard lock(mutex_);
  frozen_ = true;
}

void FaultFileSystem::freeze_after(std::uint64_t actions) {
  const std::lock_guard lock(mutex_);
  actions_until_frozen_ = actions;
}

bool FaultFileSystem::is_frozen() const {
  const std::lock_guard lock(mutex_);
  return frozen_;
}

void FaultFileSystem::thaw(bool machine_crashed) {
  const std::lock_guard lock(mutex_);
  frozen_ = false;
  actions_until_frozen_.reset();
  const std::map<std::string, Written> written = std::exchange(written_, {});
  if (!machine_crashed) return;
  for (const auto& [path, file] : written) {
    std::error_code gone;
    const std::uint64_t size = std::filesystem::file_size(path, gone);
    if (gone || size <= file.synced) continue;
    const std::uint64_t kept = random_() % (size - file.synced + 1);
    std::filesystem::resize_file(path, file.synced + kept);
    if (kept == 0 || !path.ends_with(".log") || random_() % 2 == 0) continue;
    zero_sector(path, std::max(file.synced, (file.synced + random_() % kept) / kSectorBytes * kSectorBytes));
  }
}

void FaultFileSystem::strike(Strike strike) {
  const std::lock_guard lock(mutex_);
  strike_ = std::move(strike);
}

bool FaultFileSystem::has_struck() {
  const std::lock_guard lock(mutex_);
  return !std::exchange(strike_, std::nullopt);
}

void FaultFileSystem::resume() {
  const std::lock_guard lock(mutex_);
  frozen_ = false;
}

bool FaultFileSystem::lose_synced_bytes() {
  const std::lock_guard lock(mutex_);
  bool has_lost = false;
  for (auto& [path, file] : written_) {
    // A cut table file is always noticed, and would hide what the other cuts do.
    const std::uint64_t one_in = path.ends_with(".log") || path.find("MANIFEST") != std::string::npos ? 2 : 100;
    if (file.synced == 0 || random_() % one_in != 0 || !std::filesystem::exists(path)) continue;
    const std::uint64_t back = 1 + (random_() % std::min<std::uint64_t>(file.earlier_syncs.size(), 8));
    const std::uint64_t earlier = file.earlier_syncs[file.earlier_syncs.size() - back];
    file.synced = random_() % 2 == 0 ? earlier : earlier + (random_() % (file.synced - earlier));
    std::filesystem::resize_file(path, file.synced);
    has_lost = true;
  }
  return has_lost;
}

IOStatus FaultFileSystem::before(Action action, const std::string& path) {
  const auto concerns = [&](const std::optional<Rule>& rule) {
    return rule && rule->action == action && std::string_view(path).ends_with(rule->ending);
  };
  std::unique_lock lock(mutex_);
  if (concerns(held_)) {
    ++holding_;
    released_.wait(lock, [&] { return !concerns(held_); });
    --holding_;
  }
  const bool is_change = action != Action::read && action != Action::open_for_reading;
  const bool is_aimed_at = strike_ && strike_->links_before == 0 && (is_change || !strike_->spares_reads) &&
                           path.find(strike_->name_part, path.rfind('/') + 1) != std::string::npos;
  if (is_aimed_at && strike_->calls_before-- == 0) {
    IOStatus error = std::exchange(strike_, std::nullopt)->error;
    if (!error.ok()) return error;
    frozen_ = true;
  }
  if (action == Action::sync_directory) return IOStatus::OK();
  if (is_change && actions_until_frozen_ && (*actions_until_frozen_)-- == 0) frozen_ = true;
  if (frozen_ && is_change) return IOStatus::IOError("the disk is gone");
  if (concerns(failing_)) ++failures_;
  return concerns(failing_) ? failing_->status : IOStatus::OK();
}

void FaultFileSystem::appended(const std::string& path, std::uint64_t bytes) {
  const std::lock_guard lock(mutex_);
  written_[path].bytes += bytes;
  written_bytes_ += bytes;
  if (path.ends_with(".log")) unsynced_logs_.insert(path);
  if (unsynced_logs_.size() > most_unsynced_logs_) most_unsynced_logs_ = unsynced_logs_.size();
}

void FaultFileSystem::synced(const std::string& path) {
  const std::lock_guard lock(mutex_);
  if (frozen_) return;
  ++syncs_;
  unsynced_logs_.erase(path);
  Written& file = written_[path];
  if (file.has_failed_sync || file.synced == file.bytes) return;
  file.earlier_syncs.push_back(std::exchange(file.synced, file.bytes));
}

void FaultFileSystem::sync_failed(const std::string& path) {
  const std::lock_guard lock(mutex_);
  written_[path].has_failed_sync = true;
}

IOStatus FaultFileSystem::NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                          std::unique_ptr<rocksdb::FSWritableFile>* made, IODebugContext* debug) {
  IOStatus status = before(Action::write, path);
  std::unique_ptr<rocksdb::FSWritableFile> file;
  if (status.ok()) status = target()->NewWritableFile(path, options, &file, debug);
  if (!status.ok()) return status;
  {
    const std::lock_guard lock(mutex_);
    written_[path] = {};
    if (path.ends_with(".sst")) ++created_table_files_;
    created_.notify_all();
  }
  *made = std::make_unique<WritableFile>(*this, path, std::move(file));
  return status;
}

IOStatus FaultFileSystem::NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                              std::unique_ptr<rocksdb::FSRandomAccessFile>* made,
                                              IODebugContext* debug) {
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  IOStatus status = before(Action::open_for_reading, path);
  if (status.ok()) status = target()->NewRandomAccessFile(path, options, &file, debug);
  if (status.ok()) *made = std::make_unique<ReadableFile>(*this, path, std::move(file));
  return status;
}

IOStatus FaultFileSystem::NewDirectory(const std::string& path, const IOOptions& options,
                                       std::unique_ptr<rocksdb::FSDirectory>* made, IODebugContext* debug) {
  std::unique_ptr<rocksdb::FSDirectory> directory;
  IOStatus status = target()->NewDirectory(path, options, &directory, debug);
  if (status.ok()) *made = std::make_unique<Directory>(*this, std::move(directory));
  return status;
}

IOStatus FaultFileSystem::DeleteFile(const std::string& path, const IOOptions& options, IODebugContext* debug) {
  IOStatus status = before(Action::write, path);
  if (status.ok()) status = target()->DeleteFile(path, options, debug);
  if (!status.ok()) return status;
  const std::lock_guard lock(mutex_);
  ++deletions_;
  deleted_.notify_all();
  return status;
}

IOStatus FaultFileSystem::RenameFile(const std::string& from, const std::string& to, const IOOptions& options,
                                     IODebugContext* debug) {
  const IOStatus status = before(Action::write, from);
  if (!status.ok()) return status;
  const std::lock_guard lock(mutex_);
  if (auto moved = written_.extract(from)) {
    moved.key() = to;
    written_.erase(to);
    written_.insert(std::move(moved));
  }
  return target()->RenameFile(from, to, options, debug);
}

IOStatus FaultFileSystem::LinkFile(const std::string& from, const std::string& to, const IOOptions& options,
                                   IODebugContext* debug) {
  const IOStatus status = before(Action::link, to);
  if (!status.ok()) return status;
  const std::lock_guard lock(mutex_);
  ++links_;
  if (strike_ && strike_->links_before != 0) --strike_->links_before;
  written_[to] = written_[from];
  return target()->LinkFile(from, to, options, debug);
}

IOStatus FaultFileSystem::ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                             std::unique_ptr<rocksdb::FSWritableFile>* made, IODebugContext* debug) {
  std::unique_ptr<rocksdb::FSWritableFile> file;
  IOStatus status = target()->ReopenWritableFile(path, options, &file, debug);
  if (status.ok()) *made = std::make_unique<WritableFile>(*this, path, std::move(file));
  return status;
}

IOStatus FaultFileSystem::SyncFile(const std::string& path, const rocksdb::FileOptions& file_options,
                                   const rocksdb::IOOptions& options, bool /*use_fsync*/, IODebugContext* debug) {
  std::unique_ptr<rocksdb::FSWritableFile> file;
  const IOStatus status = ReopenWritableFile(path, file_options, &file, debug);
  return status.ok() ? file->Sync(options, debug) : status;
}

}  // namespace dht::testing
