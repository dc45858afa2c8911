// make_rocksdb_storage: makes a durable storage that keeps its entries in a directory, with RocksDB. The function is in
// a separate library, dht-rocksdb. So programs that do not use this storage need no RocksDB.
//
// Besides RocksDB's files, the directory has these: `format` has the number of the layout, and `synced` helps to detect
// damage of the log. The files `reserve.*` reserve disk space for the time when the disk is full: an eighth of the
// disk, at most four write buffers. `damaged` names a damaged table file, and `unsynced` says that answered writes may
// be missing. `closed` marks a clean stop. `origin` names the cluster of the data. The folder `set-aside` has damaged
// files, `set-aside.kept` those of earlier replacements, and `replaced` the time of the last replacement. The files
// `incoming-*` are parts of unfinished copies. Only one process at a time may use the directory.
//
// Thread rule: the function may be called from any thread. The storage follows the thread rule of dht/storage.h. Calls
// that do not complete inline complete on the storage's own threads.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include <dht/defaults.h>
#include <dht/log.h>
#include <dht/metrics.h>
#include <dht/storage.h>

namespace dht {

struct RocksdbOptions {
  /// The storage creates the directory if it does not exist, with the mode 700. It refuses a directory with other data.
  std::string directory{};
  /// If true, `SyncPurpose::answer` waits for the disk. If false, answered writes can be lost when the machine crashes,
  /// but not when only the process crashes.
  bool sync_answers = true;
  /// Memory for caches: up to half for single entries, the rest for blocks of table files and their index. The
  /// write buffers come on top.
  std::uint64_t cache_bytes = kDefaultCacheBytes;
  /// The number of threads for reads that need the disk. Scans have a quarter as many of their own, and at least
  /// two. Writes have twice as many, to read the entries that they replace.
  unsigned read_threads = kDefaultReadThreads;
  /// The most table files that stay open at a time, at least 20. The storage needs about 40 more file descriptors, for
  /// the log and for files that it is writing. Zero: a quarter of what the process may open (ulimit -n). A table file
  /// has up to 64 MiB, and a read of a closed one first loads its index and filter.
  int max_open_files = 0;
  /// Gets a line when no file descriptor is free. Reads and writes then wait until some are free. Also gets a warning
  /// if disk space cannot be reserved.
  LogSink log{};
  /// If this is set, it gets the duration of each sync. It must outlive the storage.
  DurationHistogram* sync_durations = nullptr;
  /// True: the node sets damaged files aside and joins as a new member, once the leader allows that. It needs
  /// `NodeOptions::join`. Files that cannot be opened then give a placeholder (`ReplacementStatus`) instead of an
  /// error. When `Node::may_start_again`, destroy the node and the storage, and make both again.
  bool replace_damaged = false;
  /// The most that the directory may take, for a quota that the system does not show. Zero: the whole disk.
  std::uint64_t max_disk_bytes = 0;
  /// The size of each of the three write buffers, from 32 to 256 MiB; zero means 32 MiB. The levels and the reserve
  /// grow in proportion. Larger buffers save compactions, but a start after a crash has more log to replay.
  std::uint64_t write_buffer_bytes = 0;
};

/// Opens the storage, or creates it in an empty directory. Throws std::system_error, whose what() says what happened,
/// what was kept and what to do. The error's code is Errc::corrupt for damaged data, Errc::incompatible for data of
/// another version or program, and Errc::conflict if another process uses the directory. For other errors it is the
/// system's code.
std::unique_ptr<Storage> make_rocksdb_storage(RocksdbOptions options);

}  // namespace dht
