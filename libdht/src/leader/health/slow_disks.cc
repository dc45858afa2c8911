#include "leader/health/slow_disks.h"

#include <algorithm>
#include <chrono>

namespace dht::cluster {

namespace {
constexpr std::uint64_t kSickDiskFactor = 4;
}  // namespace

SlowDisks::SlowDisks(const LeaderContext& at, Duration lease) : lease_(lease) {
  for (const NodeRecord& node : at.map->nodes) {
    if (!node.is_durable || !at.is_in_contact(node.id)) continue;
    const TrackedMember& member = at.members.of(node.id);
    if (node.state != NodeState::down) write_pressure_ = std::max(write_pressure_, member.report.write_pressure);
    if (member.reported_at || at.grants.boot_of(node.id) != 0) {
      recent_ms_.push_back(member.report.sync_recent_ms);
    } else {
      ++unreported_;
    }
  }
  std::ranges::sort(recent_ms_);
}

std::uint64_t SlowDisks::median_ms() const { return recent_ms_.empty() ? 0 : recent_ms_[(recent_ms_.size() - 1) / 2]; }

bool SlowDisks::is_sick(std::uint64_t wait_ms) const {
  if (std::chrono::milliseconds(wait_ms) < lease_) return false;
  const std::size_t disks = recent_ms_.size() + unreported_;
  const auto fast = std::ranges::upper_bound(recent_ms_, wait_ms / kSickDiskFactor) - recent_ms_.begin();
  // More than half of the other disks must be fast.
  return disks <= 1 || 2 * static_cast<std::size_t>(fast) > disks - 1;
}

bool SlowDisks::may_be_sick(std::uint64_t wait_ms) const {
  const bool is_only_disk = recent_ms_.size() <= 1;  // then the median is its own wait
  return std::chrono::milliseconds(wait_ms) >= lease_ && (is_only_disk || wait_ms >= kSickDiskFactor * median_ms());
}

}  // namespace dht::cluster
