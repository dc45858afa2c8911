// ClusterMap: who is a member, who leads, and which nodes hold which partition. All nodes of a cluster agree on one
// map.
//
// Each change is a pure function that makes a new map out of an old one (libdht/src/map/map_change.h). It asserts the
// invariants that `violation()` checks.
//
// Thread rule: a plain value. The threads of a node share one immutable map (`ClusterMapPtr`).
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/partitioner.h>
#include <dht/shared_list.h>
#include <dht/types.h>

namespace dht {

/// What members do when their memory is full: refuse clients' puts, or erase entries that nobody has read lately.
enum class WhenFull : std::uint8_t { refuse, evict };
std::string_view to_string(WhenFull when_full) noexcept;

/// The settings that are fixed when a cluster is founded.
struct ClusterSettings {
  std::uint32_t partitions = kDefaultPartitions;  ///< a power of two, 1..16384
  std::uint32_t replicas = 1;                     ///< the first value of `ClusterMap::replicas()`; 1..kMostReplicas
  /// How long a node may serve or lead without contact to a majority of the voters; 10..60000.
  std::uint32_t lease_ms = 1000;
  std::string partitioner{kHashSlotPartitionerName};  ///< `Partitioner::name()`
  /// Decides the order in which all copies of a partition list their entries (`PartitionOptions::scan_seed`). Random,
  /// and never shown to clients: whoever knows it can choose keys that collide.
  std::uint64_t scan_seed = 0;
  WhenFull when_full = WhenFull::refuse;

  bool operator==(const ClusterSettings&) const = default;
};
/// The default of `NodeOptions::replicas`. With three copies, a disk may be lost while another member restarts.
inline constexpr std::uint32_t kDefaultReplicas = 3;
/// The default for a cluster that evicts. A cache may lose entries anyway, and a third copy would cost it room.
inline constexpr std::uint32_t kDefaultCacheReplicas = 2;
inline constexpr std::uint32_t kMostReplicas = 7;
inline constexpr std::uint32_t kShortestLeaseMs = 10;
inline constexpr std::uint32_t kLongestLeaseMs = 60'000;

enum class NodeState : std::uint8_t {
  joining,  ///< not a full member yet: serves its own table, and holds no partition of this cluster
  active,   ///< a full member
  leaving,  ///< hands its partitions over to other members, and serves each partition until then
  down,     ///< has no lease and does not answer; partitions that only this node has are unserved until it returns
};
std::string_view to_string(NodeState state) noexcept;

inline constexpr std::size_t kMaxMetadataBytes = 256;

/// One node in the cluster map.
struct NodeRecord {
  NodeId id{};
  std::string name{};
  Address address{};
  NodeState state = NodeState::joining;
  bool is_durable = false;  ///< true if the node has durable storage: after a restart it has the same id and data
  std::string metadata{};   ///< see `NodeOptions::metadata`
  std::string zone{};       ///< see `NodeOptions::zone`; empty for the default

  bool operator==(const NodeRecord&) const = default;

  std::string_view zone_name() const noexcept { return zone.empty() ? address.host : zone; }
};

struct LearnerRecord {
  NodeId node{};
  /// The revision of the map that added the learner. Reports about the learner repeat this number, so the leader
  /// recognizes an outdated report and does not promote the learner because of it.
  Revision since = 0;
  /// True if the learner has an older copy of the partition. It may then need only the later changes.
  bool has_old_copy = false;

  bool operator==(const LearnerRecord&) const = default;
};

struct PartitionRecord {
  Epoch epoch = 0;  ///< grows whenever the primary or the backups change
  /// The epoch in which the present primary took over. If a primary was down or stopped and then serves again, a new
  /// term begins. Later epochs of the same term change only the backups.
  Epoch primary_term = 1;
  /// The epoch in which the partition last began without entries: when the cluster was founded, or when an operator
  /// accepted the loss of the entries.
  Epoch empty_from = 1;
  /// Every new version in this partition is greater than `floor`. If entries may have been lost, `floor` is raised, so
  /// that no new entry gets the version of a lost entry.
  Version floor = 0;
  NodeId primary{};
  std::vector<NodeId> backups{};
  std::vector<LearnerRecord> learners{};

  bool operator==(const PartitionRecord&) const = default;

  bool has_backup(NodeId node) const noexcept {
    return std::find(backups.begin(), backups.end(), node) != backups.end();
  }
  bool has_learner(NodeId node) const noexcept {
    return std::any_of(learners.begin(), learners.end(), [node](const LearnerRecord& one) { return one.node == node; });
  }
  /// True if the node is the primary or a backup.
  bool is_held_by(NodeId node) const noexcept { return primary == node || has_backup(node); }
  /// Counts the primary and the backups.
  std::size_t holders() const noexcept { return backups.size() + 1; }
};

/// The `least_protocol` of a map that states none.
inline constexpr std::uint16_t kBaseProtocol = 2;
/// A `least_protocol` that stored maps may have. No feature depends on it.
inline constexpr std::uint16_t kWatchProtocol = 3;
/// A `least_protocol` that stored maps and static lists may have. No feature depends on it.
inline constexpr std::uint16_t kCopiesProtocol = 4;
/// The `least_protocol` after `Node::raise_protocol`, and of a new cluster unless a founder prevents that.
inline constexpr std::uint16_t kNewestProtocol = 7;
/// The `least_protocol` of a cluster that can still go back to release 0.8.0. A leader sets a lower one to this.
inline constexpr std::uint16_t kTransactionsProtocol = 6;
/// The `least_protocol` that an automatic minimum of copies needs. A leader of release 0.8.0 would never lower it.
inline constexpr std::uint16_t kAutomaticMinimumProtocol = 7;
/// The `least_protocol` for kMaxPartitionSteps. A home of release 0.8.0 would refuse so many steps.
inline constexpr std::uint16_t kLargeTransactionsProtocol = 7;
/// The `least_protocol` for the events of each caller with their names, and for the claims and records of scripts.
inline constexpr std::uint16_t kSharedKeysProtocol = 7;

/// The settings that `Node::set_copies` changes.
struct CopySettings {
  std::uint32_t replicas = 0;  ///< zero until the first change; see `ClusterMap::replicas()`
  std::uint32_t minimum = 1;   ///< a partition with fewer holders is not served
  /// 1, or less than the number of copies. The leader raises `minimum` to it when every partition has as many holders.
  std::uint32_t wanted_minimum = 1;
  /// While the copies for a higher number are being made: the number before. Otherwise zero.
  std::uint32_t raised_from = 0;
  // Bit n is set if n is an earlier value. A node accepts these in its options, so that it starts with an old
  // configuration.
  std::uint32_t former_replicas = 0;
  std::uint32_t former_minimums = 0;
  /// True if nobody has chosen a minimum. The leader then sets both minimums to 1 or 2, depending on the members.
  bool is_automatic = false;

