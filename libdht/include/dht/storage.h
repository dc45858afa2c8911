// Storage: keeps the entries of the partitions that a node has a copy of.
//
// Implementations: `make_memory_storage()` (the default); `make_rocksdb_storage()` (durable: dht/rocksdb.h, a library
// of its own); `testing::SimulatedDisk` in tests. A program can pass its own storage, which must pass the checks in
// dht/testing/storage_checks.h.
//
// Completion: a call completes either inline or later. A call that completes inline returns its result and never
// calls `later`. Any other call returns nullopt and calls `later` exactly once with the result: from any thread, but
// never inside the call. Views and spans are valid only until the call returns. The next call may come before an
// earlier one is complete, and the writes of a partition take effect in the order of their calls.
//
// Blocking: a call may block, even `sync`, unless its comment says that it must be cheap or must not wait. But the call
// holds up an event loop, and can cost the node its lease if it takes that long. A slow storage should complete later.
//
// Durable storage: `apply` and `drop` are complete when reads see their changes. `sync` is complete when a crash cannot
// undo earlier changes. After a crash a partition has exactly the effects of its first N calls of `apply` and `drop`,
// and no call is applied in part. Every call before a completed `sync` is among these N.
//
// Failure: if a call returns an error inline, the call has changed nothing, and other calls may succeed. The whole
// storage has failed if a write that completes later fails, if a sync fails, or if data is damaged. The storage then
// calls the handler of `on_failure` once, and every further call fails. After a restart the failed changes may or may
// not be there.
//
// Exceptions: a call should return its error. A node takes an exception from any call as a failure of the whole
// storage. Only `Storage::open` has no other way to report an error.
//
// Damage: a storage that can go on beside damaged entries need not fail. It reports `damage()` instead, and answers
// each read or scan that meets them with Errc::corrupt. It still takes all writes and syncs. Such a `scan` also has the
// entries before the damage in its chunk, and in `ScanChunk::next` the first readable place behind it.
//
// Thread rule: the owner of a PartitionStorage makes one call at a time; different PartitionStorages are used in
// parallel. `Storage` itself may be called from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/entry.h>
#include <dht/function.h>
#include <dht/types.h>

namespace dht {

/// An entry as the storage keeps it. Each of the numbers needs all 64 bits, as does the id of a cluster.
struct StoredEntry {
  Value value{};
  Version version = 0;
  /// Zero for an ordinary entry. If this is the id of a cluster, the entry is an unchanged copy of an entry of that
  /// cluster. If this is the complement of a cluster's id (~id), a join has brought the entry from that cluster and has
  /// given it a new version. Any ordinary write clears this mark. See "What an entry remembers" in
  /// internals/membership.md.
  ClusterId copy_of{};
  /// The cluster time at which the entry ends, in milliseconds; zero if the entry does not end. The storage itself
  /// never ends an entry.
  std::uint64_t expires_at_ms = 0;

