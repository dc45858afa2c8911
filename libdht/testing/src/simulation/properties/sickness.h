// Sickness: what a frozen fault has damaged, and what a cluster owes its users in spite of it. A member is *healthy* if
// it is neither a suspect nor dead.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>

#include <dht/cluster_map.h>
#include <dht/symptom.h>

namespace dht::testing::simulation {

struct Sickness {
  /// The members of which the cluster may give up one: the sick member, or both ends of the sick link.
  std::set<NodeId> suspects{};
  std::set<NodeId> dead{};        ///< crashed or paused
  std::set<NodeId> slow_disks{};  ///< also disks that are not slow enough to make their member a suspect
  /// The damaged links join `hub` with each of the `peers`.
  NodeId hub{};
  std::set<NodeId> peers{};
  bool passes_small_frames = false;
  /// The symptom that the cluster must report. Empty if the fault may look like a crash, or is harmless.
  std::optional<Symptom::Kind> diagnosis{};

  bool is_healthy(NodeId node) const { return !suspects.contains(node) && !dead.contains(node); }
  bool has_damaged_link(NodeId a, NodeId b) const {
    return (a == hub && peers.contains(b)) || (b == hub && peers.contains(a));
  }
};

/// The copies of a partition that remain usable, whichever suspect the cluster gives up. A member that is down has
/// none.
std::size_t usable_copies(const ClusterMap& map, const PartitionRecord& record, const Sickness& sickness);

/// Names a partition that has fewer usable copies than the remaining members could hold. A cluster that keeps only one
/// copy has none to restore.
std::optional<std::string> missing_copy(const ClusterMap& map, const Sickness& sickness);

/// True if every partition keeps a usable copy, and the voters a healthy majority, after `victim` has crashed, too.
bool survives_crash(const ClusterMap& map, Sickness sickness, NodeId victim);

/// True if links are damaged, and none of their ends is a primary. Then only pub/sub uses these links.
bool has_only_idle_links(const ClusterMap& map, const Sickness& sickness);

/// False if the symptom blames a member, link or disk that has no such fault.
bool is_true(const Symptom& symptom, const Sickness& sickness);

/// Names a member that `map` marks down, or a partition that has fewer copies than in `before`.
std::optional<std::string> demotion(const ClusterMap& before, const ClusterMap& map);

}  // namespace dht::testing::simulation
