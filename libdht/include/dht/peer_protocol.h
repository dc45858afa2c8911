// The bytes with which two nodes begin a connection, before the first frame. These bytes are valid HTTP, so nodes and
// HTTP clients can share one port. A node accepts no other bytes. An HTTP server in front of a node recognizes such a
// request by its path and its `Upgrade` field, and passes the socket to `TcpTransport::adopt` (dht/asio.h). See
// libdht/doc/internals/wire_format.md.
//
// Thread rule: constants.
#pragma once

#include <string_view>

namespace dht {

/// The path of the GET request with which a node opens a connection to another node.
inline constexpr std::string_view kPeerPath = "/dht/peer";
/// The value of the `Upgrade` field in the request for `kPeerPath`.
inline constexpr std::string_view kPeerUpgrade = "dht/1";
/// All bytes that the node that opens a connection sends before its first frame.
inline constexpr std::string_view kPeerRequest =
    "GET /dht/peer HTTP/1.1\r\nHost: dht\r\nConnection: Upgrade\r\nUpgrade: dht/1\r\n\r\n";
/// All bytes that the node that accepts a connection sends before its first frame.
inline constexpr std::string_view kPeerResponse =
    "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: dht/1\r\n\r\n";

}  // namespace dht
