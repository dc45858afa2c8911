#include "files/opening.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <dht/error.h>

#include "failure.h"
#include "files/deletion_guard.h"
#include "files/file_boundaries.h"
#include "files/log_history.h"
#include "files/start_files.h"
#include "files/table_checks.h"
#include "files/unsynced_marker.h"
#include "layout.h"
#include "rocksdb_version.h"

namespace dht::rocks {
namespace {

OpenError in_use(const std::string& directory) {
  return {Errc::conflict,
          fmt::format("The directory {} is in use by another process. Nothing was changed. Stop that "
                      "process, or name another directory. A second storage in this process is refused, too.",
                      directory)};
}

/// Holds RocksDB's own lock on the directory. RocksDB takes this lock only when it opens a database for writing.
class DirectoryLock {
 public:
  DirectoryLock(const std::string& directory, rocksdb::Env& env) : env_(env) {
    const rocksdb::Status status = env.LockFile(directory + "/LOCK", &lock_);
    if (!status.ok()) throw cannot_open(directory, status, FileChanges::as_they_were);
  }
  ~DirectoryLock() { env_.UnlockFile(lock_); }
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;

 private:
  rocksdb::Env& env_;
  rocksdb::FileLock* lock_ = nullptr;
};

/// Calls `open` with the kind of pointer that this version of RocksDB fills.
template <typename Open>
std::unique_ptr<rocksdb::DB> open_with(Open open, const std::string& directory, FileChanges kept) {
  std::unique_ptr<rocksdb::DB> database;
#if DHT_ROCKSDB_BEFORE(9, 11)
  rocksdb::DB* opened = nullptr;
  const rocksdb::Status status = open(&opened);
  database.reset(opened);
#else
  const rocksdb::Status status = open(&database);
#endif
  if (!status.ok()) throw cannot_open(directory, status, kept);
  return database;
}

std::unique_ptr<rocksdb::DB> open_for_reading(const std::string& directory, rocksdb::Options options, Opening opening,
                                              rocksdb::WalFilter& filter) {
  options.wal_filter = &filter;
  if (opening == Opening::lenient) make_lenient(options);
  const auto open = [&](auto* opened) { return rocksdb::DB::OpenForReadOnly(options, directory, opened); };
  return open_with(open, directory, FileChanges::as_they_were);
}

/// The opening is lenient, so that it also finds the batches behind damage. But RocksDB 7.8 fails at the second record
/// that spans blocks if it has skipped a part of the first, as after a power cut. The batches found so far still count.
LogFindings read_logs(const std::string& directory, const rocksdb::Options& options) {
  LogHistory history;
  LogHistory up_to_damage;
  std::unique_ptr<rocksdb::DB> database;
  try {
    database = open_for_reading(directory, options, Opening::lenient, history);
  } catch (const OpenError& error) {
    if (error.code() != Errc::corrupt) throw;
    database = open_for_reading(directory, options, Opening::strict, up_to_damage);
  }
  // Release 0.4.0 and earlier neither order their logs nor create the marker.
  return history.findings(database->GetLatestSequenceNumber(), has_unsynced_marker(directory));
}

/// A truncated MANIFEST also names missing files. An opening for writing would delete the newer files with their data.
/// So a file may be missing only if a running storage has found that.
void check_tables_exist(rocksdb::DB& database, const std::string& directory) {
  const std::uint64_t known = TableDamage(directory).file_number();
  std::vector<rocksdb::LiveFileMetaData> files;
  database.GetLiveFilesMetaData(&files);
  for (const rocksdb::LiveFileMetaData& file : files) {
    if (file.file_number != known && !database.GetEnv()->FileExists(directory + file.name).ok())
      throw damaged(directory, fmt::format("the file {} is missing", file.relative_filename),
                    FileChanges::as_they_were);
  }
}

}  // namespace

ExclusiveUse::ExclusiveUse(const std::string& directory)
    : directory_(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
  if (directory_ && ::flock(directory_.number(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    throw in_use(directory);
}

/// Closing is not enough, because a forked child may share the descriptor.
ExclusiveUse::~ExclusiveUse() {
  if (directory_) ::flock(directory_.number(), LOCK_UN);
}

OpenError damaged(const std::string& directory, std::string_view how, FileChanges kept, bool may_be_in_table) {
  const std::string_view what_is_kept =
      kept == FileChanges::as_they_were ? "Nothing was changed." : "All that could be read is kept.";
  return {Errc::corrupt,
          fmt::format("The data in {} is damaged: {}. {} {}", directory, how, what_is_kept, kDamageAdvice),
          std::string(how), may_be_in_table};
}

OpenError cannot_open(const std::string& directory, const rocksdb::Status& status, FileChanges kept) {
  const std::string text = status.ToString();
  // If another process holds the lock, only the text of the status says so.
  if (text.find("While lock file") != std::string::npos ||
      text.find("lock hold by current process") != std::string::npos)
    return in_use(directory);
  // RocksDB calls each table file that it cannot open corrupt, and keeps the cause only in the text.
  const auto is_named = [&text](int error) { return text.find(system_code(error).message()) != std::string::npos; };
  const bool is_no_damage = std::ranges::any_of(
      std::array{EACCES, EPERM, EMFILE, ENFILE, ENOMEM, ENOSPC, EDQUOT, ESTALE, ETIMEDOUT, ENOTCONN}, is_named);
  if (status.IsCorruption() && !is_no_damage) return damaged(directory, text, kept, /*may_be_in_table=*/true);
  if (status.IsNoSpace()) {
    return {
        code_of(status),
        fmt::format("The disk of {} is full: {}. All data is kept. Make space on the disk and start the node again.",
                    directory, text)};
  }
  const bool is_unreadable = kept == FileChanges::as_they_were && is_lasting_read_error(status);
  return {std::make_error_code(std::errc::io_error),
          fmt::format("The data in {} cannot be opened: {}. Nothing was deleted. Make sure that the disk works, has "
                      "space and can be read and written by this user, then start the node again.",
                      directory, text),
          is_unreadable ? text : ""};
}

std::uint64_t mark_in(rocksdb::DB& database, const std::string& directory, FileChanges kept) {
  std::string value;
  const rocksdb::Status status = database.Get({}, {kSyncKey.data(), kSyncKey.size()}, &value);
  if (status.IsNotFound()) return 0;
  if (!status.ok()) throw cannot_open(directory, status, kept);
  const std::optional<std::uint64_t> number = parse_number_value(value);
  if (!number) throw damaged(directory, "the number of the last sync is malformed", kept);
  return *number;
}

void check_mark(std::uint64_t mark, std::uint64_t synced, const std::string& directory, FileChanges kept) {
  if (mark >= synced) return;
  throw damaged(
      directory,
      fmt::format("writes that were confirmed cannot be read, because the log ends at sync {}, and not at sync {}",
                  mark, synced),
      kept);
}

CheckedFiles inspect_files(const std::string& directory, std::uint64_t synced, const Tuning& tuning, Opening opening) {
  const DirectoryLock lock(directory, *tuning.env);
  const auto files = rocksdb::NewCompositeEnv(without_deletions(with_table_checks(tuning.env->GetFileSystem())));
  rocksdb::Options options = looking_options(tuning);
  options.env = files.get();
  const LogFindings found = read_logs(directory, options);
  if (found.damage) throw damaged(directory, *found.damage, FileChanges::as_they_were);
  ReplayLimit limit(found.flushed);
  const std::unique_ptr<rocksdb::DB> database = open_for_reading(directory, options, opening, limit);
  const LastLevel last_level(*database);
  if (!std::ranges::all_of(found.witnesses, [&](const std::string& key) { return last_level.overlaps(key, key); }))
    throw damaged(directory, "a copy lacks a table file, because the MANIFEST is incomplete",
                  FileChanges::as_they_were);
  if (opening == Opening::lenient) check_tables_exist(*database, directory);
  check_mark(mark_in(*database, directory, FileChanges::as_they_were), std::max(synced, found.synced), directory,
             FileChanges::as_they_were);
  return {.old_files = measure_unpartitioned_files(*database),
          .flushed = found.flushed,
          .may_merge_start_files = !small_level0_files(*database, kLevel0FilesOfCompaction - 1).empty()};
}

std::unique_ptr<rocksdb::DB> open_rocks(const std::string& directory, const rocksdb::Options& options) {
  const auto open = [&](auto* opened) { return rocksdb::DB::Open(options, directory, opened); };
  return open_with(open, directory, FileChanges::all_that_is_readable);
}

}  // namespace dht::rocks
