#include "observer.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lock_client.h"
#include "properties/minimum_changes.h"
#include "properties/one_primary.h"

namespace dht::testing::simulation {
namespace {

constexpr Duration kInterval = std::chrono::milliseconds(5);
constexpr Duration kIntervalIfLarge = std::chrono::milliseconds(100);
/// Longer than any round of the register that can still succeed.
constexpr Duration kMemory = std::chrono::seconds(3);
/// After this time the effects of a message can be seen.
constexpr Duration kAftermath = std::chrono::microseconds(1);

bool is_costly_to_observe(const Setting& setting) {
  return setting.is_large() || setting.has_default_sizes || setting.is_liveness;
}

std::string describe(const ClusterMap& map) {
  std::string text;
  for (const NodeRecord& node : map.nodes) {
    std::size_t primary = 0;
    for (const PartitionRecord& partition : map.partitions)
      primary += partition.primary == node.id ? 1 : 0;
    text += fmt::format("; {} {}, {} partitions", node.name, to_string(node.state), primary);
  }
  std::size_t moving = 0;
  for (const PartitionRecord& partition : map.partitions)
    moving += partition.learners.empty() ? 0 : 1;
  const NodeRecord* const leader = map.find(map.leader);
  return fmt::format("map {}: {} leads in leader term {}, {} voters{}, {} partitions on the move{}", map.revision,
                     leader->name, map.leader_term, map.voters.size(),
                     map.next_voters.empty() ? "" : fmt::format(" and {} to come", map.next_voters.size()), moving,
                     text);
}

std::string describe(const ClusterMap& map, const PartitionRecord& record) {
  const auto name = [&map](NodeId id) {
    const NodeRecord* const node = map.find(id);
    return node == nullptr ? to_string(id) : node->name;
  };
  std::string text = fmt::format("epoch {}, {}", record.epoch, name(record.primary));
  for (const NodeId backup : record.backups)
    text += fmt::format(" + {}", name(backup));
  for (const LearnerRecord& learner : record.learners)
    text += fmt::format(", {} learns", name(learner.node));
  return text;
}

}  // namespace

Observer::Observer(World& world, const StorageWatch& storage_watch, const Setting& setting, Findings& findings,
                   const Trace& trace, std::uint64_t seed)
    : world_(world),
      storage_watch_(storage_watch),
      checks_grace_(setting.storage_delay_max == Duration{0} && !is_costly_to_observe(setting)),
      is_large_(setting.is_large()),
      looks_rarely_(is_costly_to_observe(setting)),
      interval_(looks_rarely_
                    ? std::max(kIntervalIfLarge, Duration(setting.node.lease.value_or(std::chrono::seconds(1))) / 10)
                    : kInterval),
      findings_(findings),
      trace_(trace),
      dice_(seed),
      planned_(world.timeline()),
      crash_limits_(kMemory),
      on_new_map_([](const ClusterMapPtr&) {}),
      on_cast_out_([](std::size_t) {}),
      on_guest_([](std::size_t) {}) {}

void Observer::start() {
  world_.cluster().network().set_filter([this](const Address& from, const Address& to, Lane lane, Frame frame) {
    if (lane == Lane::control) look_soon();
    return !filter_ || filter_(from, to, lane, frame);
  });
  // Look at a process's map before it ends: perhaps no other node has that map, and the disk may lose it.
  world_.on_end([this](std::size_t place) {
    const ClusterMapPtr map = world_.cluster().node(place).map();
    look_at(place, world_.id(place), map);
  });
  look_again();
}

void Observer::look_again() {
  look();
  planned_.after(dice_.between(Duration{1}, interval_ * 2), [this] { look_again(); });
}

void Observer::look_soon() {
  if (std::exchange(looks_soon_, true)) return;
  planned_.after(kAftermath, [this] {
    looks_soon_ = false;
    looks_rarely_ ? look_at_maps() : look();
  });
}

/// In a large cluster checks only the voters' maps, because a voter is the first to know each new map.
void Observer::look_at_maps() {
  for (const std::size_t place : world_.running()) {
    if (!is_large_ || newest_->is_voter(world_.id(place)))
      look_at(place, world_.id(place), world_.cluster().node(place).map());
  }
}

void Observer::look() {
  std::vector<Claim> claims;
  std::vector<DownNodes::Holder> holders;
  std::vector<std::size_t> cast_out;
  std::vector<std::size_t> returned;
  std::vector<std::size_t> hosts;
  std::optional<NodeStatus> leader;
  bool leader_leaves = false;
  for (const std::size_t place : world_.running()) {
    NodeStatus status = world_.cluster().node(place).status();
    if (!status.map) continue;
    const bool is_at_home = world_.is_home(*status.map);
    if (!is_at_home && world_.standing(place) == Standing::member) cast_out.push_back(place);
    if (is_at_home && world_.standing(place) == Standing::alone) returned.push_back(place);
    if (!is_at_home && status.map->nodes.size() > 1) hosts.push_back(place);
    look_at(place, status.id, status.map);
    if (checks_grace_) look_at_lock(place, status);
    if (is_at_home && (status.ready || !status.serving.empty())) holders.push_back({world_.name(place), status.id});
    const auto is_short = [&](PartitionId partition) {
      return status.map->is_short(status.map->partitions[partition]);
    };
    if (status.map->copies.minimum > 1 && std::ranges::any_of(status.serving, is_short))
      findings_.add("minimum of copies", fmt::format("{} serves a short partition", world_.name(place)));
    claims.push_back({world_.name(place), status.map->table(), std::move(status.serving)});
    const bool leads = is_at_home && status.map->leader == status.id;
    if (leads && (!leader || leader->map->leader_term < status.map->leader_term)) {
      leader = std::move(status);
      leader_leaves = world_.standing(place) == Standing::leaving;
    }
  }
  if (has_forked_) return;
  findings_.add("one primary", two_primaries(claims));
  findings_.add("no lease while down", down_.down_with_lease(holders));
  owners_.begin_look();
  for (const std::size_t place : world_.running())
    findings_.add("one owner", owners_.look_at(world_.cluster().node(place), place, world_.incarnation(place)));
  crash_limits_.look(world_.timeline().now(), leader ? &*leader : nullptr, leader_leaves);
  for (const std::size_t place : cast_out)
    on_cast_out_(place);
  for (const std::size_t place : returned)
    on_return_(place);
  for (const std::size_t place : hosts)
    on_guest_(place);
}

void Observer::look_at(std::size_t place, NodeId node, const ClusterMapPtr& map) {
  const unsigned incarnation = world_.incarnation(place);
  if (std::exchange(incarnations_[place], incarnation) != incarnation) chain_.restart(node);
  if (std::exchange(seen_[place], map) != map) note_map(node, map);
}

void Observer::look_at_lock(std::size_t place, const NodeStatus& status) {
  const ClusterSettings& settings = status.map->settings;
  const PartitionId partition = world_.partitions().of(kLockKey);
  const bool serves = world_.is_home(*status.map) && std::ranges::count(status.serving, partition) != 0;
  const StorageWatch::PartitionEntries& entries = storage_watch_.of(place, world_.home(), partition);
  const auto lock = entries.find(kLockKey);
  if (graces_[place].has_ended_early(
          world_.timeline().now(), cluster_time_of(status, world_.cluster().scheduler(place)),
          std::chrono::milliseconds(settings.lease_ms), serves, lock == entries.end() ? nullptr : &lock->second)) {
    findings_.add("grace",
                  fmt::format("{} has ended the lock within two leases after it began to serve", world_.name(place)));
  }
}

void Observer::note_map(NodeId node, const ClusterMapPtr& map) {
  if (has_forked_) return;
  std::optional<std::string> fork = chain_.see(node, map);
  has_forked_ = fork && on_fork_;
  if (has_forked_) return on_fork_(map->revision);
  findings_.add("one chain", std::move(fork));
  findings_.add("sound maps", violation(*map));
  if (!world_.is_home(*map) || (newest_ && !is_later(*map, *newest_))) return;
  const ClusterMapPtr before = std::exchange(newest_, map);
  if (before) findings_.add("automatic minimum", wrong_change_of_minimum(*before, *map));
  down_.adopt(*map);
  if (trace_.is_on()) trace_.line("{}", describe(*map));
  for (std::size_t i = 0; trace_.is_on() && i < map->partitions.size(); ++i) {
    const PartitionRecord& record = map->partitions[i];
    if (!before || before->partitions[i] != record) trace_.line("  partition {}: {}", i, describe(*map, record));
  }
  on_new_map_(map);
}

}  // namespace dht::testing::simulation