  bool operator==(const StoredEntry&) const = default;
};

/// One change to one key. The views are valid only during the call of `apply`. Keys and values are arbitrary bytes,
/// from none up to kMaxKeyBytes and kMaxValueBytes. A storage may take or refuse longer ones. A put replaces the whole
/// entry, even one with a higher version. An erase of a missing key is no error.
struct StorageChange {
  enum class Kind : std::uint8_t { put, erase };
  Kind kind = Kind::put;
  std::string_view key{};
  std::string_view value{};         ///< only for a put
  Version version = 0;              ///< only for a put, and never zero
  ClusterId copy_of{};              ///< only for a put
  std::uint64_t expires_at_ms = 0;  ///< only for a put
  std::string_view events{};        ///< for keyspace notifications; a storage ignores them
};

/// Returns the change that stores `entry` under `key`, with a view of the entry's value. Use this function for every
/// copy of an entry, so that no copy lacks a part.
inline StorageChange put_of(std::string_view key, const StoredEntry& entry) noexcept {
  return {.kind = StorageChange::Kind::put,
          .key = key,
          .value = entry.value.view(),
          .version = entry.version,
          .copy_of = entry.copy_of,
          .expires_at_ms = entry.expires_at_ms};
}

/// Returns the entry that `put`, a put, stores. The inverse of `put_of`.
inline StoredEntry entry_of(const StorageChange& put) {
  return {
      .value = Value(put.value), .version = put.version, .copy_of = put.copy_of, .expires_at_ms = put.expires_at_ms};
}

/// A place in the order in which scans return entries: zero at the beginning, `kScanEnd` when no entry is left. All
/// storages use the same order, that of `scan_position`. So a cursor stays valid while entries are added, changed and
/// erased, and means the same in every copy of a partition.
using ScanCursor = std::uint64_t;
inline constexpr ScanCursor kScanEnd = ~ScanCursor{0};
/// Returns the place of `key` in the scan order of a partition with this `PartitionOptions::scan_seed`: a hash of the
/// key. Never `kScanEnd`.
ScanCursor scan_position(std::uint64_t scan_seed, std::string_view key) noexcept;

struct ScannedEntry {
  std::string key{};
  StoredEntry entry{};
  /// The entry's place in the scan order. A scan from `at` includes the entry. A scan up to `at` does not.
  ScanCursor at = 0;
};

/// One part of the result of a scan. A scan returns an entry at least once if the entry exists during the whole scan.
/// If the entry is added or erased during the scan, the scan may or may not return it.
struct ScanChunk {
  std::vector<ScannedEntry> entries{};  ///< sorted by `at`; entries with the same `at` are in one chunk
  ScanCursor next = kScanEnd;           ///< above each `at` of this chunk
  std::uint64_t skipped = 0;            ///< how many entries a ScanFilter has left out
};

/// What the caller of a scan needs. The view is valid only during the call.
struct ScanFilter {
  std::string_view prefix{};  ///< of the keys
  bool with_values = true;
};

struct StorageStatistics {
  std::uint64_t entries = 0;
  std::uint64_t bytes = 0;  ///< keys and values, without overhead

  bool operator==(const StorageStatistics&) const = default;
  StorageStatistics& operator+=(const StorageStatistics& other) {
    entries += other.entries;
    bytes += other.bytes;
    return *this;
  }
};

/// About how much room the entries take without compression. Each has a header, and a place in an index.
constexpr std::uint64_t footprint_bytes(const StorageStatistics& statistics) noexcept {
  constexpr std::uint64_t kOverheadBytes = 48;
  return statistics.bytes + statistics.entries * kOverheadBytes;
}

/// The result of a read. `entry` is empty if the key does not exist.
struct StorageReadResult {
  std::error_code error{};
  std::optional<StoredEntry> entry{};
};
struct StorageWriteResult {
  std::error_code error{};
};
struct StorageScanResult {
  std::error_code error{};
  ScanChunk chunk{};
};

using StorageReadHandler = Function<void(StorageReadResult)>;
using StorageWriteHandler = Function<void(StorageWriteResult)>;
using StorageScanHandler = Function<void(StorageScanResult)>;

/// Tells what waits for a `sync`.
enum class SyncPurpose : std::uint8_t {
  /// An answer to a client waits for this sync. An operator can switch such syncs off (`--sync=none`). A crash may then
  /// lose the last writes.
  answer,
  /// A promise to other nodes, such as a vote, waits for this sync. This sync is never skipped.
  role,
};

/// Holds the entries of one partition in one cluster. The destructor deletes no durable data. It drops every `later`
/// that was not called yet, and waits for a `later` that runs on another thread. So do not destroy the object inside a
/// `later`, or while you hold a lock that a `later` takes.
class PartitionStorage {
 public:
  virtual ~PartitionStorage() = default;

