#include "membership/bootstrap/cluster_verdict.h"

#include <cstddef>

#include "map/node_roles.h"
#include "membership/join/peer_search.h"

namespace dht::cluster {
namespace {

bool may_join_unasked(const FoundPeer& peer, const OwnCluster& own) {
  // Nobody follows a node that has left, so the sizes do not count.
  if (own.has_left) return own.may_return;
  return own.use == TableUse::unused && (peer.use == TableUse::used || is_preferred(*peer.map, *own.map));
}

/// A refusal lasts, so it needs a cluster that is surely in use: an unused one joins this one instead.
bool must_stop_for(const FoundPeer& peer, const OwnCluster& own) {
  if (own.has_left || own.use == TableUse::unused || peer.use != TableUse::used) return false;
  if (own.tolerated == peer.map->table()) return false;
  if (own.has_refusing_member) return true;  // the sizes may have changed since
  const std::size_t running = count_members(*own.map);
  const std::size_t running_there = count_members(*peer.map);
  if (peer.seeds_digest != own.seeds_digest) return is_alone(*own.map, own.self) && running_there > 1;
  return running != running_there ? running < running_there : peer.map->cluster < own.map->cluster;
}

}  // namespace

ClusterVerdict judge_cluster(const OwnCluster& own, const FoundPeer& peer, const FormerMembers& former) {
  if (peer.map->cluster == own.map->cluster) return ClusterVerdict::ignore;
  if (peer.map->table() == own.map->table())
    return peer.holds_lease ? ClusterVerdict::split_brain : ClusterVerdict::ignore;
  if (peer.is_refusing) return ClusterVerdict::report;
  if (!peer.holds_lease) return ClusterVerdict::ignore;
  const bool is_former = former.contains(peer.node);
  const bool is_lone = is_alone(*peer.map, peer.node);
  const bool has_left = peer.has_left || (is_former && is_lone);
  if (!is_recovered(*own.map, own.self) && !has_left && !is_former) {
    if (may_join_unasked(peer, own)) return ClusterVerdict::join;
    if (must_stop_for(peer, own)) return ClusterVerdict::stop;
  }
  // A node that has left is a second cluster only if it serves entries. Directories of 0.5.0 record no leave.
  const bool may_have_left = is_lone && peer.use == TableUse::unknown && own.use == TableUse::used;
  if ((has_left || may_have_left) && !peer.has_entries) return ClusterVerdict::ignore;
  if (has_left) return own.has_left ? ClusterVerdict::report : ClusterVerdict::report_leaver;
  return is_former && own.use == TableUse::unused ? ClusterVerdict::ask_others : ClusterVerdict::report;
}

}  // namespace dht::cluster
