// Admission: checks whether a new node (the newcomer) may join. Each check returns a refusal, or nullopt if it passes.
//
// Thread rule: plain functions.
#pragma once

#include <cstdint>
#include <optional>

#include "leader/leader_context.h"
#include "map/map_change.h"

namespace dht::cluster {

/// Refuses a join that can never succeed: the node's record is invalid, the node requests a setting that differs from
/// the cluster's, or the node's clock is too far ahead of `wall_ms`.
std::optional<wire::Answer> judge_call(const wire::Call& join, std::uint64_t wall_ms, const ClusterMap& map,
                                       std::uint64_t max_clock_skew_ms);

/// Refuses a newcomer that the other nodes cannot reach at the address that it advertises. `found` is the node that
/// answers at this address, or zero. If no node answers, the join may succeed later, because the name of a new host may
/// not resolve yet. But the refusal is final if the address is a loopback address.
std::optional<wire::Answer> judge_address(const NodeRecord& newcomer, NodeId found);

/// Refuses the join if a living member has the newcomer's name. Also refuses it if the newcomer is still a member that
/// leads, is leaving, or is the primary of a partition.
std::optional<wire::Answer> judge_record(const NodeRecord& newcomer, const LeaderContext& context);

/// Frees the newcomer's name in `change`. Refuses the join if a living member has this name. A silent member with this
/// name is the newcomer's predecessor. It is removed, or marked as down if it has a role or a vote.
std::optional<wire::Answer> make_room(const NodeRecord& newcomer, const LeaderContext& context, MapChange& change);

/// The refusal of a newcomer that has the same name as `holder`.
wire::Answer name_taken(const NodeRecord& holder, const NodeRecord& newcomer);
wire::Answer member_already(const NodeRecord& node);
wire::Answer closed_for_now();

/// Refuses a node whose entries cannot fit, before they fill the cluster.
std::optional<wire::Answer> judge_entries(const wire::Call& join, const LeaderContext& context);

}  // namespace dht::cluster