  virtual std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) = 0;
  /// Like `get`, for a caller that needs only the version: the result may lack the value.
  virtual std::optional<StorageReadResult> get_version(std::string_view key, StorageReadHandler later) {
    return get(key, std::move(later));
  }
  /// Applies all changes in the given order, or none of them. In the same atomic step `state` replaces the partition's
  /// former state, even if `changes` or `state` is empty. The state is arbitrary bytes, and has no fixed limit. The
  /// largest is that of kNodeRecord, which holds cluster maps: about 20 kB with 1024 partitions. It grows with the
  /// partitions, copies and members, so the checks store 1 MiB. A storage that is not durable may forget the state.
  virtual std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                                  StorageWriteHandler later) = 0;
  /// Completes when all changes that were applied before this call are durable. Completes immediately if the storage is
  /// not durable, or if it skips syncs for this purpose. May be called again before an earlier `sync` is complete.
  /// Also covers changes from before the partition was closed and opened again.
  virtual std::optional<StorageWriteResult> sync(SyncPurpose /*purpose*/, StorageWriteHandler /*later*/) {
    return StorageWriteResult{};
  }
  /// Returns entries from the place `from` on: about `max_bytes` of keys and values, but at least one entry if any is
  /// left.
  virtual std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) = 0;
  /// Returns the keys and versions of the first `most` entries that end at `up_to_ms` or earlier, the earliest first.
  /// The values may be missing, and `ScanChunk::next` has no meaning.
  virtual std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                        StorageScanHandler later) = 0;
  /// Like `scan`, but returns only the entries that were not used lately. A `get` is a use, and a put should be one.
  /// Each use lets one more `scan_unread` pass the entry by, but an entry that is no longer used is returned by pass
  /// number `kMostPassesWithoutUse` at the latest. So the result may be empty although more entries follow. The values
  /// may be missing. A storage that does not note uses (`PartitionOptions::notes_reads`) returns every entry.
  /// Scans and `get_version` are no uses.
  virtual std::optional<StorageScanResult> scan_unread(ScanCursor from, std::size_t max_bytes,
                                                       StorageScanHandler later) {
    return scan(from, max_bytes, std::move(later));
  }
  static constexpr unsigned kMostPassesWithoutUse = 4;
  /// No entry ends before this cluster time. `kNeverExpires` if certainly no entry ends. The call must be cheap.
  virtual std::uint64_t next_expiry_ms() const noexcept = 0;
  /// About how many entries have an expiry, for statistics; zero if that is not known. The call must be cheap.
  virtual std::uint64_t expiring_entries() const { return 0; }
  static constexpr std::uint64_t kNeverExpires = ~std::uint64_t{0};
  /// Removes all entries and the state.
  virtual std::optional<StorageWriteResult> drop(StorageWriteHandler later) = 0;
  /// Exact whenever no write is in flight.
  virtual StorageStatistics statistics() const = 0;

  /// True if a restarted process finds the applied changes again. The result never changes, and equals that of
  /// `Storage::is_durable`.
  virtual bool is_durable() const noexcept { return false; }
  /// Returns the state that the last completed `apply` has set, or an empty string.
  virtual std::string state() const { return {}; }

  /// A key that will soon be used. The storage sets the other fields: they hold the state of the key's lookup between
  /// the steps of `expect`.
  struct ExpectedKey {
    std::string_view key{};
    std::uint64_t position = 0;
    const void* at = nullptr;
    unsigned depth = 0;
  };
  /// A hint: operations on several keys follow. A storage in memory can then load their entries into the processor's
  /// caches in parallel. The caller calls step 0 for every key, then step 1 for every key, and so on up to
  /// `kExpectSteps` - 1, with no other call in between. Each step loads the next piece of memory that the lookup of its
  /// key needs. The call changes no entry, and must be cheap.
  virtual void expect(ExpectedKey& /*expected*/, unsigned /*step*/) const noexcept {}
  static constexpr unsigned kExpectSteps = 4;

  /// A hint: the next `apply` is a chunk of a full copy. The chunks fill an empty partition in scan order. A chunk may
  /// be empty, and other writes come between them. Returns true if the storage stages the copy apart from its other
  /// data. The caller then syncs only the whole copy, so `apply` must not complete much faster than the disk writes.
  ///
  /// From a result of true until a later `sync` or `drop` has completed, `statistics` are approximate. A crash or a
  /// close in that time may keep any part of the later changes, with the earlier state. The caller then drops the
  /// partition. So no staged change may become durable before the calls that preceded the hint.
  virtual bool expect_chunk() noexcept { return false; }

  /// Like `get`, for a read at a backup copy. Returns nullopt, and starts no call, if the answer would have to wait.
  /// The read then goes to the primary, so the storage may load the entry in the background. No `apply` is in flight.
  /// After the default's error, the node asks no more for this partition.
  virtual std::optional<StorageReadResult> get_from_memory(std::string_view /*key*/) {
    return StorageReadResult{std::make_error_code(std::errc::operation_not_supported)};
  }

  /// Like `scan`, for a listing. It may leave out the entries and the values that `filter` does not ask for, so the
  /// result may be empty although more entries follow. It should do about as much work as a `scan` of `max_bytes`.
  virtual std::optional<StorageScanResult> scan_filtered(ScanCursor from, std::size_t max_bytes,
                                                         const ScanFilter& /*filter*/, StorageScanHandler later) {
    return scan(from, max_bytes, std::move(later));
  }
};

