#include "world.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "tcp_backoff.h"
#include "transactions/rounds.h"
#include "watched_keys.h"

namespace dht::testing::simulation {
namespace {

/// With group commit a request may wait for two syncs, and the timers of the setting leave room for one.
Duration time_of_one_sync(const Setting& setting, Duration delay) { return setting.group_commit ? delay / 2 : delay; }

}  // namespace

World::World(const Setting& setting, std::uint64_t seed, ProcessHook hook, const SimulationOptions& options)
    : clock_limits_(setting),
      is_durable_(setting.durable),
      do_leavers_serve_(!setting.node.refuse_after_leave),
      keeps_protocol_(setting.is_upgraded),
      loops_(setting.has_two_loops, seed),
      partitions_(options.partitioner),
      places_(setting.first_members, Place{.standing = Standing::member}),
      cluster_({.nodes = setting.is_large() ? 1 : setting.first_members,
                .seed = seed,
                .node = setting.node,
                .network = setting.network,
                .storage_delay = setting.storage_delay,
                .storage_delay_max = setting.storage_delay_max,
                .durable = setting.durable,
                .sync_delay = time_of_one_sync(setting, setting.sync_delay),
                .sync_delay_max = time_of_one_sync(setting, setting.sync_delay_max),
                .clock_offset_max = std::chrono::hours(1),
                .clock_drift_max = setting.drift,
                .on_new_process = listening(setting, std::move(hook)),
                .group_commit = setting.group_commit,
                .syncs_answers = !setting.faults.contains(Fault::unsynced),
                .partitioner = options.partitioner,
                .disk_storage = setting.durable ? options.disk_storage : DiskStorage{}}),
      home_(cluster_.node(0).map()->cluster) {
  // Wait until the founding is durable: if the first node crashed before, it could not come back to its cluster.
  cluster_.run_until([this] { return cluster_.node(0).is_ready(); });
  join_together(setting.first_members);
  if (setting.is_upgraded) restart_founder();
  if (setting.first_minimum > 1) set_minimum(setting.first_minimum);
}

/// The founder's first process prevents a raise of the protocol version. A founder in memory needs another member.
void World::restart_founder() {
  if (!is_durable_) {
    if (cluster_.size() == 1) return;
    await_success(cluster_.leave_for_good(0), "the founder cannot leave");
  }
  cluster_.stop(0);
  cluster_.restart(0);
  if (!is_durable_) await_success(cluster_.join(0, 1), "the founder cannot join");
  cluster_.run_until([this] { return cluster_.node(0).is_ready(); }, std::chrono::minutes(5));
}

void World::await_success(const PendingStatus& request, const std::string& otherwise) {
  const bool is_done = cluster_.run_until([&] { return request.is_done(); }, std::chrono::minutes(5));
  const Status status = is_done ? request.status() : Status{Errc::not_applied, "no answer"};
  if (status) throw std::system_error(status.code, otherwise + ": " + status.message);
}

void World::set_minimum(std::uint32_t minimum) {
  await_success(cluster_.set_copies(0, {.min_copies = minimum}), "the minimum cannot be set");
}

void World::join_together(std::size_t members) {
  std::vector<PendingStatus> joins;
  while (cluster_.size() < members)
    joins.push_back(cluster_.join(cluster_.add_node(), 0));
  for (const PendingStatus& join : joins)
    await_success(join, "a node cannot join");
}

ProcessHook World::listening(const Setting& setting, ProcessHook hook) {
  return [this, setting, hook = std::move(hook)](const NewProcess& process) mutable {
    if (!setting.zones.empty()) process.options.zone = fmt::format("zone{}", setting.zone_of(process.node));
    if (std::exchange(keeps_protocol_, false)) process.options.keep_protocol = true;
    // The results must not depend on which nodes have an index.
    if (process.node % 3 != 1)
      process.options.index_prefixes = {"listed", std::string(kWatchedPrefix), "{expiring}", std::string(kRoundPrefix)};
    process.options.on_failure = [this, place = process.node](std::string_view) {
      places_[place].is_unusable = true;
      on_unusable_(place);
    };
    const std::shared_ptr<void> backoff =
        setting.has_tcp_backoff ? use_tcp_backoff(process, setting.network.backoff) : nullptr;
    const std::shared_ptr<void> loops = loops_.give_to(process);
    // The last is destroyed first, and may use the others.
    return std::make_shared<std::array<std::shared_ptr<void>, 4>>(
        std::array{backoff, loops, hook(process), partitions_.learn_from(process)});
  };
}

bool World::has_ended_a_process() const {
  return std::ranges::any_of(places_, [](const Place& place) { return place.incarnation != 0; });
}

std::vector<std::size_t> World::all(Standing standing) const {
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < places_.size(); ++i) {
    if (places_[i].standing == standing) found.push_back(i);
  }
  return found;
}

