// AcceptedConnections: the connections that peers opened to this node.
//
// Thread rule: every method may be called from any thread.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <tuple>
#include <unordered_map>

#include <dht/transport.h>

#include "base/striped.h"
#include "net/accepted_connection.h"
#include "net/transport_context.h"

namespace dht::net {

class AcceptedConnections : public std::enable_shared_from_this<AcceptedConnections> {
 public:
  /// `on_peer` is called for each node that has completed a handshake, from any thread.
  AcceptedConnections(std::shared_ptr<TransportContext> context, Function<void(NodeId)> on_peer)
      : context_(std::move(context)), on_peer_(std::move(on_peer)) {}

  /// Takes over a new socket and begins the handshake. After `stop`, closes the socket instead.
  void add(asio::ip::tcp::socket socket, AcceptedConnection::Prelude prelude);
  /// Call this after the handshake. Returns the older connection of the same peer and lane, or null. The older
  /// connection must have ended before the new one delivers frames. Returns null for a guest, which may connect to
  /// several addresses of this node at the same time.
  std::shared_ptr<AcceptedConnection> admit(const std::shared_ptr<AcceptedConnection>& connection);
  /// Returns the connection if `admit` was called for it, otherwise null.
  std::shared_ptr<AcceptedConnection> find(LinkId id) const;
  void erase(const LinkInfo& info);
  /// Ends all connections. Afterwards `add` closes each new socket.
  void stop();

 private:
  using Opener = std::tuple<NodeId, Lane, bool>;
  static Opener opener_of(const LinkInfo& info) { return {info.node, info.lane, static_cast<bool>(info.cluster)}; }

  struct Entry {
    std::shared_ptr<AcceptedConnection> connection;
    bool admitted = false;
  };

  const std::shared_ptr<TransportContext> context_;
  Function<void(NodeId)> on_peer_;
  mutable base::StripedMutex mutex_;
  bool stopped_ = false;
  LinkId last_id_ = 0;
  std::unordered_map<LinkId, Entry> entries_;
  std::map<Opener, LinkId> newest_;
  std::set<LinkId> unauthenticated_;  ///< see TcpTransportOptions::max_unauthenticated
};

}  // namespace dht::net
