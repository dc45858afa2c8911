// The bytes that a watcher gets: its token and its cursor (libdht/doc/internals/watches.md).
//
// Thread rule: plain values and pure functions. Views in decoded messages borrow the bytes that were decoded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <dht/changes.h>
#include <dht/error.h>
#include <dht/storage.h>

namespace dht::wire {

/// Only these bits of a lineage count.
inline constexpr std::uint64_t kLineageMask = (std::uint64_t{1} << 48) - 1;

/// Where a watch stands. Partitions are counted from the first one that the prefix can be in.
struct WatchCursor {
  /// The sum of the ids of the prefix's feeds. It changes if any partition has stopped recording for a while.
  std::uint64_t lineage = 0;
  ChangeStamp low_water{};  ///< all changes of the listed partitions up to this stamp are delivered

  PartitionId listed = 0;  ///< so many partitions are listed
  ScanCursor list_position = 0;
  ChangeStamp list_after{};

  // The next fields are valid only with the PrefixBuffer of this id.
  std::uint64_t reader = 0;
  std::uint64_t next_item = 0;
  PartitionId followed = 0;  ///< the changes of so many partitions come from the reader; at most `listed`
  ChangeStamp catch_up_after{};
  std::uint64_t synced_at_item = 0;

  bool is_synced = false;
  bool has_heads = false;  ///< its feeds are not those of values (model/feed_name.h)

  bool operator==(const WatchCursor&) const = default;
};
std::string encode(const WatchCursor& cursor);
/// Has `lineage`, `low_water` and `has_heads` of the cursor, in 39 characters that need no quoting in a URL or a shell.
std::string token_of(const WatchCursor& cursor, std::string_view prefix);

/// The `listed` of a cursor that comes from a token.
inline constexpr PartitionId kAllListed = UINT32_MAX;
/// No prefix has this lineage, because it is outside of the mask.
inline constexpr std::uint64_t kAnyLineage = UINT64_MAX;
/// The first cursor of a watch that lists no entries. The watch has each change that is committed after its `synced`.
inline constexpr WatchCursor kCursorWithoutListing{.lineage = kAnyLineage};
/// Sets `cursor` to that of the query or of its token, or to nullopt if the query has neither. Fails with
/// Errc::invalid_argument, also if the prefix is too long.
Status read_position(const ChangeQuery& query, std::optional<WatchCursor>& cursor);

}  // namespace dht::wire
