// Readiness: why this node cannot serve, why it should not be stopped, and why a request was not carried out.
//
// Thread rule: may be called from any thread. Each result describes only the moment of the call.
#pragma once

#include <optional>
#include <string>

#include "admin/cluster_admin.h"
#include "admin/key_locator.h"
#include "admin/service_state.h"

namespace dhtd {

/// Returns the node's status. `ready` is false while the process stops.
dht::NodeStatus current_status(const ClusterAdmin& admin, const SharedServiceState& state);

/// Returns a sentence that says why this node does not serve now. Empty if the node serves: it is an active member,
/// holds its lease and is not stopping.
std::string why_not_ready(const ClusterAdmin& admin, const SharedServiceState& state);

/// Returns a line with the number of partitions of which only this node has the current copy; empty if there are none.
std::string describe_risk(const ClusterAdmin& admin);

/// Returns a sentence that says why this node should not be stopped now, and what to wait for. Empty if no member and
/// no copy is missing, the other members can serve all partitions, and there is no symptom. Also empty if all symptoms
/// involve this node, and the other members need neither its copies nor its vote.
/// A damaged node may stop exactly if its directory may be replaced, and until then no other node may.
std::string why_not_safe_to_stop(const dht::NodeStatus& status);

/// Returns what this node waits for while it has no cluster; empty if it has a cluster.
std::string why_no_cluster(const ClusterAdmin& admin);

/// Returns the message for a request that this node has refused for a known cause; empty if there is no such cause.
std::string why_refused(const ClusterAdmin& admin);

/// Returns the message for a request that may have met a damaged last copy or a suspect one; empty if there is none.
/// `partition` is that of the request's key, if it has one.
std::string why_copy_fails(const ClusterAdmin& admin, std::optional<dht::PartitionId> partition = {});

/// Returns the message for a request that no primary took in time: the reason, and what to do. `group` is that of
/// the request's key.
std::string why_not_applied(const ClusterAdmin& admin, KeyGroup group);

}  // namespace dhtd
