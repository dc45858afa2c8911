// SimulatedDisk: a disk for tests of durable storage. It outlives the simulated process that uses it. A crash may lose
// unsynced changes, as on a real disk.
//
//   SimulatedDisk disk(seed);
//   auto storage = disk.open(scheduler, {});     // for one process
//   disk.crash();                                // from here on `storage` does nothing any more
//   auto again = disk.open(other_scheduler, {}); // for the next process
//
// A crash undoes the last calls of `apply` and `drop` on each partition, but none that was synced. The seed decides how
// many. With `DiskTimes::group_commit` the partitions share one log, as in RocksDB, and a crash undoes its last
// batches. Of a staged copy (`PartitionStorage::expect_chunk`), the next process finds any part.
//
// Opening a partition that is open already ends the test's process.
//
// Thread rule: one thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <dht/scheduler.h>
#include <dht/storage.h>

namespace dht::testing {

/// Each call takes a random time between minimum and maximum. A call that takes no time completes inline.
struct DiskTimes {
  Duration call_min{0};
  Duration call_max{0};
  Duration sync_min{0};
  Duration sync_max{0};
  /// False: a sync for `SyncPurpose::answer` does nothing, as with `--sync=none`.
  bool syncs_answers = true;
  /// True: the changes of all partitions form batches, and one sync at a time serves all requests that wait. So a sync
  /// may take twice its time, and completes inline if the partition has no unsynced change.
  bool group_commit = false;
};

/// The calls that a fault of a disk delays. `reads` are all but syncs, because a write reads the entry that it
/// replaces.
enum class DiskCalls : std::uint8_t { syncs, all, reads };

/// A durable storage of your own, to run on simulated disks. It gets every write and sync, and answers every read. The
/// disk still decides how long calls take and what a fault costs, and compares each result with what was written.
/// Space and damage are simulated, too, so methods such as `is_full` and `damage` of your storage are not called.
///
/// A crash leaves the storage's files as they are between two calls, like a killed process. So a missing commit is
/// found, but a missing fsync is not. At the restart each partition must be as dht/storage.h demands. The disk then
/// writes the changes that make it equal to the simulated outcome, such as an older snapshot.
struct DiskStorage {
  /// Opens the storage for a process. The directory exists, belongs to one disk, and is below TMPDIR. The storage's
  /// calls complete inline or on its own threads. These threads must not change files between calls.
  std::function<std::unique_ptr<Storage>(const std::string& directory)> open{};
  /// Gets a description if the storage fails or breaks its contract. The disk then continues without the storage. If
  /// this is empty, the description is printed, and the test's process ends.
  std::function<void(const std::string& description)> on_violation{};
};

class SimulatedDisk {
 public:
  explicit SimulatedDisk(std::uint64_t seed);
  SimulatedDisk(std::uint64_t seed, const DiskStorage& storage);
  ~SimulatedDisk();
  SimulatedDisk(const SimulatedDisk&) = delete;
  SimulatedDisk& operator=(const SimulatedDisk&) = delete;

  /// Opens the disk for a new process. All earlier changes count as synced. The former process's storage does nothing
  /// any more.
  std::unique_ptr<Storage> open(Scheduler& scheduler, const DiskTimes& times);
  void crash();
  /// Removes everything, as if the disk had been replaced by an empty one.
  void wipe();
  /// Puts back a snapshot: this disk gets what `source` would have after a crash at this moment. A storage that was
  /// opened on this disk before does nothing any more.
  void copy_from(const SimulatedDisk& source);
  bool is_empty() const;

  // Faults. Each replaces the former one for new calls, and lasts until `resume`, also across crashes and `open`.

  /// New calls take `extra` longer.
  void slow_down(Duration extra, DiskCalls calls = DiskCalls::syncs);
  /// New calls do not complete. A sync that hangs makes nothing durable.
  void hang(DiskCalls calls = DiskCalls::syncs);
  /// Only with `DiskTimes::group_commit`, and only for the present process: the next sync of the log fails, and with it
  /// all requests that wait and the whole storage. Unsynced batches are lost as in a crash.
  void fail_next_sync();
  /// Ends the fault. Calls that hang complete as soon as time runs. Slow calls keep their time.
  void resume();

  /// Damages the place of `key` until the disk is wiped or the partition is dropped. Reads of the key, scans over it
  /// and scrubs find that; see "Damage" in dht/storage.h.
  void flip_bit(const StoredPartitionId& partition, const std::string& key);
  bool has_flipped_bit(const StoredPartitionId& partition) const;
  /// From now on the disk's storages are like RocksDB's with `replace_damaged`.
  void allow_replacement();
  /// Until the disk is wiped or replaced, `open` gives only a placeholder; see `ReplacementStatus::is_unreadable`.
  void make_unreadable();
  ReplacementStatus replacement() const noexcept;
  /// True between `Storage::request_set_aside` and the next `open`.
  bool is_set_aside() const noexcept;

  using Entries = std::map<std::string, StoredEntry, std::less<>>;
  /// All entries that are on the disk at this moment, synced or not.
  std::map<std::pair<ClusterId, PartitionId>, Entries> entries() const;
  /// The partition's state without the changes that are not synced.
  std::string synced_state(const StoredPartitionId& of) const;
  /// How many syncs have completed before their batch was durable. The library's own code decides when a sync of
  /// `DiskTimes::group_commit` completes, so a number above zero shows a defect there.
  std::uint64_t premature_syncs() const noexcept;

 private:
  class Partition;
  class CheckedStorage;
  class Opened;
  class Unreadable;
  class OpenedPartition;
  struct Contents;

  std::shared_ptr<Contents> contents_;  ///< shared with the opened storages, which may outlive this object
};

}  // namespace dht::testing
