#include "node/session/evictor.h"

#include <algorithm>
#include <chrono>
#include <vector>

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
bool Evictor::evict(Instant now) {
  const std::vector<MemoryLimit::MemberPart> members = parts_.memory.parts_of_members();
  const double own_part = parts_.memory.part_to_check();
  const ClusterMapPtr map = table_.map();
  if (map->settings.when_full != WhenFull::evict || (own_part == 0 && members.empty())) {
    last_eviction_.reset();
    bytes_to_check_ = 0;
    return false;
  }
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
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    const double part = part_of(partition);
    if (part == 0) continue;
    const double bytes = table_.with_slot(partition, [](const PartitionSlot& slot) {
      return slot.replica ? static_cast<double>(slot.replica->statistics().bytes) : 0;
    });
    bytes_to_check_ += bytes * part * share;
    urgent_bytes += bytes * kUrgentPart;
  }
  for (PartitionId passed = 0; passed < table_.size();) {
    const bool is_urgent = bytes_to_check_ + urgent_bytes > 0 && parts_.memory.must_evict_now();
    if (bytes_to_check_ <= 0 && !is_urgent) break;
    if (parts_.scheduler.now() - now > kLongestEviction) break;
    Replica::Eviction step{.ends_pass = true};
    if (part_of(hand_) > 0) {
      const double most = std::min(std::max(bytes_to_check_, 0.0) + (is_urgent ? urgent_bytes : 0) + 1,
                                   static_cast<double>(kCheckedTogether));
      table_.step(hand_, [&](PartitionSlot& slot, ReplicaActions& effects) {
        if (table_.serves(slot, now)) step = slot.replica->evict(static_cast<std::size_t>(most), effects);
      });
      bytes_to_check_ -= step.checked_bytes;
    }
    if (!step.ends_pass) continue;
    hand_ = (hand_ + 1) % table_.size();
    ++passed;
  }
  // Do not carry unchecked bytes over: the next call measures the memory again. Of the bytes that were checked in
  // excess, at most kCheckedTogether count for the next call.
  bytes_to_check_ = std::clamp(bytes_to_check_, -static_cast<double>(kCheckedTogether), 0.0);
  return true;
}

}  // namespace dht::node
