// Decides what a member makes of a node of another cluster at its seed addresses. cluster_watch.h has the reasons.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>

#include "membership/bootstrap/found_peers.h"
#include "membership/context/former_members.h"

namespace dht::cluster {

/// What the judging member knows about itself.
struct OwnCluster {
  NodeId self{};
  ClusterMapPtr map{};
  TableUse use = TableUse::unknown;
  bool has_left = false;
  /// With `has_left`: it has left in order to join another cluster, or a user has started it again with its seeds.
  bool may_return = false;
  std::uint64_t seeds_digest = 0;
  bool has_refusing_member = false;  ///< another member of this cluster refuses clients for the sake of a cluster
  ClusterId tolerated{};             ///< see StoredMembership
};

enum class ClusterVerdict {
  ignore,
  split_brain,    ///< the peer serves another cluster of the same origin
  join,           ///< this node joins the peer's cluster
  stop,           ///< this node refuses clients, and an operator must choose one of the two clusters
  report,         ///< an operator must choose one of the two clusters
  report_leaver,  ///< the peer has left a cluster, and serves an old copy
  ask_others,     ///< like `report`, but the answer of another node of that cluster may allow a join
};

/// `peer` must have a map. It counts as refusing if any member of its cluster is.
ClusterVerdict judge_cluster(const OwnCluster& own, const FoundPeer& peer, const FormerMembers& former);

/// After a forced recovery, the list names the lost members. A join to one of them would bring deleted entries back.
inline bool is_recovered(const ClusterMap& own, NodeId self) { return !own.former.empty() && own.is_durable(self); }

}  // namespace dht::cluster
