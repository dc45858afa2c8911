#include "membership/store/durable_record.h"

#include <algorithm>
#include <chrono>

namespace dht::cluster {
namespace {

constexpr Duration kWriteAgain = std::chrono::milliseconds(100);

std::unique_ptr<PartitionStorage> open(Storage* storage, const StoredPartitionId& place) {
  if (storage == nullptr || !storage->is_durable()) return nullptr;
  return storage->open(place.cluster, place.partition);
}

}  // namespace

DurableRecord::DurableRecord(Storage* storage, const StoredPartitionId& place, Scheduler& strand,
                             Function<std::string()> encode, Function<void()> on_stored)
    : strand_(strand), encode_(std::move(encode)), on_stored_(std::move(on_stored)), stored_(open(storage, place)) {}

DurableRecord::~DurableRecord() = default;

void DurableRecord::when_durable(Function<void()> then) {
  if (!is_durable() || durable_ == version_) return then();
  waiting_[++last_waiter_] = {.version = version_, .then = std::move(then)};
}

void DurableRecord::when_durable_or_after(Duration patience, Function<void()> then) {
  const bool is_late = writing_since_ && strand_.now() - *writing_since_ >= patience;
  if (!is_durable() || durable_ == version_ || is_late) return then();
  when_durable(std::move(then));
  waiting_[last_waiter_].timeout = strand_.call_later(patience, [this, number = last_waiter_] {
    // The extracted waiter owns this timer, and destroys this lambda at the end of the statement.
    waiting_.extract(number).mapped().then();
  });
}

void DurableRecord::note_change(Duration delay) {
  if (!is_durable()) return;
  ++version_;
  if (delay == Duration{0}) return end_delay();
  if (!delay_) delay_ = strand_.call_later(delay, [this] { end_delay(); });
}

void DurableRecord::end_delay() {
  delay_.reset();
  due_ = version_;
  if (!writing_since_ && due_ > durable_) write();
}

Duration DurableRecord::usual_write_time() const {
  auto times = write_times_;
  std::ranges::sort(times);
  return times[times.size() / 2];
}

void DurableRecord::stop() {
  waiting_.clear();
  try_again_.reset();
  delay_.reset();
}

/// Writes the newest bytes. `sync` waits for the `apply`, too. An error that comes later is ignored here: then the
/// whole storage has failed, and tells the node itself.
void DurableRecord::write() {
  if (!writing_since_) writing_since_ = strand_.now();
  auto written = stored_->apply({}, encode_(), [](StorageWriteResult) {});
  if (!written || !written->error) {
    written = stored_->sync(SyncPurpose::role, [this, version = version_](StorageWriteResult later) {
      if (!later.error) strand_.post([this, version] { on_written(version); });
    });
  }
  if (!written) return;
  if (!written->error) return on_written(version_);
  // Try again later: the failed call has changed nothing, and there may be enough memory then.
  try_again_ = strand_.call_later(kWriteAgain, [this] { write(); });
}

void DurableRecord::on_written(std::uint64_t version) {
  durable_ = version;
  *std::shift_left(write_times_.begin(), write_times_.end(), 1) = strand_.now() - *writing_since_;
  writing_since_.reset();
  if (on_stored_) on_stored_();
  if (due_ > durable_) write();
  while (!waiting_.empty() && waiting_.begin()->second.version <= durable_)
    waiting_.extract(waiting_.begin()).mapped().then();
}

}  // namespace dht::cluster
