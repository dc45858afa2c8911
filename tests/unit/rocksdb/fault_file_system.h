// FaultFileSystem: the system's files for RocksDB, with the faults of a disk. Writes and syncs can fail, each action
// can be held back, and a crash of the machine loses bytes that were not synced.
//
// A sync only notes how far the file was synced. The tests need no real sync, and are many times faster without.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include <rocksdb/env.h>
#include <rocksdb/file_system.h>

namespace dht::testing {

inline constexpr std::size_t kSectorBytes = 512;

/// Overwrites `kSectorBytes` from the offset `at` with zeroes. The file keeps its size.
void zero_sector(const std::string& path, std::uint64_t at);

class FaultFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  enum class Action : unsigned char { write, sync, read, open_for_reading, link, sync_directory };

  explicit FaultFileSystem(std::uint64_t seed = 1) : FileSystemWrapper(rocksdb::FileSystem::Default()), random_(seed) {}
  const char* Name() const override { return "FaultFileSystem"; }
  void seed(std::uint64_t seed) { random_.seed(seed); }

  /// From now on `action` fails with `status` on files whose names end in `ending`; "" means all files.
  void fail(Action action, std::string ending, rocksdb::IOStatus status);
  void fail_nothing();
  /// From now on `action` waits on files whose names end in `ending`, until `release`.
  void hold(Action action, std::string ending);
  void release();
  /// Whether at least so many actions are being held.
  bool is_holding(unsigned actions = 1) const;
  /// How many syncs there were.
  std::uint64_t syncs() const;
  /// How many actions `fail` has made fail.
  std::uint64_t failures() const { return failures_; }
  /// The most logs that had unsynced bytes at one time, deleted ones included.
  std::uint64_t most_unsynced_logs() const { return most_unsynced_logs_; }
  /// How many files were deleted.
  std::uint64_t deletions() const;
  /// Waits until more than `count` files were deleted. Returns false if that takes too long.
  bool await_deletion_beyond(std::uint64_t count);
  std::uint64_t written_bytes() const;
  /// How many bytes were read from table files.
  std::uint64_t read_bytes() const { return read_bytes_; }
  std::uint64_t created_table_files() const;
  /// How many files were linked, which is the first step of an ingestion.
  std::uint64_t links() const { return links_; }
  /// Waits until more than `count` table files were created. Returns false if that takes too long.
  bool await_table_files_beyond(std::uint64_t count);

  /// From now on every change of a file fails.
  void freeze();
  /// The same after so many further changes and syncs.
  void freeze_after(std::uint64_t actions);
  bool is_frozen() const;
  /// Ends a `freeze`; all files must be closed. If the machine crashed, each file loses a random part of the bytes that
  /// were written and not synced: its end, and in a log also a sector before that.
  void thaw(bool machine_crashed);

  /// One fault, at a call of any kind.
  struct Strike {
    std::string name_part{};  ///< only calls on files with this in their name count
    std::uint64_t calls_before = 0;
    std::uint64_t links_before = 0;  ///< no call counts until so many further files were linked
    bool spares_reads = false;
    rocksdb::IOStatus error{};  ///< of this one call; OK freezes the disk instead
  };
  void strike(Strike strike);
  /// Cancels the strike if it is still to come.
  bool has_struck();
  /// Ends a `freeze` like a crash of the process. Unlike after `thaw`, a later power cut can lose its writes.
  void resume();
  /// Lets some files lose synced bytes from their end, each by itself. Call it before `thaw`. False if none has.
  bool lose_synced_bytes();

  // Called for each action. `before` returns the error with which the action must fail.
  rocksdb::IOStatus before(Action action, const std::string& path);
  void appended(const std::string& path, std::uint64_t bytes);
  void synced(const std::string& path);
  void sync_failed(const std::string& path);
  void was_read(std::uint64_t bytes) { read_bytes_ += bytes; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* made,
                                    rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* made,
                                        rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* made, rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus RenameFile(const std::string& from, const std::string& to, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to, const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override;
  rocksdb::IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                       std::unique_ptr<rocksdb::FSWritableFile>* made,
                                       rocksdb::IODebugContext* debug) override;
  /// Overrides a function that only the newest versions of RocksDB have. They sync an ingested file with it.
  rocksdb::IOStatus SyncFile(const std::string& path, const rocksdb::FileOptions& file_options,
                             const rocksdb::IOOptions& options, bool use_fsync, rocksdb::IODebugContext* debug);

 private:
  struct Rule {
    Action action;
    std::string ending;
    rocksdb::IOStatus status;
  };
  struct Written {
    std::uint64_t bytes = 0;
    std::uint64_t synced = 0;
    std::vector<std::uint64_t> earlier_syncs{};
    bool has_failed_sync = false;  ///< no later sync writes the bytes that this one has lost
  };

  mutable std::mutex mutex_;
  std::condition_variable released_;
  std::condition_variable deleted_;
  std::condition_variable created_;
  std::optional<Rule> failing_;
  std::optional<Rule> held_;
  std::optional<Strike> strike_;
  unsigned holding_ = 0;
  std::uint64_t syncs_ = 0;
  std::uint64_t deletions_ = 0;
  std::uint64_t written_bytes_ = 0;
  std::atomic<std::uint64_t> read_bytes_ = 0;
  std::atomic<std::uint64_t> failures_ = 0;
  std::atomic<std::uint64_t> links_ = 0;
  std::atomic<std::uint64_t> most_unsynced_logs_ = 0;
  std::set<std::string> unsynced_logs_;
  std::uint64_t created_table_files_ = 0;
  bool frozen_ = false;
  std::optional<std::uint64_t> actions_until_frozen_;
  std::map<std::string, Written> written_;
  std::mt19937_64 random_;
};

/// A FaultFileSystem inside of an Env, which is how RocksDB takes a file system.
struct FaultDisk {
  std::shared_ptr<FaultFileSystem> files = std::make_shared<FaultFileSystem>();
  std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(files);
};

}  // namespace dht::testing
