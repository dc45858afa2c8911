// Step aside: how a member stops and returns with its copies. Before it stops, the member makes two calls to the
// leader:
//
//   step_aside   The member hands over each partition that a backup can take, and becomes a backup of it. If a
//                partition would be short without a further copy, the member waits as long as copies advance.
//   goodbye      The member no longer holds a lease. So the leader marks it as down immediately, not after a lease.
//
// The leader answers each call when the cluster map shows the result.
//
// Thread rule: pure functions, called by the leader.
#pragma once

#include <cstdint>

#include "leader/leader_context.h"

namespace dht::cluster {

/// Notes that the member asks to step aside. The member repeats this call until it gets an answer. `boot` identifies
/// the member's process.
void ask_to_step_aside(TrackedMember& member, std::uint64_t boot, Instant now);
/// Call this for each heartbeat. If the member's process `boot` is a new one, ends the member's request and returns
/// true.
bool end_step_aside(TrackedMember& member, std::uint64_t boot);
/// True if the member's present process has asked to step aside within the last 30 s.
bool is_stepping_aside(const TrackedMember& member, Instant now);
/// Answers each `step_aside` and `goodbye` call whose result the map shows.
void answer_step_asides(const LeaderContext& context);

}  // namespace dht::cluster
