#include "membership/durable_record.h"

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
                             Function<std::string()> encode)
    : strand_(strand), encode_(std::move(encode)), stored_(open(storage, place)) {}

DurableRecord::~DurableRecord() = default;

void DurableRecord::when_durable(Function<void()> then) {
  if (!is_durable() || durable_ == version_) return then();
  waiting_.emplace_back(version_, std::move(then));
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
  if (!is_writing_ && due_ > durable_) write();
}

void DurableRecord::stop() {
  waiting_.clear();
  try_again_.reset();
  delay_.reset();
}

/// Writes the newest bytes. `sync` waits for the `apply`, too. An error that comes later is ignored here: then the
/// whole storage has failed, and tells the node itself.
void DurableRecord::write() {
  is_writing_ = true;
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
  is_writing_ = false;
  if (due_ > durable_) write();
  while (!waiting_.empty() && waiting_.front().first <= durable_) {
    auto then = std::move(waiting_.front().second);
    waiting_.pop_front();
    then();
  }
}

}  // namespace dht::cluster
