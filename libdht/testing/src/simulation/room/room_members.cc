#include "room_members.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace dht::testing::simulation {

bool RoomMembers::can_spare(std::size_t place) {
  std::set<NodeId> others;
  for (const std::size_t other : world_.active_members()) {
    if (other != place) others.insert(world_.id(other));
  }
  const auto stays = [&](NodeId node) { return others.contains(node); };
  const ClusterMapPtr map = world_.newest_map();
  // Until a survivor knows that a change of the voters is complete, it also needs a majority of the former ones.
  const auto knows_voters = [&](std::size_t other) {
    const ClusterMapPtr known = world_.cluster().node(other).map();
    return other != place && known->next_voters.empty() && known->voters == map->voters;
  };
  if (std::ranges::none_of(world_.active_members(), knows_voters)) return false;
  return world_.standing(place) == Standing::member && others.size() >= 2 && map->next_voters.empty() &&
         2 * std::ranges::count_if(map->voters, stays) > std::ssize(map->voters);
}

bool RoomMembers::crash(std::size_t place) {
  if (!can_spare(place)) return false;
  const std::set<NodeId> running = world_.running_ids();
  const auto survives = [&](const PartitionRecord& record) {
    const auto is_other = [&](NodeId node) { return node != world_.id(place) && running.contains(node); };
    return is_other(record.primary) || std::ranges::any_of(record.backups, is_other);
  };
  const ClusterMapPtr map = world_.newest_map();
  const bool may_lose_entries =
      map->replicas() == 1 || unfinished(Standing::leaving) || !std::ranges::all_of(map->partitions, survives);
  if (!plan_.stores[place].is_disk() && may_lose_entries) return false;
  trace_.line("fault: {} crashes", world_.name(place));
  world_.crash(place, dice_.percent(70) ? MemoryNetwork::Crash::process : MemoryNetwork::Crash::machine);
  return true;
}

bool RoomMembers::leave(std::size_t place) {
  if (!can_spare(place)) return false;
  world_.set_standing(place, Standing::leaving);
  return true;
}

void RoomMembers::restart(std::size_t place) {
  trace_.line("{} starts again", world_.name(place));
  world_.restart(place);
}

void RoomMembers::advance() {
  for (const std::size_t place : world_.running()) {
    const auto request = requests_.find(place);
    if (world_.standing(place) == Standing::member || (request != requests_.end() && !request->second.is_done()))
      continue;
    world_.standing(place) == Standing::leaving ? advance_leave(place) : advance_join(place);
  }
}

void RoomMembers::retire(std::size_t place, std::string_view cause) {
  trace_.line("{} {}, and ends", world_.name(place), cause);
  world_.stop(place);
  if (plan_.setting.durable) world_.cluster().disk(place).wipe();
}

void RoomMembers::advance_join(std::size_t place) {
  requests_.erase(place);
  if (world_.is_at_home(place)) return world_.set_standing(place, Standing::member);
  // The join first reached its host after that had left. The host's process ends, so the node cannot leave again.
  if (world_.cluster().node(place).map()->nodes.size() > 1) return retire(place, "has joined a node that has left");
  trace_.line("{} joins, with a limit of {} bytes", world_.name(place), plan_.stores[place].limit_bytes);
  world_.set_standing(place, Standing::joining);
  requests_.emplace(place, world_.cluster().join(place, dice_.pick(world_.all(Standing::member))));
}

void RoomMembers::advance_leave(std::size_t place) {
  const auto answered = requests_.extract(place);
  if (!world_.is_at_home(place)) return retire(place, "has left");
  if (answered) {
    const Status& status = answered.mapped().status();
    trace_.line("{} has not left: {}", world_.name(place), status.message);
    // After other errors the node may still leave.
    if (status.code == Errc::out_of_memory) return world_.set_standing(place, Standing::member);
  }
  if (recorder_.under_way(place) != 0) return;
  const bool checks_room = dice_.percent(40);
  trace_.line("{} leaves{}", world_.name(place), checks_room ? " if its copies fit" : "");
  const auto status = std::make_shared<std::optional<Status>>();
  const auto done = [status](Status result) { *status = std::move(result); };
  Node& node = world_.cluster().node(place);
  checks_room ? node.leave_if_it_fits(done) : node.leave(done);
  requests_.emplace(place, PendingStatus(status));
}

std::optional<std::string> RoomMembers::unfinished(Standing standing) const {
  const std::vector<std::size_t> places = world_.all(standing);
  if (places.empty()) return std::nullopt;
  return fmt::format("the {} of {} does not end", standing == Standing::leaving ? "leave" : "join",
                     world_.name(places[0]));
}

}  // namespace dht::testing::simulation
