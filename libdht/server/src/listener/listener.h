// Listener: serves the connections of some ports, spread over several event loops.
//
// To end the server, stop the loops and call `stop_taking_requests`. Then destroy the objects that answer requests, and
// call `write_last_answers`. In this order no request reaches a destroyed object, and the last answers are still sent.
//
// Thread rule: call `stop_taking_requests` and `write_last_answers` only while no loop runs. All other methods may be
// called from any thread. Destroy the server after all objects that may still answer requests, and before the loops.
// The loops must have stopped.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <list>
#include <memory>
#include <vector>

#include <asio/io_context.hpp>

#include <dht/metrics.h>

#include "listener/bind.h"
#include "listener/worker.h"

namespace dhtd::listener {

struct ListenerPort {
  ListeningSockets sockets;
  /// Each function makes a protocol for one worker. A connection speaks the first protocol, unless another one
  /// recognizes its first byte.
  std::vector<std::function<std::unique_ptr<Protocol>()>> protocols;
};

class Listener {
 public:
  /// The sockets come from `bind_all` for the same `loops`. Each loop must run on one thread only. New connections
  /// wait until `start` is called. `access` and `activity` must outlive the listener.
  Listener(const std::vector<asio::io_context*>& loops, std::vector<ListenerPort> ports, ListenerOptions options,
           access::AccessControl& access, activity::Activity& activity, UpgradeHandler upgrade);
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  void start();
  /// Stops accepting connections, and closes each open connection once its requests are answered.
  void finish();
  /// True if all connections are closed and no new connections are accepted. Call this after `finish`.
  bool has_finished() const noexcept {
    return service_.accepting_workers.load(std::memory_order_relaxed) == 0 && connections() == 0;
  }
  /// See Worker::stop_taking_requests.
  void stop_taking_requests();
  /// Runs the loops on this thread until all answers are written and all connections are closed, but at most for
  /// `limit`.
  void write_last_answers(std::chrono::milliseconds limit);
  std::size_t connections() const noexcept { return service_.connections.taken(); }
  /// Adds the CPU time of each step of the workers.
  void add_step_times_to(dht::DurationHistogram& sum) const {
    for (const Worker& worker : workers_)
      sum.add(worker.step_times());
  }
  std::size_t clients() const noexcept { return service_.clients.taken(); }

 private:
  SharedWorkerState service_;
  std::list<Worker> workers_;
};

}  // namespace dhtd::listener
