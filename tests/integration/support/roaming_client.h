// RoamingClient: a client thread that behaves like usual HTTP clients. It keeps its connections open. If a node refuses
// a connection, or closes an open one before any byte of an answer, the client asks another node. Every other error is
// a failure.
//
// Thread rule: made, stopped and asked by one thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "support/http_client.h"

namespace dht::integration {

class RoamingClient {
 public:
  /// Writes, reads and deletes keys of its own through any of the nodes.
  RoamingClient(int number, std::vector<Endpoint> nodes);
  ~RoamingClient() { stop(); }

  /// Ends the thread. Returns the first failure or wrong answer; empty if there was none.
  std::string stop();
  /// What the table must hold of its keys; after `stop`.
  const std::map<std::string, std::string>& expected() const { return expected_; }
  /// True after a fault, too.
  bool has_stopped() const noexcept { return stopping_; }
  std::uint64_t operations() const { return operations_; }
  /// How often a request was sent to another node instead.
  std::uint64_t moved_on() const { return moved_on_; }

 private:
  void run();
  std::string step();
  Response request(std::string_view method, const std::string& key, const std::string& value);
  std::optional<Response> try_at(std::size_t node, std::string_view method, const std::string& key,
                                 const std::string& value);

  const int number_;
  const std::vector<Endpoint> nodes_;
  std::mt19937_64 random_;
  std::map<std::size_t, HttpClient> connections_;
  std::map<std::string, std::string> expected_;
  std::string trouble_;
  std::atomic<std::uint64_t> operations_{0};
  std::atomic<std::uint64_t> moved_on_{0};
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace dht::integration
