#include "node/session/evictor.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <memory>

namespace dht::node {
namespace {

/// The bytes of entries that are checked while the lock of their partition is held.
constexpr std::int64_t kCheckedTogether = 16 * 1024;
/// How long the strand may evict before it does other work.
constexpr Duration kLongestEviction = std::chrono::milliseconds(5);
/// A write checks at most this many times its own bytes. So the hand passes all entries several times before the writes
/// have filled the reserve, which is enough even if all entries were in use.
constexpr double kCheckedPerWrittenByte = 64;
/// A member of release 0.2.0 reports a multiple of its excess, which must not empty the cache.
constexpr double kLargestPartPerLease = 0.5;
/// A node whose own partitions have less than this part of an even share of its entries evicts only if it is urgent.
constexpr double kLeastShare = 0.8;
/// A node's own partitions may always take its limit divided by this, which fits into its reserve.
constexpr std::uint64_t kKeptDivisor = 16;
constexpr Duration kMeasureInterval = std::chrono::milliseconds(10);

}  // namespace

Evictor::EvictingMembers Evictor::evicting_members() const {
  return {table_.map(), parts_.memory.part_to_free(), parts_.memory.parts_of_members()};
}

double Evictor::part_of(PartitionId partition, const EvictingMembers& members) const {
  const PartitionRecord& record = members.map->partitions[partition];
  if (record.primary != parts_.self) return 0;
  // An erase frees memory at every member that has a copy, so the largest fraction counts.
  double part = members.own_part;
  for (const MemoryLimit::MemberPart& member : members.others) {
    if (member.part > part && record.has_backup(member.node)) part = member.part;
  }
  return part;
}

void Evictor::note_write(PartitionId partition, std::uint64_t bytes) {
  if (parts_.memory.part_to_free() == 0 && part_of(partition, evicting_members()) == 0) return;
  parts_.memory.add_backlog(static_cast<std::int64_t>(bytes));
  primary_bytes_ += static_cast<std::int64_t>(bytes);
  last_written_ = partition;
  new_bytes_ += bytes;
}

void Evictor::make_room() {
  // Several small writes share one erase, which is replicated.
  if (new_bytes_ < parts_.memory.eviction_step_bytes() || is_moving_) return;
  move_hand(evicting_members(), new_bytes_.exchange(0), table_.lease() / 10);
}

bool Evictor::evict(Instant now) {
  const EvictingMembers members = evicting_members();
  const auto has_excess = [](double part) { return part > MemoryLimit::kPartWithoutExcess; };
  if (!has_excess(members.own_part) &&
      std::ranges::none_of(members.others, has_excess, &MemoryLimit::MemberPart::part)) {
    last_eviction_.reset();
    return false;
  }
  const Duration elapsed = std::min(now - last_eviction_.value_or(now), table_.lease() / 2);
  last_eviction_ = now;
  double excess_bytes = 0;
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    const double part = part_of(partition, members);
    if (!has_excess(part)) continue;
    const std::uint64_t bytes = table_.with_slot(partition, [](const PartitionSlot& slot) {
      return slot.replica ? MemoryLimit::bytes_of_entries(slot.replica->statistics()) : 0;
    });
    excess_bytes += static_cast<double>(bytes) * std::min(part, kLargestPartPerLease);
  }
  // Add nothing while the hand is behind: the next call measures the excess again.
  if (parts_.memory.backlog_bytes() < kCheckedTogether)
    parts_.memory.add_backlog(1 + static_cast<std::int64_t>(excess_bytes * (1.0 * elapsed / table_.lease())));
  move_hand(members, 0, kLongestEviction);
  return true;
}

void Evictor::measure_shares(Instant now) {
  if (measured_at_ && now - *measured_at_ < kMeasureInterval) return;
  measured_at_ = now;
  StorageStatistics as_primary;
  StorageStatistics as_backup;
  table_.for_each_slot([&](PartitionId, const PartitionSlot& slot) {
    if (slot.replica) (slot.has_role(Replica::Role::primary) ? as_primary : as_backup) += slot.replica->statistics();
  });
  primary_bytes_ = static_cast<std::int64_t>(MemoryLimit::bytes_of_entries(as_primary));
  backup_bytes_ = static_cast<std::int64_t>(MemoryLimit::bytes_of_entries(as_backup));
}

std::int64_t Evictor::wanted_bytes(const ClusterMap& map) {
  MemoryLimit& memory = parts_.memory;
  const std::int64_t own = primary_bytes_;
  const auto urgent = static_cast<std::int64_t>(memory.urgent_bytes());
  const double even_share = static_cast<double>(own + backup_bytes_) / map.settings.replicas;
  if (backup_bytes_ == 0 || static_cast<double>(own) >= kLeastShare * even_share)
    return std::max(memory.backlog_bytes(), urgent);
  memory.add_backlog(-memory.backlog_bytes());
  return std::min(urgent, own - static_cast<std::int64_t>(memory.max_bytes() / kKeptDivisor));
}

void Evictor::move_hand(const EvictingMembers& members, std::uint64_t written_bytes, Duration longest) {
  if (is_moving_.exchange(true)) return;
  const std::unique_ptr<std::atomic<bool>, decltype([](std::atomic<bool>* flag) { *flag = false; })> moving(
      &is_moving_);
  MemoryLimit& memory = parts_.memory;
  const Instant began = parts_.scheduler.now();
  measure_shares(began);
  double most_checked_bytes = written_bytes == 0 ? std::numeric_limits<double>::infinity()
                                                 : kCheckedPerWrittenByte * static_cast<double>(written_bytes);
  for (PartitionId passed = 0; passed <= table_.size() * PartitionStorage::kMostPassesWithoutUse;) {
    const std::int64_t wanted = wanted_bytes(*members.map);
    if (wanted <= 0 || most_checked_bytes <= 0) return;
    Replica::Eviction step{.ends_pass = true};
    if (part_of(hand_, members) > 0) {
      const Instant now = parts_.scheduler.now();
      if (now - began > longest) return;
      std::int64_t freed = 0;
      table_.step(hand_, [&](PartitionSlot& slot, ReplicaActions& effects) {
        if (!table_.serves(slot, now) || slot.replica->waits_for_storage()) return;
        const std::uint64_t before = MemoryLimit::bytes_of_entries(slot.replica->statistics());
        // The hand may make several turns in a small cache, and a write must not evict its own entry.
        if (before <= (hand_ == last_written_ ? written_bytes : 0)) return;
        const std::int64_t most = std::min(wanted, kCheckedTogether);
        step = slot.replica->evict(static_cast<std::size_t>(most), effects);
        // A storage that answers later has not erased anything yet, so assume that half of the entries go.
        freed = slot.replica->waits_for_storage()
                    ? (std::min(most, static_cast<std::int64_t>(before)) + 1) / 2
                    : static_cast<std::int64_t>(before - MemoryLimit::bytes_of_entries(slot.replica->statistics()));
      });
      most_checked_bytes -= step.checked_bytes;
      primary_bytes_ -= freed;
      // An entry may be larger than the backlog. The rest counts for later writes, unless the eviction was urgent.
      if (memory.backlog_bytes() > 0) memory.add_backlog(-freed);
    }
    if (!step.ends_pass) continue;
    hand_ = (hand_ + 1) % table_.size();
    ++passed;
  }
}

}  // namespace dht::node
