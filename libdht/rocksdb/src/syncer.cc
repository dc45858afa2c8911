#include "syncer.h"

#include <system_error>
#include <utility>

#include "base/threads.h"

namespace dht::rocks {

Syncer::Syncer(Database& database, OpenBatch& batches)
    : database_(database), batches_(batches), thread_(base::start_thread([this] { run(); })) {}

Syncer::~Syncer() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

void Syncer::submit(OpenBatch::Number batch, Done done) {
  {
    const std::lock_guard lock(mutex_);
    waiting_.add(batch, std::move(done));
  }
  changed_.notify_all();
}

void Syncer::run() {
  storage::SyncQueue requests;
  std::unique_lock lock(mutex_);
  for (;;) {
    const auto has_news = [this] { return stopping_ || !waiting_.empty(); };
    requests.empty() ? changed_.wait(lock, has_news) : void(changed_.wait_for(lock, kTryWriteAgainAfter, has_news));
    if (stopping_) return;
    requests.take_all_from(waiting_);
    lock.unlock();
    serve(requests);
    lock.lock();
  }
}

/// Leaves the requests whose batch RocksDB does not take yet. They must not delay the others.
void Syncer::serve(storage::SyncQueue& requests) {
  batches_.write_all();
  if (!database_.failure().failed() && database_.synced() < database_.written()) database_.sync();
  const std::error_code error = database_.failure().failed() ? database_.failure().code() : std::error_code();
  requests.complete(database_.synced(), error);
}

}  // namespace dht::rocks
