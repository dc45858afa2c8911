#include "membership/join/leave_procedure.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/error.h>

#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

constexpr Duration kLookAgain = std::chrono::milliseconds(50);
constexpr Duration kLongestTakeover = std::chrono::seconds(5);

/// Empty if each partition of `self` has its minimum of copies on other members.
std::string describe_shortage(const ClusterMap& map, NodeId self) {
  const auto stays = [&](NodeId node) { return node != self && !is_down(map, node); };
  const auto count = std::ranges::count_if(map.partitions, [&](const PartitionRecord& record) {
    return record.is_held_by(self) && count_holders(record, stays) < map.copies.minimum;
  });
  if (count == 0) return {};
  if (map.copies.minimum == 1) {
    return fmt::format("handed over all but {} partitions, of which no other running member has a copy. {}", count,
                       map.is_durable(self) ? "They are served when this node runs again"
                                            : "They are lost, because this node has no data directory");
  }
  return fmt::format(
      "gave up waiting for other copies: without this node {} partitions have fewer copies than the minimum of {}, "
      "and are not served. Start this node again soon",
      count, map.copies.minimum);
}

}  // namespace

LeaveProcedure::LeaveProcedure(MembershipParts parts) : parts_(parts), member_(parts.member), leader_(parts.leader) {}

void LeaveProcedure::start(StatusHandler done) {
  comes_back_ = false;
  member_.expect_removal(true);
  begin(std::move(done));
}

void LeaveProcedure::start_stepping_aside(StatusHandler done) {
  comes_back_ = true;
  const ClusterMapPtr map = member_.map();
  for (PartitionId p = 0; p < map->partitions.size(); ++p) {
    if (map->partitions[p].primary == member_.id()) led_.insert(p);
  }
  begin(std::move(done));
}

void LeaveProcedure::begin(StatusHandler done) {
  done_ = std::move(done);
  last_progress_ = member_.scheduler().now();
  last_revision_ = member_.map()->revision;
  step();
}

void LeaveProcedure::step() {
  // If this node leads and is changing the map, wait for the result: the change may add a member.
  if (leader_.is_proposing() && leader_.holds_lease())
    return member_.later(member_.jittered(kLookAgain), [this] { step(); });
  if (is_alone(*member_.map(), member_.id())) return end({});
  if (member_.map()->find(member_.id()) == nullptr) return on_removed();
  if (!leader_.is_leading()) return ask_to_go();
  leader_.hand_over([this](Status status) {
    if (status.code == Errc::conflict) return wait_for_successor(std::move(status));
    if (status) return end(std::move(status));
    ask_to_go();
  });
}

void LeaveProcedure::wait_for_successor(Status status) {
  // If all other members are leaving, too, they leave before this node, because this node still leads.
  const Instant now = member_.scheduler().now();
  const Revision revision = member_.map()->revision;
  if (revision != last_revision_) {
    last_revision_ = revision;
    last_progress_ = now;
  }
  if (now - last_progress_ > member_.options().step_timeout) {
    status.code = Errc::not_applied;
    return end(std::move(status));
  }
  member_.later(member_.jittered(kLookAgain), [this] { step(); });
}

void LeaveProcedure::ask_to_go() {
  const auto kind = comes_back_ ? wire::CallKind::step_aside : wire::CallKind::leave;
  wire::Call call = member_.make_call(kind);
  call.boot = member_.boot();
  call.checks_room = checks_room_ && !comes_back_;
  parts_.leader_calls.ask(member_.map(), std::move(call), member_.options().step_timeout,
                          [this](const wire::Answer& answer) { on_answer(answer); });
}

void LeaveProcedure::on_answer(const wire::Answer& answer) {
  if (answer.map) member_.adopt(answer.map);
  if (comes_back_ && !answer.error) return await_takeovers();
  // Even after an error the node may have left, if only the answer was lost. Then the map lacks this node.
  const bool is_out = member_.map()->find(member_.id()) == nullptr;
  if (answer.error && !is_out) {
    if (answer.error == Errc::out_of_memory && !checks_room_) return step();
    if (leader_.is_leading()) return step();  // another node has made this node the leader
    return end({*answer.error, fmt::format("this node is still a member, and nothing is lost: {}", answer.message)});
  }
  on_removed();
}

void LeaveProcedure::on_removed() {
  // A data directory must not keep the copies of a cluster that the node has left.
  if (founds_cluster_ || member_.is_durable())
    return stand_alone(parts_, [this](Status status) { end(std::move(status)); });
  parts_.heartbeats.give_lease_back();
  std::exchange(done_, nullptr)({});
}

/// A new primary must learn that this node has every change. Otherwise it drops this backup at the goodbye.
void LeaveProcedure::await_takeovers() {
  // First, so that this node is not elected meanwhile. After a lease it is marked down anyway.
  parts_.heartbeats.give_lease_back();
  const Duration patience = std::min(member_.lease(), kLongestTakeover);
  const ClusterMapPtr map = member_.map();
  shortage_ = describe_shortage(*map, member_.id());
  std::vector<PartitionId> handed_over;
  for (PartitionId p = 0; p < map->partitions.size(); ++p) {
    const PartitionRecord& record = map->partitions[p];
    const bool can_serve = !is_down(*map, record.primary) && !map->is_short(record);
    if (led_.contains(p) && record.has_backup(member_.id()) && can_serve) handed_over.push_back(p);
  }
  if (handed_over.empty()) return say_goodbye();
  auto done = member_.data().on_control([this] { say_goodbye(); });
  member_.data().notify(
      [handed_over = std::move(handed_over), patience, done = std::move(done)](MembershipCallbacks& node) mutable {
        node.await_takeovers(std::move(handed_over), patience, std::move(done));
      });
}

/// Lets the others go on before this node's lease has ended. If the call fails, they wait that long.
void LeaveProcedure::say_goodbye() {
  wire::Call call = member_.make_call(wire::CallKind::goodbye);
  call.boot = member_.boot();
  parts_.leader_calls.ask(member_.map(), std::move(call), member_.lease(), [this](const wire::Answer& answer) {
    if (answer.map) member_.adopt(answer.map);
    // A partition returns to this node if its new primary has failed meanwhile.
    end({{}, shortage_.empty() ? describe_shortage(*member_.map(), member_.id()) : shortage_});
  });
}

void LeaveProcedure::end(Status status) {
  member_.expect_removal(false);
  std::exchange(done_, nullptr)(std::move(status));
}

}  // namespace dht::cluster
