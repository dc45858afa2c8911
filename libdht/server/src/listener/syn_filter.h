// drop_syns: stops new connections to a listening socket before it is closed. Closing the socket resets all connections
// that are not accepted yet, also those that arrive between the last accept and the close.
//
// Thread rule: call it from the acceptor's thread.
#pragma once

#include <asio/ip/tcp.hpp>

namespace dhtd::listener {

/// Makes the kernel ignore clients that begin to connect to this socket. Connections that have already begun continue.
/// An ignored client tries again by itself, on Linux after a second. If the socket is closed at that time, the client
/// is refused. If the system has no such filter, this function does nothing.
void drop_syns(asio::ip::tcp::acceptor& acceptor) noexcept;

}  // namespace dhtd::listener
