// Reads the symptoms and warnings in a node's status, so that all answers of the server name the same cause.
//
// Thread rule: may be called from any thread.
#pragma once

#include <string>

#include <dht/node.h>
#include <dht/space.h>
#include <dht/symptom.h>

#include "admin/cluster_admin.h"

namespace dhtd {

/// Returns the symptom of this kind that `member` has; null if there is none.
const dht::Symptom* find_symptom(const dht::NodeStatus& status, dht::Symptom::Kind kind, dht::NodeId member);

/// Returns the symptom that says why the leader excludes `member`; null if the member is not excluded.
inline const dht::Symptom* find_exclusion(const dht::NodeStatus& status, dht::NodeId member) {
  return find_symptom(status, dht::Symptom::Kind::excluded, member);
}

/// Like `dht::describe`, with the names from the status.
std::string symptom_message(const dht::NodeStatus& status, const dht::Symptom& symptom);

/// Returns the first warning of this kind; null if there is none.
const dht::Warning* find_warning(const dht::NodeStatus& status, dht::Warning::Kind kind);
/// The message of the member's warning `forked_member`, or empty. It replaces any advice to start or forget the member.
std::string why_forked(const dht::NodeStatus& status, dht::NodeId member);
/// True for a member that runs, although it may be marked down because it cannot open its directory.
bool awaits_replacement(const dht::NodeStatus& status, dht::NodeId member);
/// True for a member that is excluded, forked or awaits a new directory. Nobody should start or remove such a member.
bool is_known_to_run(const dht::NodeStatus& status, dht::NodeId member);

/// Returns the cause and the cure if partitions lack a copy for which no member has room. Otherwise empty.
std::string why_copies_wait(const dht::NodeStatus& status);

/// Returns sentences that say why this node is not ready: an outage, its exclusion, or a symptom that involves it.
/// Empty if the node is ready, or knows no such cause.
std::string refusal_cause(const dht::NodeStatus& status);
/// The same from a recent status. Cheap enough for each refused request.
std::string refusal_cause(const ClusterAdmin& admin);

/// True if this member has no lease, no leader answers it, and `refusal_cause` knows no other reason for that.
bool lacks_majority(const dht::NodeStatus& status);
std::string describe_lost_majority(const dht::ClusterMap& map);

}  // namespace dhtd
