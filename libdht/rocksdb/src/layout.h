// The layout on disk: which keys and values RocksDB holds. Numbers are big-endian, so that RocksDB sorts keys by these
// numbers.
//
//   'e' cluster(8) partition(4) position(8) key  an entry: form(1) version(8) [copy_of(8)] [expires_at_ms(8)]
//                                               [patches(1)] value; or a merge operand, see `patch_operand`
//   'e' cluster(8) partition(4)                 a boundary key, which no read meets (see partition_compaction.h)
//   'x' cluster(8) partition(4) expires_at_ms(8) position(8) key   for each entry that expires: nothing
//   'p' cluster(8) partition(4)                 a partition: form(1) entries(8) bytes(8) state
//   's'                                         the number of the last sync (see sync_number_file.h)
//
// All keys are in one column family. So there is one log, and writes are flushed in their order. After a crash the
// database therefore has the first N writes, and none is missing among them.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <dht/storage.h>

namespace dht::rocks {

/// Formats 4 to 8 have one layout, to which 7 adds patches. Every later release must open each of them, unchanged or by
/// a tested migration.
inline constexpr std::uint32_t kOldestFormat = 4;
/// The newest format that release 0.8.0 opens. A storage writes at least this one.
inline constexpr std::uint32_t kFormat = 7;
/// For a cluster with kAutomaticMinimumProtocol. Release 0.8.0 would drop a field of its map, and store the rest.
inline constexpr std::uint32_t kNewestFormat = 8;

inline constexpr char kEntryKeys = 'e';
inline constexpr char kExpiryKeys = 'x';
inline constexpr char kPartitionKeys = 'p';
inline constexpr std::string_view kSyncKey = "s";

/// The length of the kind, the cluster and the partition, with which a key on disk begins.
inline constexpr std::size_t kPartitionPrefixBytes = 1 + 8 + 4;
/// How many bytes precede the entry's own key in its key on disk.
inline constexpr std::size_t kEntryPrefixBytes = kPartitionPrefixBytes + 8;

/// `position` is the place of `key` in the scan order.
std::string entry_key(StoredPartitionId partition, ScanCursor position, std::string_view key);
/// Returns the lowest key on disk that an entry with the position `from` or a later one can have.
std::string entries_from(StoredPartitionId partition, ScanCursor from);
/// Returns a key that sorts after all entries of the partition.
std::string entries_end(StoredPartitionId partition);
/// Returns a key that sorts before all entries of the partition.
std::string boundary_key(StoredPartitionId partition);
/// Returns the position in an entry's key on disk, which must be at least `kEntryPrefixBytes` long.
ScanCursor position_in(std::string_view entry_key) noexcept;

std::string expiry_key(StoredPartitionId partition, std::uint64_t expires_at_ms, ScanCursor position,
                       std::string_view key);
/// Returns the lowest key on disk for an entry that ends at `from_ms` or later.
std::string expiries_from(StoredPartitionId partition, std::uint64_t from_ms);
/// The parts of such a key. `key` points into the parsed bytes.
struct ExpiryKeyView {
  std::uint64_t expires_at_ms = 0;
  ScanCursor position = 0;
  std::string_view key{};
};
std::optional<ExpiryKeyView> parse_expiry_key(std::string_view bytes) noexcept;

std::string partition_key(StoredPartitionId partition);
std::optional<StoredPartitionId> parse_partition_key(std::string_view bytes);

/// The parts of an entry's value on disk. `value` points into the parsed bytes.
struct EntryValueView {
  std::string_view value{};
  Version version = 0;
  ClusterId copy_of{};
  std::uint64_t expires_at_ms = 0;
  std::uint8_t patches = 0;  ///< how many have been logged since the last whole value
};
/// Returns the value on disk of the entry that `put`, a put, stores.
std::string entry_value(const StorageChange& put, std::uint8_t patches = 0);
std::optional<EntryValueView> parse_entry_value(std::string_view bytes) noexcept;

/// Returns the merge operand that turns `base` into the entry of `put`: the version of the base (8), and that entry
/// with `patch` in place of its value.
std::string patch_operand(const EntryValueView& base, StorageChange put, std::string_view patch);
struct PatchOperandView {
  Version base_version = 0;
  std::string_view header{};  ///< the bytes of the new entry before its value
  EntryValueView entry{};     ///< its value is the patch
};
std::optional<PatchOperandView> parse_patch_operand(std::string_view bytes) noexcept;
/// The value on disk of an entry whose patches do not fit its base. It counts as damage, and a put replaces it.
inline constexpr std::string_view kBrokenEntry = "\x80";

/// The record of a partition. It is written with every change of the partition's entries.
struct StoredPartitionState {
  StorageStatistics statistics{};
  std::string state{};

  bool empty() const noexcept { return statistics.entries == 0 && state.empty(); }
};
using PartitionRecords = std::map<StoredPartitionId, StoredPartitionState>;
std::string partition_value(const StorageStatistics& statistics, std::string_view state);
std::optional<StoredPartitionState> parse_partition_value(std::string_view bytes);

std::string number_value(std::uint64_t number);
std::optional<std::uint64_t> parse_number_value(std::string_view bytes) noexcept;

}  // namespace dht::rocks
