// CheckedClient: a client thread that writes, reads and deletes its own keys. No other client writes them, so it knows
// the right answer to each request.
//
// Thread rule: `CheckedClient` is constructed, stopped and asked by one thread. `ServingNodes` may be used by any.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <shared_mutex>
#include <string>
#include <thread>
#include <vector>

#include "support/http_client.h"

namespace dht::integration {

/// The nodes that clients may use at the moment. A node that is alone has a table of its own, which clients of the
/// cluster must not use.
class ServingNodes {
 public:
  explicit ServingNodes(std::vector<Endpoint> nodes);

  std::size_t size() const { return nodes_.size(); }
  /// Returns once no request that was begun at the node is under way.
  void suspend(std::size_t node);
  void resume(std::size_t node);
  /// Calls `use(index, endpoint)` with a random node in service. The node stays in service during the call.
  template <typename Use>
  void with_some_node(std::mt19937_64& random, Use&& use) {
    for (;;)
      if (with_node(random() % nodes_.size(), use)) return;
  }
  /// The same with this node. Returns false without a call if the node is not in service.
  template <typename Use>
  bool with_node(std::size_t index, Use&& use) {
    Serving& node = *nodes_[index];
    const std::shared_lock lock(node.mutex, std::try_to_lock);
    if (!lock.owns_lock() || !node.serving) return false;
    use(node.index, node.endpoint);
    return true;
  }

 private:
  struct Serving {
    std::size_t index;
    Endpoint endpoint;
    std::shared_mutex mutex;
    bool serving = true;
  };
  std::vector<std::unique_ptr<Serving>> nodes_;
};

class CheckedClient {
 public:
  /// Works on keys "client<number>-...", as fast as answers come.
  CheckedClient(int number, ServingNodes& nodes, std::size_t keys = 200);
  ~CheckedClient();

  /// Ends the thread. Returns the first wrong answer or error; empty if there was none.
  std::string stop();
  /// What the table must hold of this client's keys; after `stop`.
  const std::map<std::string, std::string>& expected() const { return expected_; }
  std::uint64_t operations() const { return operations_; }
  /// The longest that any answer took, in seconds; after `stop`.
  double slowest() const { return slowest_; }

 private:
  void run();
  std::string step(std::mt19937_64& random);
  std::string exchange(HttpClient& http, std::mt19937_64& random);

  const int number_;
  ServingNodes& nodes_;
  const std::size_t keys_;
  std::map<std::size_t, HttpClient> connections_;
  std::map<std::string, std::string> expected_;
  std::string trouble_;
  double slowest_ = 0;
  std::atomic<std::uint64_t> operations_{0};
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace dht::integration
