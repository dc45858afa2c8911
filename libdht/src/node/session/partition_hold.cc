#include "node/session/partition_hold.h"

#include <algorithm>
#include <utility>

namespace dht::node {

void PartitionHold::handle(const request::Hold& request, Handler handler) {
  if (request.releases) return release(request.id, std::move(handler));
  if (end_timer_ || (drain_.is_under_way() && (request.drains || request.id != id_)))
    return handler(Errc::conflict, {});
  if (request.drains) return drain(request.id, std::move(handler));
  // The drain has lasted long enough.
  if (drain_.is_under_way()) drain_length_ = std::max<Duration>(2 * (strand_.now() - began_), kUsualHold);
  id_ = request.id;
  waiting_ = std::move(handler);
  table_.set_held(true);
  drain_.end();
  began_ = strand_.now();
  end_timer_ = strand_.call_later(std::exchange(next_length_, kUsualHold), [this] { end(); });
  answer_when_still();
}

void PartitionHold::drain(std::uint64_t id, Handler handler) {
  id_ = id;
  began_ = strand_.now();
  const Duration length = std::min<Duration>(drain_length_, kLongestHold);
  drain_length_ = 2 * length;
  drain_.begin(length, [handler = std::move(handler)](std::error_code error) mutable { handler(error, {}); });
}

void PartitionHold::release(std::uint64_t id, Handler handler) {
  if (id != id_) return handler(Errc::not_applied, {});
  if (drain_.is_under_way()) {
    drain_.end();
    return handler(Errc::not_applied, {});
  }
  if (!end_timer_) {
    next_length_ = std::clamp<Duration>(2 * (strand_.now() - began_), kUsualHold, kLongestHold);
    return handler(Errc::not_applied, {});
  }
  handler({}, confirm());
  end();
}

/// Operations that have begun may still wait for the storage, and then change entries.
void PartitionHold::answer_when_still() {
  bool is_still = true;
  still_.clear();
  table_.for_each_slot([&](PartitionId partition, const PartitionSlot& slot) {
    if (!slot.replica || !slot.replica->is_serving()) return;
    is_still = is_still && !slot.as_primary()->waits_for_storage();
    if (slot.as_primary()->may_have_decisions()) return;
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
  drain_.end();
  if (!std::exchange(end_timer_, nullptr)) return;
  look_timer_.reset();
  still_.clear();
  table_.set_held(false);
  expiry_.look_again();  // the sweep has skipped the held partitions
  table_.rerun_all_parked();
  if (waiting_) std::exchange(waiting_, nullptr)(Errc::not_applied, {});
}

}  // namespace dht::node
