// Syncer: makes writes durable. One sync of the log serves all requests that wait. Requests that come during a sync
// wait for the next sync.
//
// Thread rule: may be used from any thread. `done` is called on the syncer's thread.
#pragma once

#include <condition_variable>
#include <mutex>
#include <system_error>
#include <thread>
#include <vector>

#include <dht/function.h>

#include "database.h"

namespace dht::rocks {

class Syncer {
 public:
  using Done = Function<void(std::error_code)>;

  explicit Syncer(Database& database);
  /// Waits for a running sync. Drops requests for the next sync, without calling `done`.
  ~Syncer();
  Syncer(const Syncer&) = delete;
  Syncer& operator=(const Syncer&) = delete;

  /// Calls `done` when all writes that returned before this call are durable. `done` gets an error if the storage has
  /// failed.
  void submit(Done done);

 private:
  void run();

  Database& database_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<Done> waiting_;
  bool stopping_ = false;
  std::thread thread_;
};

}  // namespace dht::rocks
