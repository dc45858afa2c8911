// Makes a third of the nodes use the election rule of release 0.3.0: as leaders they allow no early election, and as
// voters they do not hear that one is allowed.
//
// Thread rule: that of the timeline.
#pragma once

#include <memory>

#include <dht/testing/cluster.h>

namespace dht::testing::simulation {

/// Under an old leader, watches also poll as in release 0.3.0, and old followers get no deltas of the feeds.
///
/// Wraps the process's transport. The result must outlive the node.
std::shared_ptr<void> use_old_election_rule(const NewProcess& process);

}  // namespace dht::testing::simulation
