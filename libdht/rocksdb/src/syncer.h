// Syncer: makes writes durable. One batch and one sync of the log serve all requests that wait. Requests that come
// during a sync wait for the next sync.
//
// Thread rule: may be used from any thread. `done` is called on the syncer's thread.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "database.h"
#include "open_batch.h"
#include "storage/sync_queue.h"

namespace dht::rocks {

class Syncer {
 public:
  using Done = storage::SyncQueue::Done;

  Syncer(Database& database, OpenBatch& batches);
  /// Waits for a running sync. Drops requests for the next sync, without calling `done`.
  ~Syncer();
  Syncer(const Syncer&) = delete;
  Syncer& operator=(const Syncer&) = delete;

  /// Calls `done` when all batches up to `batch` are durable. `done` gets an error if the storage has failed.
  void submit(OpenBatch::Number batch, Done done);

 private:
  void run();
  void serve(storage::SyncQueue& requests);

  Database& database_;
  OpenBatch& batches_;
  std::mutex mutex_;
  std::condition_variable changed_;
  storage::SyncQueue waiting_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace dht::rocks
