#include "simulated_syncer.h"

#include <system_error>
#include <utility>

namespace dht::testing {

void SimulatedSyncer::submit(storage::BatchNumber batch, storage::SyncQueue::Done done) {
  waiting_.add(batch, std::move(done));
  // The sync begins in a task of its own, so other changes of this moment join the batch.
  if (!std::exchange(is_busy_, true)) calls_.answer_after(Duration{0}, [this] { sync(); });
}

void SimulatedSyncer::sync() {
  if (!device_.is_in_use()) return;
  write_batch();
  progress_.begin_sync();
  device_.flush(log_.written(), [this](std::error_code error) {
    if (!error) progress_.end_sync();
    waiting_.complete(progress_.synced(), error);
    is_busy_ = !waiting_.empty();
    if (is_busy_) sync();
  });
}

}  // namespace dht::testing
