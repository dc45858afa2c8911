// OperationQueue: decides which operation may use the storage now. This matters only if storage calls complete later.
//
// Operations on one key run in order of arrival, one at a time. Operations on other keys do not wait for them. An
// operation on the whole partition (`kWholePartition` instead of a key) begins when no operation waits for the storage.
// Later operations wait until it is done.
//
// A task is called when its turn comes. If its storage call completes inline, the task ends and the queue records
// nothing. If the call completes later, the task calls `occupy`. The task continues inside `continue_with`, where it
// may occupy the key again. Tasks run from a loop, never inside each other, so a long queue needs no deep stack.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include <dht/function.h>

#include "base/assert.h"
#include "base/ring_queue.h"
#include "replica/replica_actions.h"

namespace dht::replica {

/// With this hash, a map with string keys can look up a string_view.
struct StringHash {
  using is_transparent = void;
  std::size_t operator()(std::string_view key) const noexcept { return std::hash<std::string_view>{}(key); }
};

/// Stands for all keys of a partition. No entry has an empty key.
inline constexpr std::string_view kWholePartition{};

class OperationQueue {
 public:
  using Task = Function<void(ReplicaActions&)>;

  /// True if an operation on `key` may use the storage at once.
  bool is_free(std::string_view key) const noexcept {
    if (occupied_ || !gate_.empty()) return false;
    return keys_.empty() || (!key.empty() && keys_.find(key) == keys_.end());
  }
  /// True if no operation runs or waits.
  bool is_idle() const noexcept { return is_free(kWholePartition); }

  /// Runs `task` when `key` is free, perhaps at once.
  void wait(std::string_view key, Task task, ReplicaActions& effects);

  /// Notes that the operation on `key` waits for the storage.
  void occupy(std::string_view key);
  /// Call it when the storage has completed. Runs `body`. If `body` does not occupy the key again, the key's next
  /// operation runs.
  template <typename Body>
  void continue_with(std::string_view key, ReplicaActions& effects, Body body) {
    if (key.empty()) return continue_all(effects, std::move(body));
    const auto found = keys_.find(key);
    DHT_ASSERT(found != keys_.end() && found->second.occupied);
    Queue& queue = *found;  // stays valid while `body` runs, but the bytes of `key` may not
    queue.second.occupied = false;
    run_guarded(body);
    pass_on(queue);
    run(effects);
  }

 private:
  struct KeyState {
    bool occupied = false;
    base::RingQueue<Task> waiting;
  };
  using Keys = std::unordered_map<std::string, KeyState, StringHash, std::equal_to<>>;
  using Queue = Keys::value_type;
  /// An operation on the whole partition, or one that waits until such an operation is done.
  struct QueuedOperation {
    std::string key;
    Task task;
  };

  template <typename Body>
  void continue_all(ReplicaActions& effects, Body body) {
    DHT_ASSERT(occupied_);
    occupied_ = false;
    run_guarded(body);
    run(effects);
  }
  template <typename Body>
  void run_guarded(Body& body) {
    DHT_ASSERT(!running_);
    running_ = true;
    body();
    running_ = false;
  }
  void run(ReplicaActions& effects);
  void run_one_of(Queue& queue, ReplicaActions& effects);
  bool open_gate(ReplicaActions& effects);
  void pass_on(Queue& queue);

  Keys keys_;                              ///< keys with an operation that waits for the storage, or for its turn
  base::RingQueue<Queue*> ready_;          ///< keys that are not occupied and have waiting tasks; empty between steps
  base::RingQueue<QueuedOperation> gate_;  ///< in order of arrival
  bool occupied_ = false;                  ///< an operation on the whole partition waits for the storage
  bool running_ = false;
};

}  // namespace dht::replica
