#include "membership/bootstrap/cluster_verdict.h"

#include <algorithm>

#include "map/node_roles.h"
#include "membership/join/peer_search.h"

namespace dht::cluster {
namespace {

/// The `join` list tells to which cluster a restarted node belongs. So if the node is alone, it joins that cluster even
/// if both have entries.
bool is_restarted_alone(const OwnCluster& own) {
  const ClusterMapPtr& stored = own.restarted_with;
  return stored && (stored->cluster != own.map->cluster || is_alone(*stored, own.self)) && is_alone(*own.map, own.self);
}

bool yields_to(const FoundPeer& peer, const OwnCluster& own) {
  // Nobody follows a node that has left, so such a node must finish its move, whatever the sizes are.
  if (own.has_left) return own.is_moving;
  return own.use == TableUse::unused && (peer.use == TableUse::used || is_preferred(*peer.map, *own.map));
}

/// An unused cluster does not count as the older one, because it joins the other.
bool is_younger(const OwnCluster& own, const FoundPeer& peer) {
  if (peer.has_left) return false;
  if (own.older_table == peer.map->table()) return true;
  const bool are_comparable = own.origin.is_exact && own.origin.is_from_seeds && peer.origin.is_from_seeds;
  return are_comparable && peer.use != TableUse::unused && peer.origin.founded_by < own.origin.founded_by;
}

/// With a minimum of copies, the last members could not leave.
bool can_dissolve(const ClusterMap& map) {
  return map.copies.wanted_minimum == 1 && std::ranges::none_of(map.nodes, &NodeRecord::is_durable);
}

}  // namespace

ClusterVerdict judge_cluster(const OwnCluster& own, const FoundPeer& peer, const FormerMembers& former) {
  if (!peer.holds_lease || peer.map->cluster == own.map->cluster) return ClusterVerdict::ignore;
  if (peer.map->table() == own.map->table()) return ClusterVerdict::split_brain;
  const bool is_former = former.contains(peer.node);
  const bool may_follow = !is_recovered(*own.map, own.self) && !is_former && !peer.has_left;
  if (may_follow && yields_to(peer, own)) return ClusterVerdict::join;
  if (may_follow && is_restarted_alone(own)) return ClusterVerdict::yield;
  if (!is_recovered(*own.map, own.self) && is_younger(own, peer))
    return can_dissolve(*own.map) ? ClusterVerdict::yield : ClusterVerdict::stop;
  // A node that has left is a second cluster only if it serves entries. Directories of 0.5.0 record no leave.
  const bool is_lone = is_alone(*peer.map, peer.node);
  const bool has_left = peer.has_left || (is_former && is_lone);
  const bool may_have_left = is_lone && peer.use == TableUse::unknown && own.use == TableUse::used;
  if ((has_left || may_have_left) && !peer.has_entries) return ClusterVerdict::ignore;
  if (has_left) return own.has_left ? ClusterVerdict::report : ClusterVerdict::report_leaver;
  return is_former && own.use == TableUse::unused ? ClusterVerdict::ask_others : ClusterVerdict::report;
}

}  // namespace dht::cluster
