#include "node/session/sweeps/evictor.h"

#include <algorithm>
#include <chrono>
#include <cmath>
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
/// The hand's speed for an excess is limited, so that a primary whose entries are all in use keeps them.
constexpr double kCheckedPerExcessByte = 8;
constexpr double kLeastTurnsPerLease = 0.25;
/// A backup's report of a large excess must not empty the cache at once.
constexpr double kLargestPartPerLease = 0.5;
/// A node whose own partitions have less than this part of an even share of its limit evicts only if it is urgent.
constexpr double kLeastShare = 0.3;
/// A node's own partitions may always take its limit divided by this, which fits into its reserve.
constexpr std::uint64_t kKeptDivisor = 16;
/// Some milliseconds. The wait is bounded, because a handler in the other thread may wait for this one.
constexpr int kMostYields = 10'000;
constexpr Duration kMeasureInterval = std::chrono::milliseconds(10);

}  // namespace

Evictor::EvictingMembers Evictor::evicting_members() const {
  return {table_.map(), memory_.part_to_free(), memory_.parts_of_members()};
}

double Evictor::part_of(PartitionId partition, const EvictingMembers& members) const {
  const PartitionRecord& record = members.map->partitions[partition];
  if (record.primary != table_.self()) return 0;
  // An erase frees memory at every member that has a copy, so the largest fraction counts.
  double part = members.own_part;
  for (const MemoryLimit::MemberPart& member : members.others) {
    if (member.part > part && record.has_backup(member.node)) part = member.part;
  }
  return part;
}

void Evictor::note_write(PartitionId partition, std::uint64_t bytes) {
  if (memory_.part_to_free() == 0 && part_of(partition, evicting_members()) == 0) return;
  memory_.add_backlog(static_cast<std::int64_t>(bytes));
  primary_bytes_ += static_cast<std::int64_t>(bytes);
  last_written_ = partition;
  new_bytes_ += bytes;
}

void Evictor::make_room() {
  // Several small writes share one erase, which is replicated.
  if (new_bytes_ < memory_.eviction_step_bytes()) return;
  // Slow down a thread whose writes outrun the thread that evicts.
  for (int yields = 0; yields < kMostYields && memory_.urgent_bytes() != 0; ++yields) {
    if (const std::thread::id mover = mover_; mover == std::thread::id() || mover == std::this_thread::get_id()) break;
    std::this_thread::yield();
  }
  if (mover_.load() != std::thread::id()) return;
  HandTask task{.written_bytes = new_bytes_.exchange(0)};
  task.may_check_bytes = kCheckedPerWrittenByte * static_cast<double>(task.written_bytes);
  move_hand(evicting_members(), task, table_.lease() / 10);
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
  double check_bytes = 0;
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    const double part = part_of(partition, members);
    if (!has_excess(part)) continue;
    const std::uint64_t bytes = table_.with_slot(partition, [](const PartitionSlot& slot) {
      return slot.replica ? footprint_bytes(slot.replica->statistics()) : 0;
    });
    excess_bytes += static_cast<double>(bytes) * std::min(part, kLargestPartPerLease);
    check_bytes += static_cast<double>(bytes) * std::max(kCheckedPerExcessByte * part, kLeastTurnsPerLease);
  }
  // Do not carry a rest over: the next call measures the excess again.
  const double leases = 1.0 * elapsed / table_.lease();
  excess_.to_free_bytes = std::min(*excess_.to_free_bytes, 0.0) + excess_bytes * leases;
  excess_.may_check_bytes = std::min(excess_.may_check_bytes, 0.0) + check_bytes * leases;
  move_hand(members, excess_, kLongestEviction);
  return true;
}

void Evictor::measure_share(Instant now) {
  if (measured_at_ && now - *measured_at_ < kMeasureInterval) return;
  measured_at_ = now;
  primary_bytes_ = static_cast<std::int64_t>(footprint_bytes(table_.statistics()));
}

bool Evictor::has_small_share(const ClusterMap& map) const noexcept {
  const double even_share = static_cast<double>(memory_.max_bytes()) / map.replicas();
  return static_cast<double>(primary_bytes_) < kLeastShare * even_share && !memory_.has_full_members();
}

std::int64_t Evictor::due_bytes(const ClusterMap& map) {
  const auto urgent = static_cast<std::int64_t>(memory_.urgent_bytes());
  if (!has_small_share(map)) return std::max(memory_.backlog_bytes(), urgent);
  memory_.add_backlog(-memory_.backlog_bytes());
  return std::min(urgent, primary_bytes_ - static_cast<std::int64_t>(memory_.max_bytes() / kKeptDivisor));
}

Evictor::Step Evictor::check_partition(std::int64_t most_bytes, std::uint64_t least_bytes, Instant now) {
  Step step;
  table_.step(hand_, [&](PartitionSlot& slot, ReplicaActions& effects) {
    if (!table_.serves(slot, now) || slot.as_primary()->waits_for_storage()) return;
    const auto bytes = [&slot] { return static_cast<std::int64_t>(footprint_bytes(slot.replica->statistics())); };
    const std::int64_t before = bytes();
    if (before <= static_cast<std::int64_t>(least_bytes)) return;
    step.eviction = slot.as_primary()->evict(static_cast<std::size_t>(most_bytes), effects);
    // A storage that answers later has not erased anything yet, so assume that half of the entries go.
    step.freed_bytes =
        slot.as_primary()->waits_for_storage() ? (std::min(most_bytes, before) + 1) / 2 : before - bytes();
  });
  return step;
}

void Evictor::move_hand(const EvictingMembers& members, HandTask& task, Duration longest) {
  if (std::thread::id nobody; !mover_.compare_exchange_strong(nobody, std::this_thread::get_id())) return;
  const auto release = [](std::atomic<std::thread::id>* mover) { *mover = std::thread::id(); };
  const std::unique_ptr<std::atomic<std::thread::id>, decltype(release)> moving(&mover_, release);
  const Instant began = table_.now();
  measure_share(began);
  if (task.to_free_bytes && has_small_share(*members.map)) return;
  for (PartitionId passed = 0; passed < table_.size() * PartitionStorage::kMostPassesWithoutUse;) {
    const std::int64_t wanted =
        task.to_free_bytes ? static_cast<std::int64_t>(std::ceil(*task.to_free_bytes)) : due_bytes(*members.map);
    // A second turn could evict the entry that was just written. Only a write that would else be refused needs it.
    const bool may_turn = passed < table_.size() ||
                          (task.written_bytes != 0 && memory_.is_eviction_behind() && memory_.urgent_bytes() != 0);
    if (wanted <= 0 || task.may_check_bytes <= 0 || !may_turn) return;
    Step step;
    if (part_of(hand_, members) > 0) {
      const Instant now = table_.now();
      if (now - began > longest) return;
      step = check_partition(std::min(wanted, kCheckedTogether), hand_ == last_written_ ? task.written_bytes : 0, now);
    }
    task.may_check_bytes -= step.eviction.checked_bytes;
    primary_bytes_ -= step.freed_bytes;
    if (task.to_free_bytes) {
      *task.to_free_bytes -= static_cast<double>(step.freed_bytes);
    } else if (memory_.backlog_bytes() > 0) {  // an urgent eviction does not count for later writes
      memory_.add_backlog(-step.freed_bytes);
    }
    if (!step.eviction.ends_pass) continue;
    hand_ = (hand_ + 1) % table_.size();
    ++passed;
  }
}

}  // namespace dht::node
