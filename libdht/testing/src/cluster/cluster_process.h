// Cluster::Process: one process of a node, with the node's parts. Calls to the node wait here while it is paused.
//
// Thread rule: that of the cluster.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>

#include <dht/function.h>
#include <dht/node.h>
#include <dht/testing/cluster.h>

#include "client_port.h"

namespace dht::testing {

class Cluster::Process {
 public:
  /// Gets null if the process ended before the call.
  using Call = Function<void(Node*)>;

  /// `disk` is null if the cluster is not durable.
  Process(Cluster& cluster, std::uint64_t seed, const Address& address, SimulatedDisk* disk);
  /// Destroys the node, then makes the waiting calls with null.
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  /// Makes node `number`.
  void start(std::size_t number, NodeOptions options, const Partitioner* partitioner, ProcessHook& hook);

  ManualScheduler& scheduler() noexcept { return scheduler_; }
  Node& node() noexcept { return *node_; }
  bool is_paused() const { return scheduler_.is_paused(); }
  /// Makes the call at once, or after the pause.
  void call(Call call);
  void resume();

 private:
  void take_waiting();

  ManualScheduler scheduler_;
  std::unique_ptr<ClientPort> transport_;
  SimulatedDisk* const disk_;
  std::unique_ptr<Storage> storage_;
  std::shared_ptr<void> decorators_;  ///< what the hook returned
  std::unique_ptr<Node> node_;        ///< destroyed first: it uses the parts
  std::deque<Call> waiting_;
};

}  // namespace dht::testing
