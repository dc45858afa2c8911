// ClientConnection: a client's TCP connection to one server, with TLS and the HTTP upgrade.
//
// Thread rule: `start`, `enqueue` and `close` may be called from any thread; all else runs on the connection's strand.
// Handlers in the io_context share the ownership, so a connection may outlive its transport.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <system_error>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>
#include <asio/strand.hpp>

#include <dht/error.h>
#include <dht/security.h>
#include <dht/transport.h>

#include "net/name_resolver.h"
#include "net/read_buffer.h"
#include "net/receiver_gate.h"

namespace dht::client {

/// What the connections of one transport share.
struct ConnectionContext {
  std::string token;
  std::shared_ptr<const TlsContext> tls;
  std::size_t max_queue_bytes = 0;
  net::ReceiverGate gate{};
  net::NameResolver resolver{net::NameResolver::system_look_up()};
};

class ClientConnection final : public std::enable_shared_from_this<ClientConnection> {
 public:
  enum class Queued : std::uint8_t { yes, overloaded, ended };

  /// If the host has several addresses, `rotation` selects the first one to try.
  ClientConnection(std::shared_ptr<ConnectionContext> context, asio::io_context& loop, Peer peer, ConnectionId id,
                   std::size_t rotation);

  ConnectionId id() const noexcept { return id_; }
  void start();
  Queued enqueue(Frame frame);
  /// Drops the frames that are not sent yet.
  void close();

 private:
  /// Makes a handler that runs `method` on the strand, unless the connection has ended.
  template <typename... Arguments>
  auto then(void (ClientConnection::*method)(Arguments...));
  void set_time_limit(std::chrono::milliseconds limit);
  void resolve();
  void on_resolved(const net::NameResolver::Answer& answer);
  void connect();
  void on_connected(std::error_code error);
  void on_time_limit(std::error_code cancelled);
  void read();
  void on_read(std::error_code error, std::size_t count);
  bool decrypt(std::string_view ciphertext);
  void take_upgrade_response(bool has_ended);
  void deliver_frames();
  void flush();
  void on_written(std::error_code error, std::size_t count);
  void end(const Status& cause);

  const std::shared_ptr<ConnectionContext> context_;
  const Peer peer_;
  const ConnectionId id_;
  const std::size_t rotation_;
  asio::strand<asio::io_context::executor_type> strand_;
  asio::ip::tcp::socket socket_;
  asio::steady_timer time_limit_;
  net::NameResolver::RequestId look_up_ = 0;
  net::NameResolver::Addresses addresses_;
  std::size_t failed_addresses_ = 0;
  std::unique_ptr<TlsSession> tls_;
  net::ReadBuffer input_;
  std::string writing_;
  bool is_writing_ = false;
  bool is_connected_ = false;
  bool has_heard_ = false;
  bool is_upgraded_ = false;
  bool has_ended_ = false;

  std::mutex mutex_;  // guards the members below
  std::string queue_;
  bool is_flush_due_ = false;  ///< `flush` will be called again
  bool refuses_frames_ = false;
};

}  // namespace dht::client
