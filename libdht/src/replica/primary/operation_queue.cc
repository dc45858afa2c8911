#include "replica/primary/operation_queue.h"

namespace dht::replica {

void OperationQueue::wait(std::string_view key, Task task, ReplicaActions& effects) {
  const bool must_pass_gate = key.empty() || occupied_ || !gate_.empty();
  const auto found = must_pass_gate ? keys_.end() : keys_.find(key);
  if (found != keys_.end()) return found->second.waiting.push_back(std::move(task));
  gate_.push_back({std::string(key), std::move(task)});
  run(effects);
}

void OperationQueue::occupy(std::string_view key) {
  DHT_ASSERT(!occupied_);
  if (key.empty()) {
    DHT_ASSERT(keys_.empty());
    occupied_ = true;
    return;
  }
  auto found = keys_.find(key);
  if (found == keys_.end()) found = keys_.emplace(key, KeyState{}).first;
  DHT_ASSERT(!found->second.occupied);
  found->second.occupied = true;
}

void OperationQueue::run(ReplicaActions& effects) {
  if (running_) return;
  running_ = true;
  for (;;) {
    if (!ready_.empty()) {
      Queue& queue = *ready_.front();
      ready_.pop_front();
      run_one_of(queue, effects);
    } else if (!open_gate(effects)) {
      break;
    }
  }
  running_ = false;
}

void OperationQueue::run_one_of(Queue& queue, ReplicaActions& effects) {
  Task task = std::move(queue.second.waiting.front());
  queue.second.waiting.pop_front();
  task(effects);
  pass_on(queue);
}

void OperationQueue::pass_on(Queue& queue) {
  if (queue.second.occupied) return;
  if (queue.second.waiting.empty()) {
    keys_.erase(keys_.find(queue.first));
  } else {
    ready_.push_back(&queue);
  }
}

/// If the first task of `gate_` may begin, runs it or queues it at its key. Otherwise returns false. `ready_` must be
/// empty.
bool OperationQueue::open_gate(ReplicaActions& effects) {
  if (gate_.empty() || occupied_) return false;
  if (gate_.front().key.empty() && !keys_.empty()) return false;
  QueuedOperation first = std::move(gate_.front());
  gate_.pop_front();
  if (first.key.empty()) {
    first.task(effects);
    return true;
  }
  Queue& queue = *keys_.try_emplace(std::move(first.key)).first;
  queue.second.waiting.push_back(std::move(first.task));
  if (!queue.second.occupied && queue.second.waiting.size() == 1) ready_.push_back(&queue);
  return true;
}

}  // namespace dht::replica
