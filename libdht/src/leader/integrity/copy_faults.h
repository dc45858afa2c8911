// What the leader tells all members about damaged files, differing copies and requested scrubs.
//
// A damaged member keeps its lease and its vote. It gets no copies, hands its partitions over, and stays their backup
// until other members have replaced its copies and verified their own (move_driver.cc).
//
// Thread rule: plain functions.
#pragma once

#include <vector>

#include <dht/integrity.h>

#include "leader/leader_context.h"

namespace dht::cluster {

/// The list is short, so that heartbeats do not grow with the cluster.
/// `are_copies_moving` says that moves are planned or running.
std::vector<CopyFault> list_copy_faults(const LeaderContext& context, bool are_copies_moving);
ScrubRequest newest_scrub_request(const LeaderContext& context);

}  // namespace dht::cluster
