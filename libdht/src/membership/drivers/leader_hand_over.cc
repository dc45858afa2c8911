// The part of LeaderDriver that hands the leadership over to another member.
#include <algorithm>
#include <memory>
#include <string>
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
  member_.tasks().start(hand_over(), [this](const Status& status) {
    is_handing_over_ = false;
    if (!status)
      member_.log(LogLevel::warning, "this node has handed the leadership over, because it is excluded or damaged");
  });
}

Task<Status> LeaderDriver::hand_over() {
  while (leader_ && leader_->map()->leader == member_.id()) {
    const Instant now = member_.scheduler().now();
    // Lead for a moment first, to learn which other members are leaving. Otherwise each leaving leader
    // would hand the leadership to another leaving member.
    const bool can_wait = !leader_->is_excluded();
    leader_->expect_departure(now);
    if (can_wait && now - leads_since_ < std::min(member_.lease(), kLongestWaitForLeaves)) {
      co_await member_.sleep(kHandOverRetry);
      continue;
    }
    if (can_wait && leader_->has_leaves(now) && leader_->successors(now).empty())
      co_return keep_leading(Errc::conflict, "other members are leaving and go first");
    leader_->resign();
    if (now - member_.leader_heard(leader_->map()->cluster) > member_.options().step_timeout)
      co_return keep_leading(Errc::not_applied,
                             "the leader does not reach a majority of the voters; nothing was changed");
    // First complete a change of voters that is under way: the next leader must still be a voter after that change.
    if (leader_->is_proposing() || !leader_->map()->next_voters.empty()) {
      co_await member_.sleep(kHandOverRetry);
      continue;
    }
    const std::vector<NodeId> successors = leader_->successors(now);
    if (successors.empty())
      co_return keep_leading(Errc::conflict, "no other member can take the leadership over; nothing was changed");

    const std::error_code error = co_await propose_successor(successors.front());
    if (error == Errc::stopped) co_return Status{error, "the node is being stopped"};
    if (!error) break;
    co_await member_.sleep_about(kHandOverRetry);
  }
  co_return Status{};
}

Status LeaderDriver::keep_leading(Errc code, std::string reason) {
  LeaderActions effects;
  leader_->resume(member_.scheduler().now(), effects);
  carry_out(std::move(effects));
  return {code, std::move(reason)};
}

Task<std::error_code> LeaderDriver::propose_successor(NodeId successor) {
  MapChange change(*leader_->map());
  change.set_leader(successor);
  const auto map = std::make_shared<const ClusterMap>(std::move(change).finish());
  Task<base::Reply<ClusterMapPtr>> writing;
  voter_.maps().compare_and_set(map->revision - 1, map, writing.handler());
  const base::Reply<ClusterMapPtr> written = co_await writing;
  if (written.error == Errc::stopped) co_return written.error;
  if (!written.error) {
    member_.adopt(map);
    push(map, members_besides(*map, member_.id()));
    co_return std::error_code();
  }

  // Despite the error the change may have been made, so read the newest map.
  if (written.value) member_.adopt(written.value);
  Task<base::Reply<ClusterMapPtr>> reading;
  voter_.maps().read(reading.handler());
  const base::Reply<ClusterMapPtr> newest = co_await reading;
  if (newest.error == Errc::stopped) co_return newest.error;
  if (newest.value) member_.adopt(newest.value);
  co_return written.error;
}

}  // namespace dht::cluster
