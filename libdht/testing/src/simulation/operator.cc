#include "operator.h"

#include <algorithm>

#include <fmt/format.h>

#include "agreement/quorum.h"
#include "map/copy_rules.h"

namespace dht::testing::simulation {
namespace {

// These times are in leases.
constexpr int kPatienceWithLost = 3;  ///< by then a process that was just started has found the others
constexpr int kPatience = 10;         ///< by then the living members have elected a leader
/// Replaces `kPatience` if a majority runs: its members may have moved, and must find each other first.
constexpr int kPatienceWithMajority = 25;

}  // namespace

std::vector<NodeRecord> Operator::down() {
  std::vector<NodeRecord> nodes;
  if (const ClusterMapPtr map = recorder_.world().newest_map()) nodes.assign(map->nodes.begin(), map->nodes.end());
  std::erase_if(nodes,
                [this](const NodeRecord& node) { return node.state != NodeState::down || asked_.contains(node.id); });
  return nodes;
}

bool Operator::give_up_any() {
  std::vector<NodeRecord> nodes = down();
  if (nodes.empty()) return false;
  if (!dice_.percent(30)) nodes = {dice_.pick(nodes)};
  return give_up(nodes);
}

void Operator::give_up_dead() {
  World& world = recorder_.world();
  std::set<NodeId> at_home;
  for (const std::size_t place : world.running()) {
    if (world.is_at_home(place)) at_home.insert(world.cluster().node(place).id());
  }
  std::vector<NodeRecord> dead = down();
  std::erase_if(dead, [&](const NodeRecord& node) { return at_home.contains(node.id); });
  if (!dead.empty()) give_up(dead);
}

bool Operator::change_copies(std::uint32_t least_minimum) {
  constexpr std::size_t kMostCopies = 4;
  const std::size_t replicas = dice_.between(least_minimum == 1 ? 1 : least_minimum + 1, kMostCopies);
  const std::size_t minimum = dice_.between(least_minimum, std::max<std::size_t>(replicas - 1, 1));
  return set_copies({static_cast<std::uint32_t>(replicas), static_cast<std::uint32_t>(minimum)});
}

void Operator::fit_minimum() {
  World& world = recorder_.world();
  const ClusterMapPtr map = world.newest_map();
  const std::size_t staying = world.running().size() - world.all(Standing::leaving).size();
  if (map && !is_fitting_minimum_ && std::max<std::size_t>(staying, 1) < cluster::fixed_minimum(*map))
    is_fitting_minimum_ = set_copies({.min_copies = 1});
}

bool Operator::set_copies(CopyCounts counts) {
  World& world = recorder_.world();
  std::vector<std::size_t> members = world.active_members();
  if (members.empty()) members = world.all(Standing::leaving);
  std::erase_if(members,
                [&](std::size_t place) { return world.cluster().is_paused(place) || !world.is_at_home(place); });
  if (members.empty()) return false;
  const std::size_t place = dice_.pick(members);
  trace_.line("an operator on {} asks for {} copies, at least {}", world.name(place),
              counts.replicas ? std::to_string(*counts.replicas) : "as many", *counts.min_copies);
  const HandlerCalls::Ticket ticket =
      recorder_.answers().ask(fmt::format("change of the copies at {}", world.name(place)));
  world.cluster().node(place).set_copies(counts, [this, ticket](const Status& status) {
    recorder_.findings().add("answered once", recorder_.answers().answer(ticket));
    trace_.line("the copies are changed: {}", status ? status.message : "done");
    is_fitting_minimum_ = false;
  });
  return true;
}

void Operator::guide_lost() {
  World& world = recorder_.world();
  std::vector<std::size_t> members = world.running();
  std::erase_if(members, [&](std::size_t place) { return !world.is_at_home(place); });
  for (const std::size_t place : members) {
    Node& node = world.cluster().node(place);
    const unsigned incarnation = world.incarnation(place);
    auto& [seen, since] = lost_since_[place];
    if (node.is_ready() || std::exchange(seen, incarnation) != incarnation) since = world.timeline().now();
    const bool is_lost = world.timeline().now() - since > kPatienceWithLost * lease_;
    if (!is_lost || world.standing(place) == Standing::joining) continue;
    const ClusterMapPtr known = node.map();
    std::vector<std::size_t> others = members;
    std::erase(others, place);
    const auto is_found = [&](std::size_t other) {
      const NodeRecord* const record = known->find(world.id(other));
      return record != nullptr && record->address == world.cluster().address(other);
    };
    // Prefer members that serve: others may be as lost as this one.
    std::vector<std::size_t> serving = others;
    std::erase_if(serving, [&](std::size_t other) { return !world.cluster().node(other).is_ready(); });
    if (std::ranges::any_of(serving, is_found)) continue;  // the node must return by itself
    if (!serving.empty()) others = std::move(serving);
    // Keep members that this node does not find: a majority may need them. But a member that does not know this node
    // may have left, so keep it only if this node finds nobody.
    const bool finds_any = std::any_of(others.begin(), others.end(), is_found);
    std::erase_if(others, [&](std::size_t other) {
      return is_found(other) || (finds_any && world.cluster().node(other).map()->find(world.id(place)) == nullptr);
    });
    if (others.empty()) continue;
    recorder_.findings().record(Cause::lost_addresses);
    recorder_.findings().excuse(Excuse::unreached_cluster);
    lifecycle_.guide(place, dice_.pick(others));
  }
}

void Operator::recover_if_lost() {
  World& world = recorder_.world();
  const Instant now = world.timeline().now();
  const ClusterMapPtr map = world.newest_map();
  std::vector<std::size_t> survivors = world.running();
  const bool is_served = std::any_of(survivors.begin(), survivors.end(), [&](std::size_t place) {
    return world.is_at_home(place) && world.cluster().node(place).is_ready();
  });
  if (!map || map->former.size() < recoveries_) return unserved_since_.reset();
  if (std::exchange(last_revision_, map->revision) != map->revision) last_change_ = now;
  const bool is_stuck = now - last_change_ > kPatienceWithMajority * lease_;
  if (is_served && !is_stuck) return unserved_since_.reset();
  // While a member serves, only the leader may be recovered.
  if (is_served) std::erase_if(survivors, [&](std::size_t place) { return world.id(place) != map->leader; });
  if (!unserved_since_) unserved_since_ = now;
  const int patience = agreement::is_quorum(*map, world.running_ids()) ? kPatienceWithMajority : kPatience;
  if (is_recovering_ || now - *unserved_since_ < patience * lease_) return;
  std::erase_if(survivors, [&](std::size_t place) {
    const bool is_behind = world.is_at_home(place) && world.cluster().node(place).map()->former.size() < recoveries_;
    return world.cluster().is_paused(place) || !world.is_at_home(place) || is_behind ||
           world.has_old_directory(place) || map->find(world.id(place)) == nullptr;
  });
  if (survivors.empty()) return;
  const std::size_t place = dice_.pick(survivors);
  trace_.line("an operator recovers the cluster by force, at {}", world.name(place));
  recorder_.findings().record(Cause::forced_recovery);
  losses_.accept_stale_copies();
  is_recovering_ = true;
  const HandlerCalls::Ticket ticket = recorder_.answers().ask(fmt::format("recovery at {}", world.name(place)));
  world.cluster().node(place).recover([this, ticket](const Status& status) {
    recorder_.findings().add("answered once", recorder_.answers().answer(ticket));
    trace_.line("recovered: {}", status ? status.message : "done");
    is_recovering_ = false;
  });
}

bool Operator::give_up(const std::vector<NodeRecord>& nodes) {
  World& world = recorder_.world();
  const auto is_given_up = [&](NodeId id) {
    return std::any_of(nodes.begin(), nodes.end(), [id](const NodeRecord& node) { return node.id == id; });
  };
  // If all living members are leaving, ask one of those.
  std::vector<std::size_t> members = world.active_members();
  if (members.empty()) members = world.all(Standing::leaving);
  std::erase_if(members, [&](std::size_t place) {
    return world.cluster().is_paused(place) || !world.is_at_home(place) || is_given_up(world.id(place));
  });
  if (members.empty()) return false;
  const std::size_t place = dice_.pick(members);
  const bool is_forced = dice_.percent(60);  // otherwise no loss is excused
  std::string names;
  for (const NodeRecord& node : nodes) {
    names += (names.empty() ? "" : ",") + node.name;
    is_forced ? losses_.give_up(node.name) : losses_.remove(node.name);
    asked_.insert(node.id);
  }
  trace_.line("{} is given up{}, says an operator on {}", names, is_forced ? " by force" : "", world.name(place));
  const HandlerCalls::Ticket ticket = recorder_.answers().ask(fmt::format("forget of {}", names));
  auto done = [this, ticket, names, nodes](const Status& status) {
    recorder_.findings().add("answered once", recorder_.answers().answer(ticket));
    trace_.line("{} was given up: {}", names, status ? status.message : "done");
    for (const NodeRecord& node : nodes)
      asked_.erase(node.id);
  };
  Node& asked = world.cluster().node(place);
  is_forced ? asked.force_forget(names, std::move(done)) : asked.forget(names, std::move(done));
  return true;
}

}  // namespace dht::testing::simulation
