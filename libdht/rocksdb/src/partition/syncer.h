// Syncer: makes writes durable. One batch and one sync of the log serve all requests that wait. Requests that come
// during a sync wait for the next sync.
//
// If many requests wait, two threads take turns. While one syncs, the other completes the last requests, and inserts
// the next changes.
//
// Thread rule: may be used from any thread. `done` is called on one of the syncer's threads, but never on both at once.
// It must not block, because the messages of the earlier handlers wait for it.
#pragma once

#include <array>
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
  /// For fewer, the second thread costs more in context switches than it saves.
  static constexpr std::size_t kRequestsForSecondThread = 64;

  void run();
  void serve(storage::SyncQueue& requests);
  void stop() noexcept;

  Database& database_;
  OpenBatch& batches_;
  std::mutex mutex_;
  std::condition_variable changed_;
  storage::SyncQueue waiting_;
  int busy_threads_ = 0;     ///< each of them looks at `waiting_` before it sleeps
  bool is_claimed_ = false;  ///< a thread is about to take `waiting_`
  bool stopping_ = false;
  std::mutex syncing_;  ///< taken before `mutex_` and `completing_`
  std::mutex completing_;
  std::array<std::thread, 2> threads_;
};

}  // namespace dht::rocks