struct StoredPartitionId {
  ClusterId cluster{};
  PartitionId partition = 0;

  auto operator<=>(const StoredPartitionId&) const = default;
};

/// A partition without entries. Its state is the node's own record: the node's id, newest cluster map and votes.
inline constexpr StoredPartitionId kNodeRecord{};
/// A partition without entries. Its state counts each node's votes and lease requests
/// (libdht/src/membership/store/rollback_detector.h).
inline constexpr StoredPartitionId kClaimsRecord{.partition = 1};
/// A partition without entries. Its state is the progress of the node's scrub. All further partitions without a
/// cluster are reserved for such records.
inline constexpr StoredPartitionId kScrubRecord{.partition = 2};

struct PartitionOptions {
  /// Decides the order of scans (`scan_position`). Always the same for one partition, because entries may be stored in
  /// this order. It is a secret of the cluster: whoever knows it can choose keys that share a position.
  /// A caller that only drops the partition, or reads its state and figures, may pass another seed.
  std::uint64_t scan_seed = 0;
  /// True in clusters that evict: the storage notes which entries are used, for `PartitionStorage::scan_unread`. A
  /// storage may ignore this.
  bool notes_reads = false;
};

inline constexpr std::uint32_t kMostWritePressure = 1000;

/// How full a durable storage is. Files that exist only during a compaction should change none of the figures.
struct DiskUsage {
  std::uint64_t used_bytes = 0;        ///< what the storage takes, with all applied changes and without its reserve
  std::uint64_t put_level_bytes = 0;   ///< the storage `is_full` above these `used_bytes`
  std::uint64_t most_bytes = 0;        ///< the most `used_bytes` with which it still works without its reserve
  std::uint64_t total_bytes = 0;       ///< the size of the disk
  std::uint64_t unreserved_bytes = 0;  ///< what the reserve lacks although the disk has room

  bool operator==(const DiskUsage&) const = default;
};

/// The progress of `Storage::scrub_files`.
struct FileScrub {
  bool is_running = false;
  std::uint64_t cursor = 0;  ///< a scrub from here reads what this one has not read yet, also in a later process
  std::uint64_t done_bytes = 0;
  std::uint64_t total_bytes = 0;
};

