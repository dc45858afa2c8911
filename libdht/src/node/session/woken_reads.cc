#include "node/session/woken_reads.h"

#include <algorithm>
#include <utility>

namespace dht::node {

bool WokenReads::Batch::answer_slice() {
  const std::size_t end = std::min(reads.size(), answered + kSliceReads);
  for (std::size_t bytes = 0; answered < end && bytes < kSliceBytes; ++answered) {
    bytes += reads[answered].shared_value->size();
    std::exchange(reads[answered], {}).answer();
  }
  return answered < reads.size();
}

void WokenReads::answer(std::vector<Read>& reads) {
  std::vector<Read> woken;
  std::size_t bytes = 0;
  for (Read& read : reads) {
    if (read.shared_value && (woken.empty() || woken.back().shared_value != read.shared_value))
      bytes += read.shared_value->size();
    read.shared_value ? woken.push_back(std::move(read)) : read.answer();
  }
  if (!woken.empty()) advance({.reads = std::move(woken), .memory = memory_.take(bytes)});
}

void WokenReads::advance(Batch batch) {
  while (batch.answer_slice()) {
    if (defer(batch)) return;
  }
}

bool WokenReads::defer(Batch& batch) {
  const base::Lock lock(mutex_);
  if (is_closed_ || !batch.memory) return false;
  if (batches_.empty()) post_turn();
  batches_.push_back(std::move(batch));
  return true;
}

void WokenReads::post_turn() {
  strand_.post([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->take_turn();
  });
}

void WokenReads::take_turn() {
  Batch batch;
  {
    const base::Lock lock(mutex_);
    if (batches_.empty()) return;
    batch = std::move(batches_.front());
    batches_.pop_front();
    if (!batches_.empty()) post_turn();
  }
  advance(std::move(batch));
}

void WokenReads::close() {
  std::deque<Batch> left;
  {
    const base::Lock lock(mutex_);
    is_closed_ = true;
    left.swap(batches_);
  }
  for (Batch& batch : left)
    advance(std::move(batch));
}

}  // namespace dht::node
