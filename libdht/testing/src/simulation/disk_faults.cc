#include "disk_faults.h"

#include <algorithm>

#include "membership/member/local_member.h"
#include "membership/store/membership_store.h"
#include "membership/store/rollback_detector.h"

namespace dht::testing::simulation {
namespace {

constexpr unsigned kSnapshotPercent = 50;
/// Each one adds a place, which makes the run slower.
constexpr unsigned kMostDuplicates = 3;

std::optional<cluster::StoredMembership> record_on(const SimulatedDisk& disk) {
  return cluster::decode_remembered(disk.synced_state(kNodeRecord));
}

cluster::ClaimCounts claims_on(const SimulatedDisk& disk) {
  return cluster::decode_claims(disk.synced_state(kClaimsRecord));
}

}  // namespace

std::vector<std::size_t> DiskFaults::rememberers() {
  std::vector<std::size_t> found;
  for (std::size_t place = 0; place < world_.size(); ++place) {
    const auto node = record_on(world_.cluster().disk(place));
    if (node && world_.is_home(*node->map)) found.push_back(place);
  }
  return found;
}

std::vector<std::size_t> DiskFaults::members() {
  std::vector<std::size_t> found = rememberers();
  // A node that is down may know a newer map than the running nodes.
  ClusterMapPtr map = world_.newest_map();
  for (const std::size_t place : found) {
    const ClusterMapPtr stored = record_on(world_.cluster().disk(place))->map;
    if (!map || is_later(*stored, *map)) map = stored;
  }
  std::erase_if(found, [this, &map](std::size_t place) {
    const NodeRecord* const record = map ? map->find(world_.id(place)) : nullptr;
    const Standing standing = world_.standing(place);
    // A node that comes back under a new id may be a member by the map before it knows that itself.
    const bool knows_that = !record_on(world_.cluster().disk(place))->is_renewed;
    const bool is_member = knows_that && record != nullptr && record->state != NodeState::joining;
    return !is_member || (standing != Standing::member && standing != Standing::gone);
  });
  return found;
}

std::optional<std::size_t> DiskFaults::lose_disk(std::optional<NodeId> member) {
  std::vector<std::size_t> members = this->members();
  const auto has_forgotten = [this](std::size_t place) { return world_.has_old_directory(place); };
  // The last member keeps its disk: nothing else is left of the cluster.
  if (members.size() < 2 || std::any_of(members.begin(), members.end(), has_forgotten)) return std::nullopt;
  std::erase_if(members, [&](std::size_t place) { return member && world_.id(place) != *member; });
  if (members.empty()) return std::nullopt;
  const std::size_t place = dice_.pick(members);
  trace_.line("fault: {} loses its disk", world_.name(place));
  lifecycle_.lose_disk(place);
  return place;
}

std::optional<std::size_t> DiskFaults::put_back_directory() {
  std::vector<std::size_t> members = this->members();
  const auto has_forgotten = [this](std::size_t place) { return world_.has_old_directory(place); };
  if (std::any_of(members.begin(), members.end(), has_forgotten)) return std::nullopt;
  std::vector<std::size_t> candidates = members;
  std::erase_if(candidates, [this, witnesses = this->witnesses()](std::size_t place) {
    const auto snapshot = snapshots_.find(place);
    const bool is_its_own = snapshot != snapshots_.end() && snapshot->second.node == world_.id(place);
    return !is_its_own || !is_recognizable(place, *snapshot->second.disk, witnesses);
  });
  if (!candidates.empty() && dice_.percent(kSnapshotPercent)) {
    const std::size_t place = dice_.pick(candidates);
    trace_.line("fault: {} gets back an old copy of its directory", world_.name(place));
    put_back(place, *snapshots_.at(place).disk);
    return place;
  }
  for (const std::size_t place : members) {
    if (!dice_.percent(kSnapshotPercent)) continue;
    Snapshot& snapshot = snapshots_[place];
    snapshot = {world_.id(place), std::make_unique<SimulatedDisk>(dice_.roll())};
    snapshot.disk->copy_from(world_.cluster().disk(place));
  }
  return std::nullopt;
}

void DiskFaults::put_back(std::size_t place, const SimulatedDisk& snapshot) {
  if (world_.is_running(place)) lifecycle_.crash(place, MemoryNetwork::Crash::process);
  world_.cluster().disk(place).copy_from(snapshot);
  world_.note_old_directory(place);
}

bool DiskFaults::take_recent_snapshot() {
  const ClusterMapPtr map = world_.newest_map();
  if (!map) return false;
  if (map->copies.minimum == 1) {
    findings_.record(cause_of_low_minimum(map->copies));
    findings_.excuse(Excuse::no_recent_old_directory);
    return false;
  }
  const std::vector<std::size_t> members = this->members();
  if (members.empty()) return false;
  const std::size_t place = dice_.pick(members);
  recent_.emplace(place, Snapshot{world_.id(place), std::make_unique<SimulatedDisk>(dice_.roll())});
  recent_->second.disk->copy_from(world_.cluster().disk(place));
  return true;
}

std::optional<std::size_t> DiskFaults::put_back_recent_snapshot() {
  if (!recent_) return std::nullopt;
  const auto [place, snapshot] = *std::exchange(recent_, std::nullopt);
  if (snapshot.disk->synced_state(kNodeRecord) != world_.cluster().disk(place).synced_state(kNodeRecord))
    return std::nullopt;
  const ClusterMapPtr stored = record_on(*snapshot.disk)->map;
  const ClusterMapPtr map = world_.newest_map();
  if (!map || *map != *stored || map->copies.minimum == 1 || !are_all_disks_sound(*map)) return std::nullopt;
  trace_.line("fault: {} gets back a very recent copy of its directory", world_.name(place));
  findings_.record(Cause::old_disk_state);
  put_back(place, *snapshot.disk);
  world_.note_rollback(place);
  return place;
}

bool DiskFaults::are_all_disks_sound(const ClusterMap& map) {
  const std::vector<std::size_t> members = this->members();
  return members.size() == map.nodes.size() &&
         std::ranges::none_of(members, [this](std::size_t place) { return world_.has_old_directory(place); });
}

std::vector<std::size_t> DiskFaults::witnesses() {
  // Nodes that have just left may forget before they are asked, so another member is needed.
  if (members().size() < 2) return {};
  std::vector<std::size_t> found = rememberers();
  // In a large cluster only the voters remember all claims.
  if (const ClusterMapPtr map = world_.newest_map(); map && map->nodes.size() > cluster::kSmallCluster) {
    std::erase_if(found, [&](std::size_t other) { return !map->is_voter(world_.id(other)); });
    if (found.size() < map->voters.size()) return {};
  }
  return found;
}

bool DiskFaults::is_recognizable(std::size_t place, const SimulatedDisk& disk,
                                 const std::vector<std::size_t>& witnesses) {
  const auto node = record_on(disk);
  // A node whose old map has no other voter asks nobody, so it would not recognize the old directory.
  if (witnesses.empty() || !node || node->map->voters.size() < 2) return false;
  const std::uint64_t claims = claims_on(disk).own;
  return std::ranges::all_of(witnesses, [&](std::size_t other) {
    return other == place || claims_on(world_.cluster().disk(other)).of(world_.id(place)) > claims;
  });
}

bool DiskFaults::double_directory() {
  std::vector<std::size_t> members = this->members();
  std::erase_if(members, [this](std::size_t place) {
    return !world_.is_running(place) || world_.cluster().is_paused(place) || !world_.cluster().node(place).is_ready() ||
           world_.has_old_directory(place);
  });
  if (duplicate_ || duplicates_ == kMostDuplicates || members.size() < 2) return false;
  ++duplicates_;
  const std::size_t original = dice_.pick(members);
  duplicate_ = Duplicate{.place = world_.start_duplicate(original),
                         .original = original,
                         .incarnation = world_.incarnation(original),
                         .since = world_.timeline().now()};
  trace_.line("fault: a second process uses a copy of the directory of {}", world_.name(original));
  watch_duplicate();
  return true;
}

/// Reports a second process that serves. Ends the second process if the others do not hear of the original's new claims
/// in time: it might then take the original's place, which only a twin run can follow.
void DiskFaults::watch_duplicate() {
  const std::size_t original = duplicate_->original;
  const bool lives = world_.is_running(original) && world_.incarnation(original) == duplicate_->incarnation &&
                     !world_.cluster().is_paused(original) && world_.cluster().node(original).is_ready();
  const bool is_due = !lives || world_.timeline().now() - duplicate_->since > lease_ * 3 / 4;
  // Reading all disks of a large cluster takes long. So there, skip the check once it has succeeded.
  if (is_due && (!duplicate_->was_recognizable || world_.size() <= cluster::kSmallCluster))
    duplicate_->was_recognizable = is_recognizable(original, world_.cluster().disk(duplicate_->place), witnesses());
  const bool is_known = !is_due || duplicate_->was_recognizable;
  if (!is_known || world_.is_unusable(duplicate_->place)) return end_duplicate();
  if (world_.cluster().node(duplicate_->place).is_ready()) {
    findings_.add({Ending::wrong_answer,
                   "one process",
                   world_.name(original) + " and a process with a copy of its directory serve at the same time",
                   {}});
    return end_duplicate();
  }
  planned_.after(std::chrono::milliseconds(1), [this] { watch_duplicate(); });
}

void DiskFaults::end_duplicate() {
  if (!duplicate_) return;
  trace_.line("the second process of {} ends{}", world_.name(duplicate_->original),
              world_.is_unusable(duplicate_->place) ? " by itself" : "");
  planned_.clear();
  world_.end_duplicate(duplicate_->place);
  duplicate_.reset();
}

}  // namespace dht::testing::simulation
