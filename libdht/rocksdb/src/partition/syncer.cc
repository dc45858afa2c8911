#include "partition/syncer.h"

#include <system_error>
#include <utility>

#include "base/threads.h"
#include "base/wake_batch.h"

namespace dht::rocks {

Syncer::Syncer(Database& database, OpenBatch& batches) : database_(database), batches_(batches) {
  try {
    for (std::thread& thread : threads_)
      thread = base::start_thread("dht-sync", [this] { run(); });
  } catch (...) {
    stop();
    throw;
  }
}

Syncer::~Syncer() { stop(); }

void Syncer::stop() noexcept {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  for (std::thread& thread : threads_) {
    if (thread.joinable()) thread.join();
  }
}

void Syncer::submit(OpenBatch::Number batch, Done done) {
  std::unique_lock lock(mutex_);
  waiting_.add(batch, std::move(done));
  const bool is_news = !is_claimed_ && waiting_.size() == (busy_threads_ == 0 ? 1 : kRequestsForSecondThread);
  lock.unlock();
  if (is_news) changed_.notify_one();
}

void Syncer::run() {
  storage::SyncQueue requests;
  std::unique_lock lock(mutex_);
  for (;;) {
    const auto has_news = [this] { return stopping_ || (!waiting_.empty() && !is_claimed_); };
    requests.empty() ? changed_.wait(lock, has_news) : void(changed_.wait_for(lock, kTryWriteAgainAfter, has_news));
    if (stopping_) return;
    is_claimed_ = true;
    ++busy_threads_;
    lock.unlock();
    serve(requests);
    lock.lock();
    --busy_threads_;
  }
}

/// Leaves the requests whose batch RocksDB does not take yet. They must not delay the others.
void Syncer::serve(storage::SyncQueue& requests) {
  std::unique_lock syncing(syncing_, std::try_to_lock);
  if (!syncing) {
    batches_.write_all();
    syncing.lock();
  }
  {
    const std::lock_guard lock(mutex_);
    if (stopping_) return;
    requests.take_all_from(waiting_);
    is_claimed_ = false;
  }
  batches_.write_all(SyncNumber::append);  // only once for each sync, see `kMostNumbersOfOneSync`
  if (!database_.failure().failed() && database_.synced() < database_.written()) database_.sync();
  const std::error_code error = database_.failure().failed() ? database_.failure().code() : std::error_code();
  const OpenBatch::Number synced = database_.synced();
  const std::lock_guard completing(completing_);
  syncing.unlock();
  const base::WakeBatch wakes;
  requests.complete(synced, error);
}

}  // namespace dht::rocks
