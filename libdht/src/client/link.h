// Link: what a client knows about the server at one address, and about its connection to it.
//
// Thread rule: a plain value.
#pragma once

#include <cstddef>
#include <cstdint>

#include <dht/error.h>
#include <dht/scheduler.h>
#include <dht/transport.h>

namespace dht::client {

struct Link {
  enum class State : std::uint8_t {
    closed,
    greeting,  ///< the first request for routes is in flight
    ready,     ///< the server belongs to the client's cluster, and gets requests
    draining,  ///< gets no further request, and is closed when its writes have ended
  };

  Peer peer{};
  bool is_seed = false;
  State state = State::closed;

  // About the present connection.
  ConnectionId connection = 0;
  NodeId node{};
  bool is_node_ready = false;  ///< by the node's last reply with routes
  std::size_t in_flight = 0;
  std::uint64_t greeting = 0;  ///< the number of the first request for routes
  std::uint64_t probe = 0;     ///< the number of the request for routes that is in flight, or zero
  Instant probed_at{};
  Instant heard_at{};          ///< as exact as the calls of `ServerPool::check`
  bool has_new_input = false;  ///< since the last `ServerPool::check`

  // About the last failure.
  Status failure{};  ///< the message lacks its subject, as in "has refused the token"
  bool has_other_cluster = false;
  std::uint32_t failures = 0;  ///< in a row
  Instant retry_at{};
};

}  // namespace dht::client