std::vector<std::size_t> World::running() const {
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < places_.size(); ++i) {
    if (is_running(i)) found.push_back(i);
  }
  return found;
}

std::vector<std::size_t> World::active_members() {
  std::vector<std::size_t> found = all(Standing::member);
  const ClusterMapPtr map = newest_map();
  std::erase_if(found, [&](std::size_t i) {
    const NodeRecord* const record = map ? map->find(cluster_.node(i).id()) : nullptr;
    return record == nullptr || record->state != NodeState::active;
  });
  return found;
}

std::set<NodeId> World::running_ids() {
  std::set<NodeId> ids;
  for (const std::size_t i : running())
    ids.insert(cluster_.node(i).id());
  return ids;
}

bool World::has_data(NodeId member) {
  for (std::size_t i = 0; i < places_.size(); ++i) {
    if (id(i) != member || has_old_directory(i)) continue;
    if (is_running(i) ? is_at_home(i) : is_durable_ && !cluster_.disk(i).is_empty()) return true;
  }
  return false;
}

ClusterMapPtr World::newest_map() {
  ClusterMapPtr newest;
  for (const std::size_t i : running()) {
    const ClusterMapPtr map = cluster_.node(i).map();
    if (is_home(*map) && (!newest || is_later(*map, *newest))) newest = map;
  }
  return newest;
}

std::optional<std::size_t> World::leader() {
  const ClusterMapPtr map = newest_map();
  for (const std::size_t i : running()) {
    if (map && cluster_.node(i).id() == map->leader) return i;
  }
  return std::nullopt;
}

std::size_t World::add() {
  places_.emplace_back();
  return cluster_.add_node();
}

/// Call this before the process ends: its end calls handlers, which must see the new standing.
void World::end(std::size_t i) {
  if (is_running(i)) on_end_(i);
  places_[i] = {.standing = Standing::gone,
                .incarnation = places_[i].incarnation + 1,
                .id = id(i),
                .has_forgotten = places_[i].has_forgotten};
}

void World::crash(std::size_t i, MemoryNetwork::Crash kind) {
  end(i);
  cluster_.crash(i, kind);
}

void World::stop(std::size_t i) {
  end(i);
  cluster_.stop(i);
}

/// A node with a disk comes back to its former cluster.
void World::restart(std::size_t i) {
  if (std::exchange(places_[i].moves, false)) {
    cluster_.restart_at(i, {fmt::format("{}-{}", name(i), ++addresses_), 9876});
  } else {
    cluster_.restart(i);
  }
  places_[i].standing = is_at_home(i) ? Standing::member : Standing::alone;
}

std::size_t World::start_duplicate(std::size_t i) {
  const std::size_t place = add();
  end(place);
  cluster_.crash(place);
  cluster_.disk(place).copy_from(cluster_.disk(i));
  places_[place].standing = Standing::duplicate;
  cluster_.restart(place);
  return place;
}

void World::end_duplicate(std::size_t place) {
  cluster_.crash(place);
  cluster_.disk(place).wipe();
  places_[place] = {.standing = Standing::gone, .incarnation = places_[place].incarnation + 1};
}

bool is_later(const ClusterMap& map, const ClusterMap& than) {
  return std::make_tuple(map.former.size(), map.revision) > std::make_tuple(than.former.size(), than.revision);
}

}  // namespace dht::testing::simulation
