#include "lifecycle/hand_over_progress.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/units.h>

#include "admin/diagnosis.h"

namespace dhtd {
namespace {

/// This node cannot see whether another primary's copy fails and begins again, so the wait for one copy has a limit.
constexpr std::chrono::hours kLongestCopyByOthers{1};

/// A hand-over makes a primary a backup first, so a primary counts twice.
std::uint64_t roles_of(const dht::MemberStatus& member) { return std::uint64_t{2} * member.primary + member.backup; }

/// More than one copy of the entries takes on the wire.
std::uint64_t generous_bytes(const dht::StorageStatistics& statistics) {
  constexpr std::uint64_t kOverheadBytes = 64;
  return 2 * (statistics.bytes + kOverheadBytes * statistics.entries);
}

/// The partitions of this node that have fewer copies than the minimum without it.
std::vector<dht::PartitionId> short_without_self(const dht::NodeStatus& status) {
  std::vector<dht::PartitionId> partitions;
  if (!status.map || status.map->copies.minimum == 1) return partitions;
  const dht::ClusterMap& map = *status.map;
  const auto stays = [&](dht::NodeId id) { return id != status.id && map.find(id)->state != dht::NodeState::down; };
  for (dht::PartitionId p = 0; p < map.partitions.size(); ++p) {
    const dht::PartitionRecord& record = map.partitions[p];
    if (!record.is_held_by(status.id)) continue;
    const auto copies = std::ranges::count_if(record.backups, stays) + (stays(record.primary) ? 1 : 0);
    if (std::cmp_less(copies, map.copies.minimum)) partitions.push_back(p);
  }
  return partitions;
}

/// True if another member is the primary of one of `partitions`, and sends copies that have not stalled.
bool do_others_copy(const dht::NodeStatus& status, const std::vector<dht::PartitionId>& partitions) {
  if (partitions.empty() || !status.holds_lease) return false;
  std::set<dht::NodeId> senders;
  for (const dht::PartitionRecord& record : status.map->partitions) {
    if (!record.learners.empty() && record.primary != status.id) senders.insert(record.primary);
  }
  return std::ranges::any_of(partitions, [&](dht::PartitionId p) {
    const dht::NodeId primary = status.map->partitions[p].primary;
    return senders.contains(primary) && status.map->find(primary)->state != dht::NodeState::down &&
           find_symptom(status, dht::Symptom::Kind::stalled_copies, primary) == nullptr;
  });
}

std::string describe_lack_of_room(const dht::NodeStatus& status) {
  const dht::Warning* warning = find_warning(status, dht::Warning::Kind::no_room_for_copies);
  if (warning == nullptr) return {};
  return fmt::format(
      "The other members have no room for about {} of copies. This node is still the primary of {} entries ({}). ",
      dht::format_byte_size(warning->missing_bytes), status.statistics.entries,
      dht::format_byte_size(status.statistics.bytes));
}

std::string describe_last_copies(const dht::NodeStatus& status, bool comes_back) {
  const dht::ClusterMap& map = *status.map;
  // What matters for a node in memory is a copy that stays, and for one that comes back a copy that is served.
  const auto has_copy = [&](dht::NodeId id) {
    const dht::NodeRecord& other = *map.find(id);
    const bool stays = other.state == dht::NodeState::active || other.is_durable;
    return id != status.id && (comes_back ? other.state != dht::NodeState::down : stays);
  };
  std::size_t held = 0;
  std::size_t only_here = 0;
  for (const dht::PartitionRecord& partition : map.partitions) {
    if (!partition.is_held_by(status.id)) continue;
    ++held;
    if (!has_copy(partition.primary) && std::ranges::none_of(partition.backups, has_copy)) ++only_here;
  }
  if (!status.holds_lease && !comes_back) {
    return fmt::format(
        "This node has no lease, so it cannot tell which other members still run. At least {} of its {} partitions "
        "have no copy on a member that stays. Entries without a copy on a running member are lost.",
        only_here, held);
  }
  if (only_here == 0) {
    return fmt::format(
        "Each of this node's {} partitions has a copy on another member. Nothing is lost unless those members stop, "
        "too.",
        held);
  }
  return fmt::format(
      "{} of this node's {} partitions have no copy on {}", only_here, held,
      comes_back ? "another running member. They are not served until this node is started again; nothing is lost."
                 : "a member that stays. Their entries are lost, unless another stopping member hands them over.");
}

std::string describe_short_partitions(const dht::NodeStatus& status) {
  constexpr std::size_t kMostListed = 10;
  const std::vector<dht::PartitionId> partitions = short_without_self(status);
  if (partitions.empty()) return {};
  std::string text = fmt::format(
      " Without this node, {} partitions fall below the minimum of {} copies, and are not served until they have these "
      "copies",
      partitions.size(), status.map->copies.minimum);
  for (std::size_t i = 0; i < std::min(partitions.size(), kMostListed); ++i)
    text += fmt::format("{} {}", i == 0 ? ':' : ',', partitions[i]);
  return text +
         (partitions.size() > kMostListed ? " and more (GET /dht/partitions at another member lists them)." : ".");
}

}  // namespace

bool HandOverProgress::has_advanced(const dht::NodeStatus& status, std::uint64_t copied_bytes, dht::Instant now) {
  const bool has_sent = std::exchange(copied_bytes_, copied_bytes) != copied_bytes;
  std::uint64_t roles = 0;
  std::uint64_t roles_of_others = 0;
  for (const dht::MemberStatus& member : status.members) {
    if (member.id == status.id) {
      roles = roles_of(member);
    } else if (member.state == dht::NodeState::leaving) {
      roles_of_others += roles_of(member);
    }
  }
  // A stop waits for a join, which adds roles.
  if (roles > most_roles_) *this = {};
  most_roles_ = std::max(most_roles_, roles);
  const bool have_others_advanced = roles_of_others < std::exchange(roles_of_others_, roles_of_others);
  const std::vector<dht::PartitionId> short_partitions = short_without_self(status);
  if (roles >= fewest_roles_ && short_partitions.size() >= fewest_short_partitions_) {
    return have_others_advanced || (has_sent && copied_bytes <= copied_bytes_limit_) ||
           (now - last_decrease_ < kLongestCopyByOthers && do_others_copy(status, short_partitions));
  }
  fewest_roles_ = std::min(fewest_roles_, roles);
  fewest_short_partitions_ = std::min(fewest_short_partitions_, short_partitions.size());
  last_decrease_ = now;
  copied_bytes_limit_ = copied_bytes + generous_bytes(status.statistics);
  return true;
}

std::string describe_remains(const dht::NodeStatus& status, bool comes_back) {
  if (!status.map) return "This node has no cluster, and no entries.";
  return describe_lack_of_room(status) + describe_last_copies(status, comes_back) + describe_short_partitions(status);
}

}  // namespace dhtd
