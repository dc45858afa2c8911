// AcceptedConnection: a connection that a peer opened to this node. It answers the handshake, waits until the peer's
// older connection for the same lane has ended, and then receives requests and sends replies. While too many replies
// wait to be sent, it reads no requests.
//
// Only the peer's Hello tells the lane. A connection of the control lane then passes its socket on to a new connection
// on `TcpTransportOptions::control_loop`.
//
// Thread rule: as for PeerConnection. `start`, `reply` and `give_way` may be called from any thread, `start` only once.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <dht/function.h>

#include "net/peer_connection.h"
#include "wire/handshake.h"

namespace dht::net {

class AcceptedConnections;

class AcceptedConnection final : public PeerConnection {
 public:
  AcceptedConnection(std::shared_ptr<TransportContext> context, std::shared_ptr<AcceptedConnections> links, LinkId id,
                     asio::ip::tcp::socket socket);

  /// What an HTTP server has done with the socket: see TcpTransport::adopt.
  struct Prelude {
    bool has_request = false;
    std::string received{};
    std::unique_ptr<TlsSession> tls{};
    bool has_moved = false;  ///< a connection on another loop has answered the request
  };

  /// Begins the handshake.
  void start(Prelude prelude);
  /// True if the peer may connect without proving a secret. Constant.
  bool is_trusted_by_address() const noexcept;
  /// See Transport::reply. Call this only after `AcceptedConnections::admit`.
  std::error_code reply(const Frame& frame);
  /// Ends this connection, because the peer has opened a newer one for the same lane. Then calls `done` on this
  /// connection's strand.
  void give_way(Function<void()> done);

  LinkId id() const noexcept { return info_.link; }
  /// What this node knows about the peer. It is constant after `AcceptedConnections::admit`.
  const LinkInfo& info() const noexcept { return info_; }

 private:
  enum class Phase : std::uint8_t { first_byte, request, hello, moving, confirm, proof, waiting, open, refused };

  bool consume_input() override;
  void after_write() override;
  void after_flush() override;
  void after_end(std::error_code reason) override;
  void log(LogLevel level, std::string_view what) override;

  void take_first_byte();
  void take_request();
  void take_hello();
  wire::HandshakeResult access_verdict(const wire::Hello& hello) const;
  void answer(const wire::Hello& hello, std::string_view payload);
  void take_confirm();
  void take_proof();
  void wait_for_predecessor();
  void refuse(std::string_view why, LogLevel level = LogLevel::warning);
  void predecessor_gone();
  void leave_table();

  const std::shared_ptr<AcceptedConnections> links_;
  LinkInfo info_;
  asio::ip::tcp::endpoint remote_;  ///< 0.0.0.0 if the peer was gone at once
  Address advertised_;              ///< by the peer
  Phase phase_ = Phase::first_byte;
  bool paused_ = false;  ///< too many replies wait, so no requests are read
  bool has_moved_ = false;
  std::string hello_;  ///< while the connection is moving: the frame that its successor must answer
  std::uint64_t nonce_ = 0;
  std::vector<Function<void()>> successors_;  ///< functions to call when this connection has ended
};

}  // namespace dht::net
