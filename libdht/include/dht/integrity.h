// CopyFault: copies that cannot be trusted. ScrubStatus: the progress of the scrub, which looks for them.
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

/// Identifies a request for a scrub of all members; see `Node::verify`. A later request is greater. Zero means none.
using ScrubRequest = std::uint64_t;

/// In one *pass* a member reads its files, and then compares the copies of the partitions of which it is the primary.
struct ScrubStatus {
  ScrubRequest requested = 0;  ///< the request that the member asks all members to serve
  ScrubRequest completed = 0;  ///< the member has finished a pass that began after this request
  bool is_running = false;
  std::uint64_t done_bytes = 0;           ///< of the running pass
  std::uint64_t total_bytes = 0;          ///< of the running pass; an estimate
  std::uint32_t compared_partitions = 0;  ///< in the last pass that this process has finished
  std::uint64_t age_ms = 0;       ///< since the end of the last pass, or else since a durable member's first start
  std::uint64_t interval_ms = 0;  ///< zero if the member begins no pass by itself

  bool operator==(const ScrubStatus&) const = default;
};

struct CopyFault {
  enum class Kind : std::uint8_t {
    damaged,    ///< a file of `node` is damaged; see `stage`
    different,  ///< `node` and `peer` have different entries in `count` partitions, although no file is damaged
    suspect,    ///< `count` partitions are not served: `node` may have lost its last writes, and waits for `peer`
  };
  /// What a damaged member waits for.
  enum class Stage : std::uint8_t {
    unmanaged,     ///< no leader knows of the damage
    draining,      ///< `count` partitions still need the member
    verifying,     ///< the other copies of `count` partitions are not verified yet, among them those of `peer`
    needs_member,  ///< too few other members can take the copies
    needs_voters,  ///< the cluster needs the member's vote
    last_copy,     ///< `count` partitions have no whole copy on a running member
    replaceable,   ///< the member's data directory may be replaced
  };
  static constexpr std::size_t kMostPartitions = 32;

  Kind kind = Kind::damaged;
  Stage stage = Stage::unmanaged;
  NodeId node{};
  NodeId peer{};
  std::uint32_t count = 0;
  std::vector<PartitionId> partitions{};  ///< the first kMostPartitions of `count`
  std::string cause{};                    ///< see `Storage::damage`
  /// For `different`: `node` or `peer`, if a third copy equals the copy of the other one.
  NodeId outlier{};
  /// For `damaged`: set if the member replaces its directory by itself. A text says what keeps the member from that.
  std::optional<std::string> replacement_obstacle{};

  void add_partition(PartitionId partition) {
    if (count++ < kMostPartitions) partitions.push_back(partition);
  }

  bool operator==(const CopyFault&) const = default;
};

/// The name of the enumerator, such as "damaged".
std::string_view to_string(CopyFault::Kind kind) noexcept;
std::string_view to_string(CopyFault::Stage stage) noexcept;

/// Whole sentences for people, which say what is wrong and what to do. `map` provides the members' names.
std::string describe(const CopyFault& fault, const ClusterMap& map);

}  // namespace dht
