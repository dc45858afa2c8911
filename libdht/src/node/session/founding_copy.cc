#include "node/session/founding_copy.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "base/accounting/pacer.h"
#include "replica/copies.h"

namespace dht::node {
namespace {

constexpr Duration kLookAgain = std::chrono::milliseconds(5);
constexpr Duration kLongestWaitForRoom = std::chrono::seconds(30);

}  // namespace

void FoundingCopy::start(Function<void()> done) {
  done_ = std::move(done);
  copy_next();
}

/// Begins the partitions one after the other. If a partition has entries to copy, starts the copy and returns.
/// `finish_copy` then continues with the next partition.
void FoundingCopy::copy_next() {
  while (partition_ < table_.size()) {
    bool is_busy = false;
    PartitionStorage* const from = left_.table().with_slot(partition_, [&](PartitionSlot& slot) {
      // The replica may still be primary: the leave may be confirmed before the map with the hand-over comes.
      const bool is_primary = slot.has_role(replica::Role::primary);
      is_busy = is_primary && !slot.replica->is_idle();
      if (is_primary && !is_busy) RetainedCopies::keep(slot);
      clock_ = slot.kept ? slot.kept_clock : 0;
      return slot.kept.get();
    });
    const std::uint64_t bytes = from != nullptr ? footprint_bytes(from->statistics()) : 0;
    if (is_busy || waits_for_room(bytes)) {
      timer_ = strand_.call_later(kLookAgain, [this] { copy_next(); });
      return;
    }
    if (from == nullptr) {
      begin_serving(nullptr);
      continue;
    }
    to_ = table_.open_storage(partition_);
    const auto resume = [this, &scheduler = strand_](Function<void()> step) {
      scheduler.post([this, step = std::move(step)]() mutable { pause_before(std::move(step)); });
    };
    resumed_at_ = strand_.now();
    return replica::copy_as_marked(
        *from, *to_, left_.cluster(), resume,
        [this, resume](std::error_code error) { resume([this, error] { finish_copy(error); }); },
        [this](std::uint64_t chunk_bytes) {
          unpaced_bytes_ += chunk_bytes;
          return is_force_removed_ || has_room(chunk_bytes, cluster::CopyPurpose::rescue);
        });
  }
  if (left_out_ != 0 && log_) {
    log_(LogLevel::warning,
         fmt::format("this node keeps no whole copy of {} partitions of its former cluster, because its disk "
                     "has no room for them. The cluster's entries are not affected",
                     left_out_));
  }
  end();
}

/// Like a copy for a learner, this one rests twice as long as it has worked, within a limit.
void FoundingCopy::pause_before(Function<void()> step) {
  constexpr Duration kLongestCountedChunk = std::chrono::milliseconds(50);
  const std::uint64_t bytes = std::exchange(unpaced_bytes_, 0);
  if (!is_paced_ || bytes == 0) return step();
  Duration pause = 2 * std::min(strand_.now() - resumed_at_, kLongestCountedChunk);
  if (const std::uint64_t rate = bytes_per_s_(); rate != 0) pause = std::max(pause, base::time_at_rate(bytes, rate));
  timer_ = strand_.call_later(pause, [this, step = std::move(step)]() mutable {
    resumed_at_ = strand_.now();
    step();
  });
}

bool FoundingCopy::has_room(std::uint64_t bytes, cluster::CopyPurpose purpose) const {
  return !table_.is_durable() || bytes <= cluster::room_bytes(left_.memory().space(), purpose);
}

/// A disk may lack the room for all entries twice. The copied originals are then dropped early, although a crash before
/// the end loses their copies. A disk frees the room only after a while.
bool FoundingCopy::waits_for_room(std::uint64_t bytes) {
  if (has_room(bytes, is_force_removed_ ? cluster::CopyPurpose::rescue : cluster::CopyPurpose::rebalance)) {
    if (bytes != 0) waits_since_.reset();
    return false;
  }
  if (!std::exchange(has_dropped_followers_, true)) left_.retained().drop_followers();
  if (!waits_since_) waits_since_ = strand_.now();
  const bool is_overdue = strand_.now() - *waits_since_ >= kLongestWaitForRoom;
  if (!is_force_removed_) {
    for (; first_undropped_ < partition_; ++first_undropped_)
      left_.retained().drop_kept(first_undropped_);
    return !is_overdue;
  }
  if (is_overdue && log_) {
    waits_since_.reset();
    log_(LogLevel::error,
         "this force-removed node refuses requests, because its disk has no room to rewrite its entries. All of them "
         "are kept. Enlarge the disk, or move the data directory aside and start the node with an empty one");
  }
  return true;
}

void FoundingCopy::finish_copy(std::error_code error) {
  if (error == Errc::out_of_memory) {
    ++left_out_;
  } else if (error && log_) {
    log_(LogLevel::error, fmt::format("partition {}: the copy kept from the former cluster is incomplete: {}",
                                      partition_, error.message()));
  }
  if (!table_.is_durable()) left_.retained().drop_kept(partition_);
  begin_serving(std::move(to_));
  copy_next();
}

void FoundingCopy::begin_serving(std::unique_ptr<PartitionStorage> storage) {
  std::unique_ptr<Replica> replica = table_.make_replica(partition_, std::move(storage));
  const PartitionRecord record = table_.map()->partitions[partition_];
  table_.step(partition_++, [&](PartitionSlot& slot, ReplicaActions& effects) {
    replica->raise_clock(clock_);
    slot.replica = std::move(replica);
    slot.replica->serve(record, effects);
  });
}

/// Ends the founding when all partitions serve, because a crash then loses nothing.
void FoundingCopy::end() {
  if (table_.serves_all()) return std::exchange(done_, nullptr)();
  timer_ = strand_.call_later(kLookAgain, [this] { end(); });
}

}  // namespace dht::node
