// Failover: if the primary of a partition is down, the backup with the newest changes becomes the primary.
//
// When a backup gets a map in which its primary is down, the backup seals itself: it takes no more changes from that
// primary, and reports its position. The leader waits for the reports of all living backups. Every backup has all
// acknowledged changes, so each of them could take over. The leader chooses the backup with the greatest position,
// because it can send the other backups the changes that they lack. No backup can undo a change that it has. Learners
// cannot take over. If no backup is alive, the partition is unserved until a node with a copy returns or an operator
// accepts the loss.
//
// An outlier (`MemberTracker::outliers`) takes over only if no other backup can, and only after the patience with a
// durable primary. The others would return as old copies, and their catch-up could overwrite their right entries.
//
// Thread rule: pure functions.
#pragma once

#include "leader/health/exclusions.h"
#include "leader/leader_context.h"
#include "map/map_change.h"

namespace dht::cluster {

/// Removes backups that report that they have no copy, if the primary is down. A living primary asks for this itself.
/// Such backups can exist after a forced recovery of the cluster from an old map.
void remove_backups_without_copy(const LeaderContext& context, MapChange& change);

/// Chooses a new primary for each partition whose primary is down and whose living backups have all reported.
void fail_over(const LeaderContext& context, const Exclusions& exclusions, Duration patience, MapChange& change);

/// Gives each partition whose primary has lost changes in a restart to the living backup that has them. Such a primary
/// has not opened in its term and never will, so it need not be stopped. All holders stay.
void hand_over_to_backups_ahead(const LeaderContext& context, MapChange& change);

/// Call this when the node `primary` was down and is active again. Begins a new primary term in each of its partitions
/// that has backups, because these backups take no more changes in the old term.
void reopen_partitions_of(NodeId primary, MapChange& change);

}  // namespace dht::cluster
