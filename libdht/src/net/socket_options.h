// The socket options of connections between peers.
//
// Thread rule: functions on the caller's socket.
#pragma once

#include <chrono>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

namespace dht::net {

/// Makes the socket send small frames without delay. Makes it report after about `dead_after` that the peer is gone,
/// even if nothing is being sent. Skips options that the system does not have.
void set_peer_socket_options(asio::ip::tcp::socket& socket, std::chrono::milliseconds dead_after);

/// Limits the segments of both directions to a size that passes a path with a wrong MTU. The socket must be open, and
/// not yet connected.
void use_small_segments(asio::ip::tcp::socket& socket);

/// Moves a connected socket to another loop.
asio::ip::tcp::socket move_to(asio::io_context& loop, asio::ip::tcp::socket socket);

}  // namespace dht::net
