#include "leader/member_addresses.h"

#include <string>

#include <dht/types.h>

namespace dht::cluster {
namespace {

bool may_have_name(const ClusterMap& map, NodeId node, const std::string& name) {
  const NodeRecord* holder = map.find_name(name);
  return holder == nullptr || holder->id == node || holder->state == NodeState::down;
}

}  // namespace

bool has_same_address(const NodeRecord& a, const NodeRecord& b) {
  return a.name == b.name && a.address == b.address && a.metadata == b.metadata && a.zone == b.zone;
}

bool note_address(const NodeRecord& reported, const NodeRecord& listed, TrackedMember& member) {
  if (has_same_address(reported, listed)) return false;
  if (!is_valid_name(reported.name) || reported.address.host.empty() || reported.address.port == 0) return false;
  if (member.moved_to && has_same_address(*member.moved_to, reported)) return false;
  member.moved_to = reported;
  return true;
}

void change_addresses(const MemberTracker& members, const Exclusions& exclusions, MapChange& change) {
  for (const auto& [id, member] : members.all()) {
    const NodeRecord* node = member.moved_to ? change.map().find(id) : nullptr;
    if (node == nullptr) continue;
    // An excluded member returns only when the others reach it, so they need its address while it is down.
    if (node->state == NodeState::down && (!exclusions.contains(id) || !may_have_name(change.map(), id, node->name)))
      continue;
    const NodeRecord& reported = *member.moved_to;
    const std::string name = may_have_name(change.map(), id, reported.name) ? reported.name : node->name;
    if (name != node->name || reported.address != node->address || reported.metadata != node->metadata) {
      change.rename(id, name, reported.address, reported.metadata);
    }
    if (reported.zone != change.map().find(id)->zone) change.set_zone(id, reported.zone);
  }
}

}  // namespace dht::cluster