/// Tells which data a directory holds, even if its files cannot be opened. All fields are zero if that is not known.
struct DataOrigin {
  ClusterId table{};         ///< see `ClusterMap::table`
  std::uint64_t floors = 0;  ///< the sum of the partitions' floors, which changes whenever the cluster accepts a loss

  bool operator==(const DataOrigin&) const = default;
};

/// For a storage that can set its damaged files aside, so that its node joins again as a new member.
struct ReplacementStatus {
  bool is_allowed = false;
  /// The files cannot be opened, and `Storage::damage` says why. The storage is an empty placeholder in memory, and its
  /// node only asks the leader whether the files may be set aside.
  bool is_unreadable = false;
  bool has_old_files = false;       ///< they were set aside, and are not removed yet; the node bootstraps no cluster
  std::uint64_t last_wall_ms = 0;   ///< when files were last set aside, in milliseconds since 1970; zero if never
  std::uint64_t missing_bytes = 0;  ///< the room that new copies would lack beside the damaged files
  /// True if the storage implements `Storage::note_origin`, and sets the following fields. Its `request_set_aside` must
  /// also keep the old files of an earlier replacement, which `remove_old_files` then leaves alone.
  bool keeps_origin = false;
  DataOrigin origin{};          ///< of the present files
  DataOrigin old_origin{};      ///< of the files that were last set aside
  std::uint64_t old_bytes = 0;  ///< the size of all files that were set aside
  /// The absolute path of the files, valid as long as the storage. With it a member file tells a directory that has
  /// lost its contents from another one. Any durable storage may set it.
  std::string_view directory{};
};

namespace detail {
struct BuiltInStorage;
}  // namespace detail

class Storage {
 public:
  virtual ~Storage() = default;
  /// Opens a partition, with the entries that are stored for it. Before the same partition is opened again, the result
  /// must be destroyed. The Storage must outlive the result. A durable partition that is opened again in the same
  /// process has all completed changes, even those without a sync. The result is never null: to report an error, throw
  /// a std::exception. The constructor of Node passes the exception on. Later it is a failure of the whole storage.
  virtual std::unique_ptr<PartitionStorage> open(const StoredPartitionId& partition,
                                                 const PartitionOptions& options) = 0;
  /// Opens a partition for a caller that stores and reads no entries, or that needs no secret order.
  std::unique_ptr<PartitionStorage> open(ClusterId cluster, PartitionId partition) {
    return open({cluster, partition}, {});
  }
  /// Returns the bytes of memory that the entries of all open partitions and their index take. The call must be cheap:
  /// with a limit (`NodeOptions::max_memory_bytes`) every put makes this call. Zero means "not known": then there is no
  /// limit.
  virtual std::uint64_t memory_bytes() const noexcept { return 0; }
  /// Returns the bytes of memory in caches and write buffers. The figure is only for display: no limit uses it. Each
  /// heartbeat makes this call, so it must not wait for a disk.
  virtual std::uint64_t cache_bytes() const noexcept { return 0; }

  // The following methods are for durable storages. Other storages keep the defaults.

