#include "losses.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>
#include <vector>

namespace dht::testing::simulation {
namespace {

/// How many puts to a key may be on their way from a joining node: one in the present batch, and one in the next.
constexpr std::size_t kPutsOnTheirWay = 2;

bool has_other_holders(const PartitionRecord& before, const PartitionRecord& after) {
  return after.primary != before.primary || after.backups != before.backups;
}

}  // namespace

void Losses::give_up(std::string_view name) {
  World& world = recorder_.world();
  const ClusterMapPtr map = world.newest_map();
  recorder_.findings().record(Cause::forced_forget);
  for (const NodeRecord& node : map->nodes) {
    if (node.name != name) continue;
    // Note the copies at each command: an earlier command may have been refused.
    GivenUp said = word(world.running());
    given_up_.try_emplace(node.id, GivenUp{.at = said.at}).first->second.rooms = std::move(said.rooms);
  }
}

void Losses::remove(std::string_view name) {
  const ClusterMapPtr map = recorder_.world().newest_map();
  for (const NodeRecord& node : map->nodes) {
    if (node.name == name) removed_.insert(node.id);
  }
}

void Losses::accept_stale_copies() { recovered_ = word_of_all(); }

/// Includes places without a process: missing members may bring their copies later.
Losses::GivenUp Losses::word_of_all() const {
  std::vector<std::size_t> places(recorder_.world().size());
  std::iota(places.begin(), places.end(), std::size_t{0});
  return word(places);
}

Losses::GivenUp Losses::word(const std::vector<std::size_t>& places) const {
  GivenUp said{.at = recorder_.world().timeline().now()};
  World& world = recorder_.world();
  for (const std::size_t place : places) {
    said.rooms.push_back(storage_watch_.room(place));
    // The disk may lack the last writes after a crash.
    if (setting_.durable && !world.is_running(place)) said.rooms.push_back(world.cluster().disk(place).entries());
  }
  return said;
}

void Losses::follow(const ClusterMapPtr& map, const std::set<std::string>& keys,
                    const std::set<std::string>& arriving) {
  const ClusterMapPtr before = std::exchange(map_, map);
  if (map->copies.minimum == 1) recorder_.findings().record(cause_of_low_minimum(map->copies));
  if (!before) return follow_holders(*map);
  std::map<PartitionId, const GivenUp*> losses;
  std::optional<GivenUp> declared;
  const Instant since = std::exchange(last_map_at_, recorder_.world().timeline().now());
  for (PartitionId partition = 0; partition < map->partitions.size(); ++partition) {
    if (const GivenUp* const loss = loss_between(*before, *map, partition)) {
      has_declared_any_ = true;
      const std::optional<Excuse> excuse =
          map->former.empty() ? excuse_of_forget(partition) : Excuse::loss_after_recovery;
      if (excuse) {
        recorder_.findings().excuse(*excuse);
        losses.emplace(partition, loss);
      }
    }
    const std::optional<Excuse> excuse = excuse_of_declaration(*before, *map, partition);
    if (!excuse) continue;
    if (!declared) {
      // The partition may have served a little before the map is seen here.
      declared = GivenUp{since, word_of_all().rooms};
      for (const auto& [place, entries] : storage_watch_.after_power_cut())
        declared->rooms.push_back(entries);
    }
    has_declared_any_ = true;
    recorder_.findings().excuse(*excuse);
    losses.emplace(partition, &*declared);
  }
  for (const auto& [partition, loss] : losses)
    lost_.insert(partition);
  follow_holders(*map);
  if (losses.empty()) return;
  for (const auto& [partition, loss] : losses)
    on_loss_({partition, loss->at});
  const auto lose_those_of = [&](const std::set<std::string>& some, bool are_certain) {
    for (const std::string& key : some) {
      const PartitionId partition = recorder_.world().partitions().of(key);
      const auto loss = losses.find(partition);
      if (loss != losses.end()) lose(key, partition, *loss->second, are_certain);
    }
  };
  lose_those_of(keys, true);
  lose_those_of(arriving, false);
}

const Losses::GivenUp* Losses::loss_between(const ClusterMap& before, const ClusterMap& map,
                                            PartitionId partition) const {
  const PartitionRecord& old = before.partitions[partition];
  const PartitionRecord& now = map.partitions[partition];
  if (before.cluster != map.cluster) {
    return has_other_holders(old, now) && recovered_ ? &*recovered_ : nullptr;
  }
  // Without an operator's command, no entry may be lost.
  if (now.floor == old.floor) return nullptr;
  if (const auto said = given_up_.find(old.primary); said != given_up_.end()) return &said->second;
  // A removal without force passes the partition to a backup, which the same map may remove by force.
  if (!removed_.contains(old.primary) || map.find(old.primary) != nullptr) return nullptr;
  for (const NodeId backup : old.backups) {
    const auto said = given_up_.find(backup);
    if (said != given_up_.end() && map.find(backup) == nullptr) return &said->second;
  }
  return nullptr;
}

std::optional<Excuse> Losses::excuse_of_declaration(const ClusterMap& before, const ClusterMap& map,
                                                    PartitionId partition) {
  const PartitionRecord& was = before.partitions[partition];
  const PartitionRecord& now = map.partitions[partition];
  // A survivor in memory recovers the cluster by itself, and force-removes the lost members.
  const bool may_have_recovered = !map.former.empty() && recorder_.findings().has(Cause::lost_majority);
  const bool has_stale_holders = before.cluster != map.cluster && has_other_holders(was, now);
  if (may_have_recovered && (has_stale_holders || now.floor != was.floor)) return Excuse::loss_after_recovery;
  if (now.floor == was.floor) return std::nullopt;
  if (!setting_.faults.contains(Fault::unsynced)) return excuse_of_rollback(partition);
  if (map.revision == before.revision + 1) judge_unsynced_loss(was, partition);
  return Excuse::loss_without_syncs;
}

/// The copy on the bad disk serves alone after the patience, or if the other holders were removed.
std::optional<Excuse> Losses::excuse_of_rollback(PartitionId partition) {
  World& world = recorder_.world();
  const std::optional<World::Rollback>& rollback = world.last_rollback();
  if (!rollback || holders_.empty() || !holders_[partition].nodes.contains(rollback->node)) return std::nullopt;
  if (world.timeline().now() - rollback->at >= setting_.node.return_patience * 9 / 10) {
    recorder_.findings().record(Cause::long_absence);
  } else if (count_lost(holders_[partition]) > 1) {
    recorder_.findings().record(Cause::lost_copies);
  } else {
    return std::nullopt;
  }
  return Excuse::loss_after_old_disk;
}

void Losses::judge_unsynced_loss(const PartitionRecord& before, PartitionId partition) {
  World& world = recorder_.world();
  if (world.timeline().now() - began_ >= setting_.node.return_patience * 9 / 10) return;
  for (const std::size_t place : world.running()) {
    if (world.incarnation(place) != 0 || !before.is_held_by(world.id(place))) continue;
    recorder_.findings().add("suspect copies wait", "partition " + std::to_string(partition) + " continues without " +
                                                        world.name(place) + ", which has all its writes");
  }
}

bool Losses::has_lost_data(NodeId member) const {
  return given_up_.contains(member) || removed_.contains(member) || !recorder_.world().has_data(member);
}

std::size_t Losses::count_lost(const Holders& holders) const {
  const auto is_lost = [this](NodeId node) { return has_lost_data(node); };
  return static_cast<std::size_t>(std::ranges::count_if(holders.nodes, is_lost));
}

std::optional<Excuse> Losses::excuse_of_forget(PartitionId partition) {
  if (holders_.empty()) return Excuse::loss_after_forget;
  const Holders& holders = holders_[partition];
  const std::size_t lost = count_lost(holders);
  if (lost >= holders.minimum) {
    if (holders.minimum > 1) recorder_.findings().record(Cause::lost_copies);
    return Excuse::loss_after_forget;
  }
  if (lost > 0 && holders.may_lack_joined_entries) return Excuse::loss_beside_join;
  return std::nullopt;
}

void Losses::follow_holders(const ClusterMap& map) {
  if (holders_.empty() && map.copies.minimum == 1) return;
  holders_.resize(map.partitions.size());
  const bool has_joiner = std::ranges::count(map.nodes, NodeState::joining, &NodeRecord::state) > 0;
  for (PartitionId partition = 0; partition < map.partitions.size(); ++partition) {
    const PartitionRecord& record = map.partitions[partition];
    std::set<NodeId> now(record.backups.begin(), record.backups.end());
    now.insert(record.primary);
    Holders& holders = holders_[partition];
    if (!map.is_short(record) && std::ranges::none_of(now, [this](NodeId node) { return has_lost_data(node); }))
      holders = {.minimum = map.copies.minimum};
    holders.nodes.merge(now);
    holders.minimum = std::min(holders.minimum, map.copies.minimum);
    // The entries of a joining node are safe only when the partition has all its holders.
    if (has_joiner && map.is_short(record)) holders.may_lack_joined_entries = true;
  }
}

void Losses::lose(const std::string& key, PartitionId partition, const GivenUp& word, bool is_certain) {
  const Instant now = recorder_.world().timeline().now();
  Operation loss{.kind = Operation::Kind::loss, .invoked = word.at, .by = "an operator"};
  if (is_certain) {
    loss.outcome = Operation::Outcome::done;
    loss.returned = now;
  }
  recorder_.ledger().write(key, std::move(loss));
  // Nodes may have come back since the command, and the new primary may have one of their copies.
  std::vector<StorageWatch::NodeEntries> rooms = word.rooms;
  for (const std::size_t place : recorder_.world().running())
    rooms.push_back(storage_watch_.room(place));
  std::set<Version> seen;
  for (const StorageWatch::NodeEntries& room : rooms) {
    const auto shelf = room.find({map_->table(), partition});
    const auto found = shelf == room.end() ? StorageWatch::PartitionEntries::const_iterator{} : shelf->second.find(key);
    if (shelf == room.end() || found == shelf->second.end() || !seen.insert(found->second.version).second) continue;
    Operation old{.kind = Operation::Kind::merge, .invoked = word.at, .returned = now, .by = "an old copy"};
    old.entry = entry_of(found->second);
    old.entry->value = Value(head_of(found->second.value.view()));
    recorder_.ledger().write(key, std::move(old));
  }
  allow_merges(key, word.at, !is_certain);
}

/// The lost copy knew which batches of a joining node it had merged. Without it, unacknowledged batches may be merged
/// again, so the history gets more merges. If earlier losses have added several merges of one entry, only one is added:
/// otherwise their number would double with each loss.
void Losses::allow_merges(const std::string& key, Instant since, bool is_arriving) {
  const History& history = recorder_.ledger().histories().at(key);
  std::set<std::size_t>& repeats = repeats_[key];
  std::vector<Operation> again;
  std::set<std::pair<Version, std::string>> allowed;
  const auto allow = [&](const Operation& operation, Entry entry) {
    allowed.emplace(entry.version, entry.value.view());
    Operation& merge = again.emplace_back(Operation{.kind = Operation::Kind::merge, .invoked = since});
    merge.by = operation.by;
    merge.entry = std::move(entry);
  };
  std::size_t puts = is_arriving ? kPutsOnTheirWay : 0;
  for (std::size_t at = history.size(); at-- > 0;) {
    const Operation& operation = history[at];
    const bool is_open = operation.returned == Operation::kNever;
    if (operation.kind == Operation::Kind::merge && is_open && !repeats.contains(at)) {
      allow(operation, *operation.entry);
    } else if (operation.kind == Operation::Kind::put && puts > 0) {
      --puts;
      Entry entry{Value(operation.value), operation.version};
      if (operation.ttl.kind() != Ttl::Kind::none) entry.ttl = std::chrono::milliseconds(0);
      allow(operation, std::move(entry));
    }
  }
  for (const std::size_t at : repeats) {
    const Entry& entry = *history[at].entry;
    if (!allowed.contains({entry.version, std::string(entry.value.view())})) allow(history[at], entry);
  }
  for (Operation& merge : again) {
    repeats.insert(history.size());
    recorder_.ledger().write(key, std::move(merge));
  }
}

}  // namespace dht::testing::simulation
