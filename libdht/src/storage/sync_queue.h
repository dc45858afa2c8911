// SyncQueue: the requests that wait until a batch is durable. RocksDB's storage and the simulated disk both use it.
//
// Thread rule: one object, one thread.
#pragma once

#include <cstddef>
#include <system_error>
#include <vector>

#include <dht/function.h>

#include "storage/log_progress.h"

namespace dht::storage {

class SyncQueue {
 public:
  /// Must not use the queue that calls it.
  using Done = Function<void(std::error_code)>;

  bool empty() const noexcept { return requests_.empty(); }
  std::size_t size() const noexcept { return requests_.size(); }
  void add(BatchNumber batch, Done done);
  void take_all_from(SyncQueue& other);
  /// Completes the requests for the batches up to `synced`. An error completes all requests.
  void complete(BatchNumber synced, std::error_code error);

 private:
  struct Request {
    BatchNumber batch = 0;
    Done done;
  };

  std::vector<Request> requests_;
};

}  // namespace dht::storage