  bool operator==(const CopySettings&) const = default;
};

struct ClusterMap {
  ClusterId cluster{};
  /// The earlier ids of the cluster, the oldest first. Each forced recovery gives the cluster a new id.
  std::vector<ClusterId> former{};
  Revision revision = 0;
  ClusterSettings settings{};
  NodeId leader{};
  std::uint64_t leader_term = 0;  ///< grows whenever a node becomes the leader, even if it led before
  std::vector<NodeId> voters{};   ///< the nodes that decide on the next map by majority
  /// The new voters while the list of voters is being changed; otherwise empty. During the change a map is chosen only
  /// when a majority of `voters` and a majority of `next_voters` have accepted it.
  std::vector<NodeId> next_voters{};
  SharedList<NodeRecord> nodes{};  ///< in ascending order of their ids
  SharedList<PartitionRecord> partitions{};
  /// The oldest protocol version that a member may speak. It only grows: see `Node::raise_protocol`.
  std::uint16_t least_protocol = kBaseProtocol;
  CopySettings copies{};

  bool operator==(const ClusterMap&) const = default;

  /// The number of copies that each entry should have, including the primary's.
  std::uint32_t replicas() const noexcept { return copies.replicas != 0 ? copies.replicas : settings.replicas; }
  /// True if the partition is not served, because it has fewer holders than the minimum.
  bool is_short(const PartitionRecord& record) const noexcept { return record.holders() < copies.minimum; }
  const NodeRecord* find(NodeId id) const noexcept;
  /// Returns the node's index in `nodes`. If the map lacks the node, returns the index at which it would be inserted.
  std::size_t index_of(NodeId id) const noexcept;
  /// Returns the node with this name, or null. If a node that is down has the same name as its successor, returns the
  /// successor.
  const NodeRecord* find_name(std::string_view name) const noexcept;
  /// True if the node is in `voters` or `next_voters`.
  bool is_voter(NodeId id) const noexcept;
  /// True if the node is in the map and has durable storage.
  bool is_durable(NodeId id) const noexcept;
  /// If false, a member of release 0.8.0 refuses such transactions with Errc::different_slots. Other members take them.
  bool has_cross_partition_transactions() const noexcept { return least_protocol >= kTransactionsProtocol; }
  /// Returns the cluster's first id. Nodes store entries under this id, because a forced recovery does not change it.
  ClusterId table() const noexcept { return former.empty() ? cluster : former.front(); }
  /// True if `id` is the cluster's present id or an earlier one.
  bool is_or_was(ClusterId id) const noexcept {
    return cluster == id || std::find(former.begin(), former.end(), id) != former.end();
  }
};

using ClusterMapPtr = std::shared_ptr<const ClusterMap>;

/// Returns the first invariant that the map breaks, as a sentence, or nullopt if the map is sound. The invariants:
/// - The settings are valid. Revision and cluster id are not zero. Former ids are neither zero nor the present id.
/// - Nodes are in ascending order of their ids. Each node is listed once and has a valid name (`is_valid_name`).
///   Its zone is empty or a valid name, too.
/// - The leader is a voter. All present and next voters are in the map and not joining.
/// - There is one record for each partition, with 0 < `empty_from` <= `primary_term` <= `epoch`.
/// - The primary, the backups and the learners of a partition are different nodes. All are in the map and not joining.
/// - No learner's `since` is greater than the map's revision.
///
/// `checked_map` is null, or a map that has passed this check. It does not change the result. It saves work, because
/// records that are the same in both maps need not be checked again.
std::optional<std::string> violation(const ClusterMap& map, const ClusterMap* checked_map = nullptr);

/// True if both maps are of the same cluster, and `map` is the later one. False if the settings or the `former` ids
/// differ, because these never change under one cluster id.
bool is_newer(const ClusterMap& map, const ClusterMap& than) noexcept;

/// Makes the map of a new cluster of one node, at revision 1 and epoch 1. The node is active, leads, is the only voter,
/// and is primary of all partitions.
ClusterMap found_cluster(ClusterId cluster, const ClusterSettings& settings, NodeId founder, std::string name,
                         Address address, bool is_durable = false);

/// Returns several lines of text, for logs and failing tests.
std::string to_string(const ClusterMap& map);

/// Returns the map as tagged fields; see libdht/doc/internals/wire_format.md.
std::string encode(const ClusterMap& map);
/// Returns nullopt if the bytes are malformed or the map breaks an invariant (see `violation`).
std::optional<ClusterMap> decode_cluster_map(std::string_view bytes);

}  // namespace dht
