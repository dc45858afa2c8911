// plan_layout: plans which nodes hold each partition, as primary and as backups. The result does not depend on the
// order of nodes in the lists.
//
// There are three kinds of nodes:
// - *Members* share the partitions.
// - *Silent* nodes do not answer. A partition whose primary is silent keeps its nodes. The rules below ignore such a
//   partition.
// - All other nodes give their copies away.
//
// The rules, the most important first:
// 1. A partition has the wanted number of copies, or a copy on each member if there are fewer members.
// 2. The copies of a partition are spread over the zones as evenly as possible.
// 3. The members' numbers of copies are as even as possible. Inside a zone they differ by one at most. The same holds
//    across zones if no zone has more than 1/`copies` of the members.
// 4. As few new copies as possible are made. Among such choices, the new copies are placed so that each member shares
//    its partitions with many others.
//
// Then one holder of each partition is chosen as its primary:
// 5. The members' numbers of primaries are as even as possible. They differ by one at most if the numbers of copies
//    differ by one at most. Among such choices, the numbers of backups are as even as possible.
// 6. As few primaries as possible change, for the chosen holders. Another choice of holders might need fewer changes.
//
// With different weights, "even" in the rules 3 and 5 means in proportion to the weights.
//
// After all moves of a plan, a new plan changes nothing.
//
// Thread rule: a pure function.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include <dht/plan.h>

namespace dht::cluster {

/// Takes the present holders of each partition, and returns the planned ones. `copies` includes the primary's copy,
/// and is at least 1. No node may be in `members` twice, or in both lists. The backups of planned partitions are in
/// ascending order of id. Without members nothing changes.
std::vector<PartitionHolders> plan_layout(std::vector<PartitionHolders> layout, std::vector<ZonedMember> members,
                                          std::span<const NodeId> silent, std::size_t copies);

}  // namespace dht::cluster
