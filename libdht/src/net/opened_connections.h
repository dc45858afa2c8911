// OpenedConnections: the connections that this node opened, one for each peer and lane. It also enforces a pause after
// each failed attempt to connect.
//
// Thread rule: every method may be called from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <random>
#include <shared_mutex>
#include <system_error>
#include <unordered_map>
#include <vector>

#include <asio/io_context.hpp>

#include <dht/transport.h>

#include "base/striped.h"
#include "net/opened_connection.h"
#include "net/transport_context.h"

namespace dht::net {

class OpenedConnections : public std::enable_shared_from_this<OpenedConnections> {
 public:
  OpenedConnections(std::shared_ptr<TransportContext> context, std::vector<asio::io_context*> loops);

  SendResult send(const Peer& peer, Lane lane, const Frame& frame);
  std::uint16_t protocol_of(const Peer& peer, Lane lane) const;
  bool is_congested(const Peer& peer, Lane lane) const;
  void disconnect(const Peer& peer);
  /// Allows the next attempt to connect to `node` at once, because that node has just connected to this one.
  void end_backoff(NodeId node);
  /// Ends all connections, and refuses later frames.
  void stop();

 private:
  using Clock = OpenedConnection::Clock;
  using ConnectionPtr = std::shared_ptr<OpenedConnection>;

  /// Finds a Key without a copy of the peer's host.
  struct KeyView {
    const Peer& peer;
    Lane lane;
  };
  struct Key {
    Peer peer;
    Lane lane = Lane::control;
    bool operator==(const Key&) const = default;
    bool operator==(KeyView other) const noexcept { return lane == other.lane && peer == other.peer; }
  };
  struct KeyHash {
    using is_transparent = void;
    std::size_t operator()(KeyView key) const noexcept;
    std::size_t operator()(const Key& key) const noexcept { return (*this)(KeyView{key.peer, key.lane}); }
  };
  struct Slot {
    ConnectionPtr connection{};
    std::uint32_t failures = 0;  ///< failed attempts in a row
    /// All failed attempts. Each one lets the next attempt begin with another address of the peer's name: one address
    /// may drop all packets, so that no time is left for the others.
    std::size_t all_failures = 0;
    Clock::time_point not_before{};  ///< the earliest time of the next attempt
  };

  ConnectionPtr find(KeyView key) const;
  /// Returns the connection, and opens it if there is none. If it may not be opened now, sets `error` and returns null.
  ConnectionPtr find_or_open(const Key& key, std::error_code& error);
  ConnectionPtr make_connection(const Key& key, const Slot& slot);
  void ended(OpenedConnection& connection, std::error_code reason);
  void set_backoff(Slot& slot, const OpenedConnection& ended);
  void forget_idle_slots();

  const std::shared_ptr<TransportContext> context_;
  const std::vector<asio::io_context*> loops_;
  mutable base::StripedMutex mutex_;
  bool stopped_ = false;
  std::size_t next_loop_ = 0;
  ConnectionId last_id_ = 0;
  std::minstd_rand jitter_{std::random_device{}()};
  std::unordered_map<Key, Slot, KeyHash, std::equal_to<>> slots_;
};

}  // namespace dht::net
