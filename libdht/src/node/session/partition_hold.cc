#include "node/session/partition_hold.h"

#include <algorithm>
#include <utility>

namespace dht::node {

void PartitionHold::handle(const request::Hold& request, Handler handler) {
  if (request.releases) {
    if (request.id != id_) return handler(Errc::not_applied, {});
    if (!end_timer_) {
      next_length_ = std::clamp<Duration>(2 * (strand_.now() - began_), kUsualHold, kLongestHold);
      return handler(Errc::not_applied, {});
    }
    handler({}, confirm());
    return end();
  }
  if (end_timer_) return handler(Errc::conflict, {});
  id_ = request.id;
  waiting_ = std::move(handler);
  table_.set_held(true);
  began_ = strand_.now();
  end_timer_ = strand_.call_later(std::exchange(next_length_, kUsualHold), [this] { end(); });
  answer_when_still();
}

/// Operations that have begun may still wait for the storage, and then change entries.
void PartitionHold::answer_when_still() {
  bool is_still = true;
  still_.clear();
  table_.for_each_slot([&](PartitionId partition, const PartitionSlot& slot) {
    if (!slot.replica || !slot.replica->is_serving()) return;
    is_still = is_still && !slot.as_primary()->waits_for_storage();
    still_.push_back({partition, slot.replica->primary_term(), slot.replica->position()});
  });
  if (is_still) return std::exchange(waiting_, nullptr)({}, {});
  still_.clear();
  look_timer_ = strand_.call_later(std::chrono::milliseconds(1), [this] { answer_when_still(); });
}

/// Without a lease, another node may have taken the partitions over.
std::vector<PartitionStamp> PartitionHold::confirm() {
  std::vector<PartitionStamp> stamps;
  const Instant now = table_.now();
  if (!table_.holds_lease(now)) return stamps;
  for (const Standstill& was : still_) {
    table_.with_slot(was.partition, [&](PartitionSlot& slot) {
      Replica* const replica = slot.replica.get();
      if (replica == nullptr || !replica->is_serving() || replica->primary_term() != was.term ||
          replica->position() != was.position)
        return;
      stamps.push_back({was.partition, replica->journal().advance(table_.journal_time(slot.revision, now))});
    });
  }
  return stamps;
}

void PartitionHold::end() {
  if (!std::exchange(end_timer_, nullptr)) return;
  look_timer_.reset();
  still_.clear();
  table_.set_held(false);
  expiry_.look_again();  // the sweep has skipped the held partitions
  table_.rerun_all_parked();
  if (waiting_) std::exchange(waiting_, nullptr)(Errc::not_applied, {});
}

}  // namespace dht::node
