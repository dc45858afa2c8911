#include "storage/sync_queue.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dht::storage {

void SyncQueue::add(BatchNumber batch, Done done) { requests_.push_back({batch, std::move(done)}); }

void SyncQueue::take_all_from(SyncQueue& other) {
  std::ranges::move(other.requests_, std::back_inserter(requests_));
  other.requests_.clear();
}

void SyncQueue::complete(BatchNumber synced, std::error_code error) {
  const auto is_over = [&](const Request& request) { return error || request.batch <= synced; };
  for (Request& request : requests_) {
    if (is_over(request)) request.done(error);
  }
  std::erase_if(requests_, is_over);
}

}  // namespace dht::storage
