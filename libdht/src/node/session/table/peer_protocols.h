// PeerProtocols: `Transport::protocol_of` for one lane, fast enough for each write. It remembers the peers that speak
// the newest version.
//
// Thread rule: may be used from any thread. If a race keeps an outdated entry, the old peer closes the connection at
// the first new message, which removes the entry.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>

#include <dht/transport.h>

#include "wire/handshake.h"

namespace dht::node {

class PeerProtocols {
 public:
  PeerProtocols(Transport& transport, Lane lane) noexcept : transport_(transport), lane_(lane) {}

  /// The oldest version that a node speaks, if the transport does not tell.
  std::uint16_t of(const Peer& peer) {
    if (place_of(peer.node) == peer.node.value) return wire::kProtocolVersion;
    const std::uint16_t protocol = transport_.protocol_of(peer, lane_);
    if (protocol == wire::kProtocolVersion) place_of(peer.node) = peer.node.value;
    return std::max(protocol, wire::kMinProtocolVersion);
  }
  /// Call this when a connection has ended: the peer may return with another release.
  void forget(NodeId node) noexcept { place_of(node) = 0; }

 private:
  std::atomic<std::uint64_t>& place_of(NodeId node) noexcept { return newest_[node.value % newest_.size()]; }

  Transport& transport_;
  const Lane lane_;
  std::array<std::atomic<std::uint64_t>, 512> newest_{};
};

}  // namespace dht::node
