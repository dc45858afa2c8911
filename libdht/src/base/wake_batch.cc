#include "base/wake_batch.h"

#include <utility>

namespace dht::base {
namespace {

WakeBatch*& wake_batch_of_thread() noexcept {
  thread_local WakeBatch* batch = nullptr;
  return batch;
}

}  // namespace

WakeBatch::WakeBatch() noexcept : outer_(std::exchange(wake_batch_of_thread(), this)) {}

WakeBatch::~WakeBatch() {
  wake_batch_of_thread() = outer_;
  for (Function<void()>& wake : wakes_)
    wake();
}

void WakeBatch::add(Function<void()> wake) {
  WakeBatch* const batch = wake_batch_of_thread();
  batch != nullptr ? batch->wakes_.push_back(std::move(wake)) : wake();
}

}  // namespace dht::base
