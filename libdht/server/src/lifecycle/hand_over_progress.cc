#include "lifecycle/hand_over_progress.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace dhtd {
namespace {

/// A hand-over makes a primary a backup first, so a primary counts twice.
std::uint64_t roles_of(const dht::MemberStatus& member) { return std::uint64_t{2} * member.primary + member.backup; }

/// More than one copy of the entries takes on the wire.
std::uint64_t generous_bytes(const dht::StorageStatistics& statistics) {
  constexpr std::uint64_t kOverheadBytes = 64;
  return 2 * (statistics.bytes + kOverheadBytes * statistics.entries);
}

}  // namespace

bool HandOverProgress::has_advanced(const dht::NodeStatus& status, std::uint64_t copied_bytes) {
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
  const bool have_others_advanced = roles_of_others < std::exchange(roles_of_others_, roles_of_others);
  if (roles >= fewest_roles_) return have_others_advanced || (has_sent && copied_bytes <= copied_bytes_limit_);
  fewest_roles_ = roles;
  copied_bytes_limit_ = copied_bytes + generous_bytes(status.statistics);
  return true;
}

std::string describe_remains(const dht::NodeStatus& status, bool comes_back) {
  if (!status.map) return "This node has no cluster, and no entries.";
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

}  // namespace dhtd
