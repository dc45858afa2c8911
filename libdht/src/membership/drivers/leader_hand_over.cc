// The part of LeaderDriver that hands the leadership over to another member.
#include <algorithm>
#include <memory>
#include <utility>

#include <dht/error.h>

#include "map/map_change.h"
#include "map/node_roles.h"
#include "membership/drivers/leader_driver.h"

namespace dht::cluster {
namespace {

constexpr Duration kHandOverRetry = std::chrono::milliseconds(50);
/// Leaving members ask a new leader at once, however long the lease is.
constexpr Duration kLongestWaitForLeaves = std::chrono::seconds(1);

std::vector<NodeId> members_besides(const ClusterMap& map, NodeId self) {
  std::vector<NodeId> nodes;
  for (const NodeRecord& node : map.nodes) {
    if (node.id != self && is_member(&node)) nodes.push_back(node.id);
  }
  return nodes;
}

}  // namespace

void LeaderDriver::hand_over_if_excluded() {
  if (!holds_lease() || !leader_->is_unfit(member_.scheduler().now()) || std::exchange(is_handing_over_, true)) return;
  hand_over([this](const Status& status) {
    is_handing_over_ = false;
    if (!status)
      member_.log(LogLevel::warning, "this node has handed the leadership over, because it is excluded or damaged");
  });
}

void LeaderDriver::hand_over(StatusHandler done) {
  // If this node does not lead, there is nothing to hand over.
  if (!leader_ || leader_->map()->leader != member_.id()) return done({});
  const Instant now = member_.scheduler().now();
  // Lead for a moment first, to learn which other members are leaving. Otherwise each leaving leader
  // would hand the leadership to another leaving member.
  const bool can_wait = !leader_->is_excluded();
  leader_->expect_departure();
  if (can_wait && now - leads_since_ < std::min(member_.lease(), kLongestWaitForLeaves)) {
    return member_.later(kHandOverRetry, [this, done = std::move(done)]() mutable { hand_over(std::move(done)); });
  }
  if (can_wait && leader_->has_leaves(now) && leader_->successors(now).empty()) {
    return keep_leading({Errc::conflict, "other members are leaving and go first"}, std::move(done));
  }
  leader_->resign();
  if (now - member_.leader_heard(leader_->map()->cluster) > member_.options().step_timeout) {
    return keep_leading({Errc::not_applied, "the leader does not reach a majority of the voters; nothing was changed"},
                        std::move(done));
  }
  // First complete a change of voters that is under way: the next leader must still be a voter after that change.
  if (leader_->is_proposing() || !leader_->map()->next_voters.empty()) {
    return member_.later(kHandOverRetry, [this, done = std::move(done)]() mutable { hand_over(std::move(done)); });
  }
  const std::vector<NodeId> successors = leader_->successors(now);
  if (successors.empty()) {
    return keep_leading({Errc::conflict, "no other member can take the leadership over; nothing was changed"},
                        std::move(done));
  }
  MapChange change(*leader_->map());
  change.set_leader(successors.front());
  propose_successor(std::make_shared<const ClusterMap>(std::move(change).finish()), std::move(done));
}

void LeaderDriver::keep_leading(Status reason, StatusHandler done) {
  LeaderActions effects;
  leader_->resume(member_.scheduler().now(), effects);
  carry_out(std::move(effects));
  done(std::move(reason));
}

void LeaderDriver::propose_successor(ClusterMapPtr map, StatusHandler done) {
  voter_.maps().compare_and_set(
      map->revision - 1, map,
      [this, map, done = std::move(done)](std::error_code error, const ClusterMapPtr& newest) mutable {
        if (error == Errc::stopped) return done({error, "the node is being stopped"});
        if (error) return hand_over_again(newest, std::move(done));
        member_.adopt(map);
        push(map, members_besides(*map, member_.id()));
        done({});
      });
}

/// Reads the newest map, then tries again if this node still leads. Despite the error the change may have been made.
void LeaderDriver::hand_over_again(const ClusterMapPtr& newest, StatusHandler done) {
  if (newest) member_.adopt(newest);
  voter_.maps().read([this, done = std::move(done)](std::error_code error, const ClusterMapPtr& read) mutable {
    if (error == Errc::stopped) return done({error, "the node is being stopped"});
    if (read) member_.adopt(read);
    member_.later(member_.jittered(kHandOverRetry),
                  [this, done = std::move(done)]() mutable { hand_over(std::move(done)); });
  });
}

}  // namespace dht::cluster
