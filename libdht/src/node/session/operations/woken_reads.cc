#include "node/session/operations/woken_reads.h"

#include <utility>

namespace dht::node {

void WokenReads::answer(std::span<Read> reads) {
  base::RingQueue<Read> woken;
  std::size_t bytes = 0;
  for (Read& read : reads) {
    if (read.shared_value && (woken.empty() || woken.back().shared_value != read.shared_value))
      bytes += read.shared_value->size();
    if (read.operation != 0 && !read.outcome.error) operations_.lift_deadline(read.operation);
    read.shared_value ? woken.push_back(std::move(read)) : read.answer();
  }
  if (!woken.empty()) advance({std::move(woken), memory_.take(bytes)});
}

void WokenReads::advance(Batch batch) {
  while (!batch.reads.empty()) {
    for (std::size_t count = 0, bytes = 0; !batch.reads.empty() && count < kSliceReads && bytes < kSliceBytes;
         ++count) {
      Read read = std::move(batch.reads.front());
      batch.reads.pop_front();
      if (read.operation != 0 && !operations_.visit(read.operation, [](Operation&) {})) continue;
      bytes += read.shared_value->size();
      read.answer();
    }
    const base::Lock lock(mutex_);
    if (is_closed_ || batch.reads.empty()) continue;
    if (batches_.empty()) post_turn();
    return batches_.push_back(std::move(batch));
  }
}

void WokenReads::post_turn() {
  strand_.post([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->advance(self->take_next());
  });
}

WokenReads::Batch WokenReads::take_next() {
  const base::Lock lock(mutex_);
  if (batches_.empty()) return {};
  Batch batch = std::move(batches_.front());
  batches_.pop_front();
  if (!batches_.empty()) post_turn();
  return batch;
}

void WokenReads::close() {
  is_closed_ = true;
  for (Batch batch = take_next(); !batch.reads.empty(); batch = take_next())
    advance(std::move(batch));
}

}  // namespace dht::node
