// Space: how full a member is, and how far copies may fill it. Warning: a risk that an operator should know of.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/types.h>

namespace dht {

/// The memory or disk of one member. Each level is a value of `used_bytes`, and zero if there is no known limit.
struct Space {
  bool is_on_disk = false;
  std::uint64_t used_bytes = 0;
  std::uint64_t total_bytes = 0;      ///< the memory limit, or the size of the disk; zero if there is none or not known
  std::uint64_t put_level_bytes = 0;  ///< clients' puts are refused above this
  /// For copies that even out shares, or replace those of a member that leaves. It is below `put_level_bytes`.
  std::uint64_t rebalance_level_bytes = 0;
  std::uint64_t repair_level_bytes = 0;  ///< for copies that a failure has cost
  /// For last copies, the minimum of copies, old copies that fill a gap, and the entries of a node that joins.
  std::uint64_t rescue_level_bytes = 0;

  /// How much more the member can store before it refuses puts. Zero also if there is no known limit.
  std::uint64_t free_bytes() const noexcept { return put_level_bytes > used_bytes ? put_level_bytes - used_bytes : 0; }

  bool operator==(const Space&) const = default;
};

struct PartitionSize {
  PartitionId partition = 0;
  std::uint64_t bytes = 0;  ///< of one copy; see `footprint_bytes`

  bool operator==(const PartitionSize&) const = default;
};

/// Unlike a Symptom, a warning excludes no member, and does not make the cluster unhealthy.
struct Warning {
  enum class Kind : std::uint8_t {
    puts_refused,  ///< `node` is full, so puts to its partitions are refused; see `largest` and `outlook`
    /// `count` partitions wait for a copy, because the members lack `missing_bytes` of room.
    no_room_for_copies,
    /// The others lack `missing_bytes` of room for the copies of `node`. It is the worst of `count` such members.
    no_room_for_member_loss,
    no_room_for_zone_loss,  ///< the same for the zone of `node`, and `count` zones with several members
    no_room_for_share,      ///< `node` lacks `missing_bytes` of room for `count` copies of its share
    wrong_clock,            ///< the wall clock of `node` is `clock_ahead_ms` ahead of most members' clocks
    slow_disk,              ///< `node` waits `duration_ms` for a sync, and the other members `others_ms`; see `relief`
    copies_differ,  ///< there are `count` CopyFaults of the kind `different`; `node` is an outlier, if one is known
    /// `node` has replaced its damaged data directory `duration_ms` ago. Its old files still take `missing_bytes`.
    directory_replaced,
    no_disk_reserve,  ///< the disk reserve of `node` lacks `missing_bytes`, although the disk has room
    /// `node` is down with the only current copy of `count` short partitions. `peer`, if set, has the newest old copy.
    last_copy_down,
    /// `node` has followed another chain of maps, so its data directory may have writes that the cluster has lost.
    forked_member,
    /// An intent has locked `count` keys of `partition`, whose primary is `node`, for `duration_ms`. It waits for the
    /// decision of the partition `home`. Only the oldest intent of a member is named, after two leases.
    blocking_intent,
  };
  static constexpr Kind kLastKind = Kind::blocking_intent;
  /// What the leader moves away from a member with a slow disk.
  enum class Relief : std::uint8_t { none, primaries, copies };
  /// What would make room on a full member.
  enum class Outlook : std::uint8_t {
    new_member,
    exchanging,  ///< the leader tries to give its large copies to emptier members
    too_large,   ///< most of its bytes are in one partition
    turned_off,  ///< it has large copies, but the leader exchanges none; see `NodeOptions::balance_bytes`
  };
  static constexpr std::size_t kMostLargest = 3;

  Kind kind = Kind::puts_refused;
  NodeId node{};
  std::uint32_t count = 0;
  std::uint64_t missing_bytes = 0;  ///< of entries without compression; see `footprint_bytes`
  std::int64_t clock_ahead_ms = 0;  ///< negative if the clock is behind
  NodeId peer{};                    ///< for a lack of room: a member that keeps the old files of a replaced directory
  std::uint64_t duration_ms = 0;
  std::uint64_t others_ms = 0;
  Relief relief = Relief::none;
  std::vector<PartitionSize> largest{};  ///< the copies of `node` that are clearly larger than its others
  Outlook outlook = Outlook::new_member;
  PartitionId partition = 0;
  PartitionId home = 0;

  bool operator==(const Warning&) const = default;
};

/// The name of the enumerator, such as "puts_refused".
std::string_view to_string(Warning::Kind kind) noexcept;

/// Whole sentences for people, which say what is wrong and what to do. `map` provides the members' names.
std::string describe(const Warning& warning, const ClusterMap& map);

}  // namespace dht
