// ClusterSession: eviction. In a cluster with WhenFull::evict each full member reports what fraction of its entries
// must be checked. Each primary checks this fraction of the entries that the member has a copy of, and evicts what
// nobody has read since the last check (CLOCK). So an entry stays equally long at every primary if nobody reads it.
//
// One CLOCK hand moves through all partitions of which this node is the primary. There is no quota of bytes to free per
// partition, because a partition may have only entries that are in use.

#include <algorithm>
#include <chrono>
#include <optional>
#include <vector>

#include "node/session/session.h"

namespace dht::node {
namespace {

/// The bytes of entries that are checked while the lock of their partition is held.
constexpr std::size_t kCheckedTogether = 16 * 1024;
/// How long the strand may evict before it does other work.
constexpr Duration kLongestEviction = std::chrono::milliseconds(5);
/// While over half of the memory reserve is in use, `evict` may check this extra fraction of the entries. With a larger
/// fraction, entries that are in use would be checked again before their next read.
constexpr double kUrgentPart = 1.0 / 16;

}  // namespace

/// Spreads the checks of the reported fraction over half a lease. Other members learn up to half a lease later that
/// there is room again. If they checked the whole fraction in each interval until then, they would empty the table.
bool ClusterSession::evict(Instant now) {
  const std::vector<MemoryLimit::MemberPart> members = parts_.memory->parts_of_members();
  const double own_part = parts_.memory->part_to_check();
  if (when_full_ != WhenFull::evict || (own_part == 0 && members.empty())) {
    last_eviction_.reset();
    bytes_to_check_ = 0;
    return false;
  }
  const ClusterMapPtr map = this->map();
  const Duration half_lease = std::chrono::milliseconds(map->settings.lease_ms) / 2;
  const Duration elapsed = std::min(now - last_eviction_.value_or(now), half_lease);
  last_eviction_ = now;
  // An erase frees memory at every member that has a copy, so the largest fraction counts.
  const auto part_of = [&](PartitionId partition) {
    const PartitionRecord& record = map->partitions[partition];
    if (record.primary != parts_.self) return 0.0;
    double part = own_part;
    for (const MemoryLimit::MemberPart& member : members) {
      if (member.part > part && record.has_backup(member.node)) part = member.part;
    }
    return part;
  };
  const double share = static_cast<double>(elapsed.count()) / static_cast<double>(half_lease.count());
  double urgent_bytes = 0;
  for (PartitionId partition = 0; partition < partitions_; ++partition) {
    const double part = part_of(partition);
    if (part == 0) continue;
    std::lock_guard lock(slot(partition).mutex);
    if (!slot(partition).replica) continue;
    const auto bytes = static_cast<double>(slot(partition).replica->statistics().bytes);
    bytes_to_check_ += bytes * part * share;
    urgent_bytes += bytes * kUrgentPart;
  }
  for (PartitionId passed = 0; passed < partitions_;) {
    const bool is_urgent = bytes_to_check_ + urgent_bytes > 0 && parts_.memory->must_evict_now();
    if (bytes_to_check_ <= 0 && !is_urgent) break;
    if (parts_.scheduler->now() - now > kLongestEviction) break;
    replica::Replica::Eviction step{.ends_pass = true};
    if (part_of(next_to_evict_) > 0) {
      const double most = std::min(std::max(bytes_to_check_, 0.0) + (is_urgent ? urgent_bytes : 0) + 1,
                                   static_cast<double>(kCheckedTogether));
      step = evict_in(slot(next_to_evict_), static_cast<std::size_t>(most), now);
      bytes_to_check_ -= step.checked_bytes;
    }
    if (!step.ends_pass) continue;
    next_to_evict_ = (next_to_evict_ + 1) % partitions_;
    ++passed;
  }
  // Do not carry unchecked bytes over: the next call measures the memory again. Of the bytes that were checked in
  // excess, at most kCheckedTogether count for the next call.
  bytes_to_check_ = std::clamp(bytes_to_check_, -static_cast<double>(kCheckedTogether), 0.0);
  return true;
}

replica::Replica::Eviction ClusterSession::evict_in(PartitionSlot& slot, std::size_t most_bytes, Instant now) {
  replica::ReplicaActions effects;
  replica::Replica::Eviction step{.ends_pass = true};
  {
    std::lock_guard lock(slot.mutex);
    if (!serves(slot, now)) return step;
    step = slot.replica->evict(most_bytes, effects);
    conclude_step(slot, effects);
  }
  answer(effects);
  return step;
}

}  // namespace dht::node
