#include "leader/member_addresses.h"

#include <string>

#include <dht/types.h>

namespace dht::cluster {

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
    // An exclusion for a broken link would never end if the others kept probing the old address.
    if (node == nullptr || (node->state == NodeState::down && !exclusions.contains(id))) continue;
    const NodeRecord& reported = *member.moved_to;
    const NodeRecord* holder = change.map().find_name(reported.name);
    const bool is_free = holder == nullptr || holder->id == id || holder->state == NodeState::down;
    const std::string name = is_free ? reported.name : node->name;
    if (name != node->name || reported.address != node->address || reported.metadata != node->metadata) {
      change.rename(id, name, reported.address, reported.metadata);
    }
    if (reported.zone != change.map().find(id)->zone) change.set_zone(id, reported.zone);
  }
}

}  // namespace dht::cluster