  /// How near the storage is to a stop of all writes, from 0 to kMostWritePressure. Above 0 all members slow down
  /// their copies, and a dht::Server its heavy writers. Each heartbeat makes this call, so it must not wait for a disk.
  virtual std::uint32_t write_pressure() const noexcept { return 0; }
  virtual bool is_durable() const noexcept { return false; }
  /// Returns the partitions that had entries or a state when the storage was opened, in any order. This includes
  /// records such as kNodeRecord. Later changes do not change the result.
  virtual std::vector<StoredPartitionId> stored() const { return {}; }
  /// True if the disk has too little space for clients' puts. The storage must still take every change, such as erases,
  /// states and new copies. The call must be cheap: every put makes this call.
  virtual bool is_full() const noexcept { return false; }
  /// Sets the handler for a failure of the whole storage. The storage calls the handler once, from any thread, with a
  /// sentence that says what is wrong. If the storage has failed already, it calls the handler immediately. When
  /// `on_failure` returns, the former handler is not running and is never called again. `handler` may be empty.
  virtual void on_failure(Function<void(std::string)> /*handler*/) {}
  /// The default of `raise_format_for`, for a storage that needs no version.
  virtual std::error_code raise_format() { return {}; }
  /// Called before the node stores a map whose `least_protocol` is above kBaseProtocol. If that version shuts an older
  /// release out, a storage with a format number raises it, so that this release refuses the data. After an error the
  /// node calls it again for the next map; with an injected membership the node does not serve until a call succeeds.
  virtual std::error_code raise_format_for(std::uint16_t /*protocol*/) { return raise_format(); }
  /// False if a sync for SyncPurpose::answer does nothing. A cluster with a minimum of copies refuses such a node.
  virtual bool syncs_answers() const noexcept { return true; }
  /// About how many more bytes of entries fit on the disk; zero if that is not known, so at least 1 on a full disk.
  /// Each chunk of a copy may make this call, so it must be cheap.
  virtual std::uint64_t free_disk_bytes() const noexcept { return 0; }
  /// How many bytes the storage can still write while it `is_full`. Renewals of locks may take a quarter of them.
  virtual std::uint64_t reserve_bytes() const noexcept { return std::uint64_t{4} << 20U; }
  /// Decides which copies this node takes. Without a result `free_disk_bytes` decides, and without that the node has
  /// room until it `is_full`. Each chunk of a copy makes this call, so it must be cheap.
  virtual std::optional<DiskUsage> disk_usage() const noexcept { return std::nullopt; }
  /// Begins to read the storage's files in the background, past all caches, to find damage. Replaces a running scrub.
  /// A storage that reports `damage` must also do this, or its copies count as verified without a read.
  /// `cursor` is zero for all files. `file_scrub().is_running` is true from this call until the scrub has ended.
  virtual void scrub_files(std::uint64_t /*cursor*/, std::uint64_t /*bytes_per_s*/) {}
  /// Like the following methods, this must not wait for a disk.
  virtual FileScrub file_scrub() const { return {}; }
  /// Names the first damage that the storage has found and survived, also in an earlier process. Otherwise empty.
  virtual std::string damage() const { return {}; }
  /// True if an earlier process skipped syncs, and may have ended before its writes were durable. The node then
  /// compares its copies with those of other members before it serves them.
  virtual bool may_have_lost_writes() const noexcept { return !syncs_answers(); }
  /// True if an earlier process did not close the storage. If the disk has lost synced writes, the storage may be
  /// unable to tell. So with a minimum of two copies or more, the node compares each copy with a second one.
  virtual bool stopped_uncleanly() const noexcept { return false; }
  /// Called when the comparisons are done. Until then the two results above must stay true, also after a clean restart.
  virtual void note_copies_compared() {}

  virtual ReplacementStatus replacement() const noexcept { return {}; }
  /// Begins to store `origin` where damage to the other files cannot hide it. A crash may keep an earlier one. Without
  /// this method the node removes the old files when all copies are back, even if that is in another cluster.
  virtual void note_origin(const DataOrigin& /*origin*/) noexcept {}
  /// Called when the cluster no longer needs the files that were set aside. Begins to delete them.
  virtual void remove_old_files() noexcept {}
  /// Asks the next opening to set the files aside, and to begin empty. A power cut may lose the request.
  virtual std::error_code request_set_aside() noexcept {
    return std::make_error_code(std::errc::operation_not_supported);
  }

 private:
  friend struct detail::BuiltInStorage;
  bool is_built_in_ = false;
};

/// Makes a storage that keeps everything in memory. Every call completes inline. If memory runs out, a call changes
/// nothing and returns std::errc::not_enough_memory.
std::unique_ptr<Storage> make_memory_storage();

}  // namespace dht
