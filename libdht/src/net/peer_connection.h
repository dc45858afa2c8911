// PeerConnection: one TCP connection between two nodes, the base class for the opening and the accepting side. It
// parses received frames and sends queued frames.
//
// Implementations: OpenedConnection, AcceptedConnection.
//
// Thread rule: `enqueue`, `has_room`, `close_after_flush`, `retire` and `sever` may be called from any thread;
// everything else runs on the connection's strand. Handlers in the io_context share the ownership, so a connection may
// outlive its transport. Then it uses only objects that it owns or shares.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <asio/any_io_executor.hpp>
#include <asio/bind_executor.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include <dht/transport.h>

#include "base/accounting/time_slice.h"
#include "net/connection_strand.h"
#include "net/read_buffer.h"
#include "net/received_frames.h"
#include "net/secret_proof.h"
#include "net/send_queue.h"
#include "net/transport_context.h"
#include "net/watched_socket.h"
#include "wire/fragment.h"
#include "wire/frame.h"
#include "wire/handshake.h"

namespace dht::net {

/// The level at which both sides log a refused handshake. While nodes found, join or leave a cluster, some of them are
/// not in it yet. So that refusal is no warning.
inline LogLevel refusal_level(wire::HandshakeResult verdict) noexcept {
  return verdict == wire::HandshakeResult::wrong_cluster ? LogLevel::debug : LogLevel::warning;
}

class PeerConnection : public std::enable_shared_from_this<PeerConnection> {
 public:
  PeerConnection(const PeerConnection&) = delete;
  PeerConnection& operator=(const PeerConnection&) = delete;
  virtual ~PeerConnection() = default;

  enum class Queued : std::uint8_t {
    yes,  ///< the frame is queued, or dropped because the connection is closing (`after_end` follows)
    overloaded,
    retired,
  };
  Queued enqueue(const Frame& frame, Lane lane);
  /// True if the queue is empty, or if a quarter of it stays free after `bytes` more.
  bool has_room(std::size_t bytes) const noexcept;
  /// Sends everything that is queued, then ends the connection.
  void close_after_flush();
  /// From now on, `enqueue` refuses frames and returns `retired`.
  void retire();
  /// Ends the connection when the transport stops. The peer notices the end even if the strand never runs again.
  void sever();

 protected:
  using Milliseconds = std::chrono::milliseconds;

  PeerConnection(std::shared_ptr<TransportContext> context, asio::ip::tcp::socket socket);

  /// Parses the bytes in `input()`. Returns false if nothing more may be read before a call of `take_input`.
  virtual bool consume_input() = 0;
  virtual void after_write() {}
  /// Called when all output is written.
  virtual void after_flush() {}
  /// Called once, when the connection has ended.
  virtual void after_end(std::error_code reason) = 0;
  /// Ends the connection after a failed read. `error` is asio::error::eof if the peer has closed the connection.
  virtual void read_failed(std::error_code error);
  /// Ends the connection after an error of TLS.
  virtual void tls_failed(std::string_view reason);
  /// Logs a line that begins with the peer's address. May be called from any thread.
  virtual void log(LogLevel level, std::string_view what) = 0;

  /// From now on all bytes go through `tls`, unless it is null.
  void set_tls(std::unique_ptr<TlsSession> tls) noexcept { tls_ = std::move(tls); }
  void set_version(std::uint16_t version) noexcept { version_ = version; }
  /// True if the handshake has chosen a version that the cluster does not allow any more.
  bool is_outdated() const noexcept { return version_ < context_->least_protocol(); }
  bool has_tls() const noexcept { return tls_ != nullptr; }
  bool has_peer_spoken_tls() const noexcept { return has_peer_spoken_tls_; }
  /// Appends the plaintext to `input()`. Returns false after it has called `tls_failed`.
  bool decrypt(std::string_view ciphertext);

  /// Removes the next frame from the input, and returns its payload. Returns nullopt while the frame is incomplete,
  /// and an empty text if it is malformed or has another type.
  std::optional<std::string> take_handshake_frame(std::uint16_t type);
  /// Never zero.
  static std::uint64_t random_nonce();
  /// Call this before the next two methods, with the payloads of the handshake.
  void prepare_proofs(wire::Side self, std::string_view hello, std::string_view hello_reply);
  void write_proof(Lane lane) { write_first({wire::kProofType, *proof_->own_proof_if_changed()}, lane); }
  /// Returns false if the peer's first proof is invalid. Otherwise begins to check the secret regularly.
  bool accept_proof(std::string_view proof, Lane lane);

  /// Call this when the socket is connected. Sets the socket's options, and allows `sever` to shut the socket down.
  void connected();
  void close_socket();
  /// Gives up the socket and its TLS session. Nothing may be read or written at this moment.
  std::pair<asio::ip::tcp::socket, std::unique_ptr<TlsSession>> release();
  /// Reads when there is input. Pass `is_drained` only if this handler has just read less than it asked for.
  void read(bool is_drained = false);
  /// Parses the bytes that were already received, and then reads more.
  void take_input(bool is_drained = false);
  /// Sends `bytes` before all queued frames.
  void write_first(std::string_view bytes);
  void write_first(Frame frame, Lane lane);
  /// Call this when the handshake is complete. From then on, queued frames are sent.
  void start_sending();
  /// Ends the connection after the time `after`. A later call replaces this deadline, and `clear_deadline` removes it.
  void set_deadline(Milliseconds after, std::error_code reason, LogLevel level, std::string why);
  void clear_deadline();
  /// Ends the connection, and logs `why` if it is not empty.
  void end(std::error_code reason, LogLevel level, std::string_view why);
  bool ended() const noexcept { return ended_; }
  bool is_closing() const noexcept { return closing_; }
  /// True if so many bytes wait to be sent that this node should read no further requests.
  bool is_congested() const noexcept;

