// OpenedConnection: a connection that this node opens to a peer. It exists from the first frame queued for the peer
// until the connection ends. It looks up the peer's address, connects, does the handshake, and then sends frames and
// receives replies.
//
// If the addresses of the peer's name fail or are slow, a second socket tries the peer's source address
// (source_addresses.h). The first socket that connects gets the usual handshake, which checks name and identity.
//
// A guest connection also repeats an unanswered attempt on a further socket. A stopping or booting peer drops the first
// packet, and TCP repeats that only after a second, but the peer's next process must be greeted at once.
// A repetition lasts for 100 ms, so on slower links only the first attempt can succeed.
//
// Thread rule: as for PeerConnection. `start` may be called from any thread, once.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <system_error>

#include <asio/steady_timer.hpp>

#include <dht/function.h>

#include "net/name_resolver.h"
#include "net/peer_connection.h"
#include "net/source_addresses.h"

namespace dht::net {

class OpenedConnection final : public PeerConnection {
 public:
  using Clock = std::chrono::steady_clock;
  /// Called once, on the connection's strand, when the connection has ended.
  using EndHandler = Function<void(OpenedConnection&, std::error_code reason)>;

  struct Target {
    ConnectionId id = 0;
    Peer peer{};
    Lane lane = Lane::control;
    bool was_failing = false;  ///< the previous attempt failed: log a new failure at level debug
    std::size_t first = 0;     ///< which of the addresses behind the name is tried first, counted in a circle
  };

  OpenedConnection(std::shared_ptr<TransportContext> context, const asio::any_io_executor& executor, Target target,
                   EndHandler on_end);

  void start();
  const Target& target() const noexcept { return target_; }
  /// The time at which the handshake was complete; nullopt before. Call this on the strand only.
  std::optional<Clock::time_point> opened_at() const noexcept { return opened_at_; }
  /// The version that the handshake has chosen; zero before. May be called from any thread.
  std::uint16_t protocol() const noexcept { return protocol_; }

 private:
  enum class Phase : std::uint8_t { connecting, greeting, hello, proof, open };

  bool consume_input() override;
  void read_failed(std::error_code error) override;
  void after_end(std::error_code reason) override;
  void tls_failed(std::string_view reason) override;
  void log(LogLevel level, std::string_view what) override;

  void set_connect_deadline();
  void resolve();
  void on_resolved(const NameResolver::Answer& answer);
  void try_others_later();
  bool connect_to_last_known();
  /// Tries the addresses in turn. `failed` of them have been tried.
  void connect(std::size_t failed = 0);
  void repeat_attempt();
  void on_attempt_ended(std::error_code error);
  const asio::ip::address& tried_address() const;
  void connect_to_source();
  void on_source_connected(std::error_code error);
  /// The addresses of the name have failed.
  void fail_unless_source_connects(std::error_code error);
  void fail_to_connect();
  /// Returns `reason` if `TransportReceiver::on_broken` allows it for this connection, or else Errc::unreachable.
  std::error_code for_guest(std::errc reason) const;
  template <typename Handler>
  void begin_connect(asio::ip::tcp::socket& socket, const asio::ip::address& address, Handler handler);
  void shake_hands();
  void take_greeting();
  void take_hello_reply();
  void take_proof();
  void complete_handshake();
  void on_peer_without_tls();
  void fail(std::error_code reason, std::string_view why);
  LogLevel failure_level() const;

  const Target target_;
  EndHandler on_end_;
  NameResolver::RequestId look_up_request_ = 0;
  asio::steady_timer look_up_timer_;
  NameResolver::Addresses addresses_;              ///< empty until this node begins to connect
  std::optional<SourceAddresses::Source> source_;  ///< set from its trial until the right node answers
  asio::ip::tcp::socket source_socket_;            ///< open while it connects
  std::error_code name_error_;                     ///< set when the addresses of the name have failed
  bool was_refused_ = false;                       ///< by one of the addresses
  bool was_unanswered_ = false;                    ///< the same
  asio::ip::tcp::socket repeating_socket_;         ///< open while it connects
  std::size_t failed_addresses_ = 0;
  std::uint64_t attempt_ = 0;     ///< changes when an attempt begins or ends, so that only one of its sockets counts
  std::uint64_t repetition_ = 0;  ///< changes whenever `repeating_socket_` is opened
  Phase phase_ = Phase::connecting;
  bool tries_tls_ = security().tls != nullptr;
  std::string hello_;
  std::atomic<std::uint16_t> protocol_ = 0;
  std::optional<Clock::time_point> opened_at_;
};

}  // namespace dht::net
