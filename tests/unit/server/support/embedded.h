// Helpers for tests of whole servers in this process, on loopback.
#pragma once

#include <chrono>
#include <string>

#include <asio/connect.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>

#include <dht/server.h>

#include "../../../integration/support/deadline.h"

namespace dhtd::testing {

/// The lease must not end by accident on a busy machine.
inline dht::ServerOptions small_server() {
  return {.host = "127.0.0.1", .port = 0, .partitions = 16, .lease = std::chrono::seconds(3), .threads = 2};
}

/// Returns false if the condition does not hold within a minute.
template <typename Condition>
bool comes_true(Condition condition) {
  return dht::integration::eventually(condition, std::chrono::minutes(1));
}

/// Sends the bytes on a new connection, and returns all that arrives until the server closes it.
inline std::string talk_to(const dht::Address& server, const std::string& bytes) {
  asio::io_context loop;
  asio::ip::tcp::socket socket(loop);
  socket.connect({asio::ip::make_address(server.host), server.port});
  asio::write(socket, asio::buffer(bytes));
  std::string answer;
  std::error_code end;
  asio::read(socket, asio::dynamic_buffer(answer), end);
  return answer;
}

/// `request` is a method and a target, such as "GET /kv/a". `fields` has complete lines.
inline std::string fetch(const dht::Server& server, const std::string& request, const std::string& body = "",
                         const std::string& fields = "") {
  return talk_to(server.address(), request + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" + fields +
                                       "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
}

}  // namespace dhtd::testing
