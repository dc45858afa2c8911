// Leader: chooses the voters.
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "leader/leader.h"
#include "leader/moves/absence.h"
#include "leader/moves/disks_first.h"
#include "map/node_roles.h"
#include "map/voters.h"

namespace dht::cluster {

/// True if the voter may keep its vote although it is down or leaving. Only a leave or a forget reduces the voters
/// below three, because a sole voter is a single point of failure.
bool Leader::keeps_vote(const NodeRecord& node, const ClusterMap& next) const {
  const bool has_vote = map_->is_voter(node.id);
  if (!has_vote) return false;
  if (node.state == NodeState::leaving) return holds_any_partition(next, node.id);
  return !forgets_.concerns(node.id) && !joins_.starting_over(*map_).contains(node.id);
}

/// Begins a change of voters, or completes the change that the chosen map has begun.
void Leader::change_voters(const LeaderContext& at, MapChange& change) const {
  if (!map_->next_voters.empty()) return change.finish_voter_change();
  const std::set<NodeId> unfit = ineligible(at.now);
  const std::set<NodeId> replaced = replaced_nodes(change.map());
  std::vector<NodeId> candidates;
  std::vector<NodeId> reserves;  // voters that keep their votes only if too few others can vote
  for (const NodeRecord& node : map_->nodes) {
    const NodeRecord* next = change.map().find(node.id);
    const bool stays = next != nullptr && next->state == NodeState::active && node.state == NodeState::active;
    const bool is_fit = stays && at.is_alive(node.id) && !unfit.contains(node.id);
    // A new voter must have proved that it hears this leader, because a majority may need its vote.
    const bool is_sure = map_->is_voter(node.id) || grants_.has_proved_itself(node.id);
    const bool is_kept = next != nullptr && keeps_vote(*next, change.map());
    // A durable voter may return with all its promises, so it is replaced only after a while.
    const bool is_gone = !at.is_alive(node.id) && (!node.is_durable || replaced.contains(node.id) ||
                                                   is_overdue(node.id, *map_, members_, at.now, return_patience_));
    if (is_kept && node.id != self_ && (is_gone || next->state == NodeState::leaving)) {
      reserves.push_back(node.id);
    } else if (node.id == self_ || is_kept || (is_fit && is_sure)) {
      candidates.push_back(node.id);
    }
  }
  // Replace voters that stay down, because with their votes missing the loss of a zone could stop the cluster. But do
  // not reduce the cluster to one voter: see `keeps_vote`.
  std::stable_partition(reserves.begin(), reserves.end(), [&](NodeId node) { return at.is_alive(node); });
  for (const NodeId node : reserves) {
    if (candidates.size() < kFewestSafeVoters) candidates.push_back(node);
  }
  std::vector<NodeId> wanted = plan_voters(*map_, prefer_durable_voters(*map_, std::move(candidates)));
  // `wanted` may include voters that are down. The new voters can decide only if a majority of them is alive.
  const auto living =
      std::count_if(wanted.begin(), wanted.end(), [&](NodeId node) { return node == self_ || at.is_alive(node); });
  const bool can_decide = 2 * static_cast<std::size_t>(living) > wanted.size();
  if (can_decide && !same_voters(wanted, map_->voters)) change.begin_voter_change(std::move(wanted));
}

}  // namespace dht::cluster