  /// Calls `deliver(TransportReceiver&, Frame)` for each complete frame, until a call returns false. If there are
  /// several frames, first calls `TransportReceiver::expect`. Returns false if reading must stop. At the end of a
  /// TimeSlice it also returns false, and continues in another task.
  template <typename Deliver>
  bool deliver_frames(ClusterId cluster, Lane lane, Deliver deliver);

  template <typename Handler>
  auto on_strand(Handler handler) {
    return asio::bind_executor(strand(), std::move(handler));
  }
  TransportContext& context() noexcept { return *context_; }
  const TransportContext& context() const noexcept { return *context_; }
  const PeerSecurity& security() const noexcept { return context_->options().security; }
  const asio::any_io_executor& strand() const noexcept { return strand_.executor(); }
  /// Use this only before `connected`.
  asio::ip::tcp::socket& socket() noexcept { return socket_; }
  ReadBuffer& input() noexcept { return input_; }

 private:
  Queued enqueue_long(Frame message, Lane lane);
  void watch_socket(Poller& poller);
  void read_watched();
  void on_read(std::error_code error, std::size_t count);
  void take_input_later();
  void request_flush();  // call this under the mutex
  void flush();
  bool collect_output();
  void write_output();
  void on_written();
  void write_failed(std::error_code error);
  void encrypt_output();
  void check_secret_later(Lane lane, unsigned failed_checks);
  void limit_closing();
  void finish_sending();

  const std::shared_ptr<TransportContext> context_;
  asio::ip::tcp::socket socket_;
  std::optional<WatchedSocket> watched_;  ///< replaces `socket_` while it is connected, if the loop has a Poller
  bool awaits_input_ = false;             ///< the next event of `watched_` starts a read
  ConnectionStrand strand_;
  asio::steady_timer deadline_;
  std::uint64_t deadline_number_ = 0;  ///< number of the latest deadline; time-outs of older ones are ignored
  std::unique_ptr<TlsSession> tls_;
  bool has_peer_spoken_tls_ = false;
  std::optional<SecretProof> proof_;
  asio::steady_timer secret_timer_{socket_.get_executor()};
  ReadBuffer input_;
  std::span<char> read_space_;  ///< where in `input_` the pending read puts its bytes
  ReceivedFrames batch_;
  wire::Reassembly reassembly_;
  std::vector<std::string> writing_;
  std::size_t written_chunks_ = 0;  ///< of `writing_`
  bool ended_ = false;
  std::atomic<bool> closing_ = false;
  std::atomic<std::size_t> queued_bytes_ = 0;  ///< `queue_.size()`, for readers without the mutex
  std::atomic<std::uint16_t> version_ = wire::kProtocolVersion;

  std::mutex mutex_;  // guards the members below
  SendQueue queue_;
  std::string first_;      ///< bytes to send before those in the queue
  bool sending_ = false;   ///< the handshake is complete
  bool flushing_ = false;  ///< output is being written, or `flush` waits in the io_context
  bool retired_ = false;
  int severable_handle_ = -1;  ///< the socket's handle while the socket is connected, otherwise -1
};

template <typename Deliver>
bool PeerConnection::deliver_frames(ClusterId cluster, Lane lane, Deliver deliver) {
  using State = ReceivedFrames::State;
  using Part = wire::Reassembly::State;
  const std::string_view bytes = input_.bytes();
  std::size_t taken = 0;
  bool go_on = true;
  State state = State::complete;
  std::optional<base::TimeSlice> slice;
  bool yields = false;
  const auto take = [&](TransportReceiver& receiver, const Frame& frame) {
    if (frame.type == wire::kProofType) {
      if (proof_) proof_->set_peer_proof(frame.payload);
      return true;
    }
    const bool is_last = taken == bytes.size();  // the task ends anyway, so no clock is read
    if (!is_last && !slice) slice.emplace();
    if (!deliver(receiver, frame)) return false;
    yields = !is_last && slice->is_over();
    return !yields;
  };
  {
    const ReceiverGate::ReceiverAccess pass(context_->gate());
    do {
      batch_.decode(bytes.substr(taken), lane);
      state = batch_.state();
      if (!batch_.frames().empty()) {
        if (!pass) return false;
        if (reassembly_.is_under_way()) {
          state = State::corrupt;
          break;
        }
      }
      if (batch_.frames().size() > 1) pass.receiver().expect(cluster, lane, batch_.frames());
      for (const Frame& frame : batch_.frames()) {
        if (!pass) return false;
        taken += wire::kFrameHeaderBytes + frame.payload.size();
        go_on = take(pass.receiver(), frame);
        if (!go_on) break;
      }
      if (!go_on || state != State::fragment) continue;
      const Part part = reassembly_.add(batch_.fragment());
      if (part == Part::oversized) state = State::oversized;
      if (part == Part::corrupt) state = State::corrupt;
      taken += batch_.fragment().size;
      if (part != Part::complete) continue;
      if (!pass) return false;
      go_on = take(pass.receiver(), reassembly_.message());
      reassembly_.clear();
    } while (go_on && (state == State::complete || state == State::fragment));
  }
  if (!go_on || state == State::incomplete) {
    input_.consume(taken);
    if (yields) take_input_later();
    return go_on;
  }
  end(Errc::outcome_unknown, LogLevel::error,
      state == State::oversized ? "sent a frame over the limit; closed" : "sent a corrupt frame; closed");
  return false;
}

}  // namespace dht::net
