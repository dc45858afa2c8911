#include "net/accepted_connection.h"

#include <utility>

#include <asio/post.hpp>
#include <fmt/format.h>

#include <dht/peer_protocol.h>

#include "net/accepted_connections.h"
#include "net/printable.h"
#include "net/socket_options.h"
#include "net/source_addresses.h"
#include "wire/handshake.h"

namespace dht::net {
namespace {

constexpr std::string_view kReplaced = "replaced by a newer connection of the same node";

}  // namespace

AcceptedConnection::AcceptedConnection(std::shared_ptr<TransportContext> context,
                                       std::shared_ptr<AcceptedConnections> links, LinkId id,
                                       asio::ip::tcp::socket socket)
    : PeerConnection(std::move(context), std::move(socket)), links_(std::move(links)), info_{.link = id} {
  std::error_code ignored;
  remote_ = this->socket().remote_endpoint(ignored);
}

bool AcceptedConnection::is_trusted_by_address() const noexcept {
  return !security().secret && (security().insecure || is_loopback(remote_.address()));
}

void AcceptedConnection::start(Prelude prelude) {
  asio::post(strand(), [this, self = shared_from_this(), prelude = std::move(prelude)]() mutable {
    if (ended()) return;
    set_tls(std::move(prelude.tls));
    connected();
    set_deadline(context().options().handshake_timeout, Errc::unreachable, LogLevel::warning,
                 "did not complete the handshake in time; closed");
    has_moved_ = prelude.has_moved;
    if (prelude.has_request) phase_ = Phase::hello;
    if (prelude.has_request && !has_moved_) write_first(kPeerResponse);
    input().append(prelude.received);
    take_input();
  });
}

bool AcceptedConnection::consume_input() {
  if (phase_ == Phase::first_byte) take_first_byte();
  if (ended()) return false;
  if (phase_ == Phase::request) take_request();
  if (phase_ == Phase::hello) take_hello();
  if (phase_ == Phase::confirm) take_confirm();
  if (phase_ == Phase::proof) take_proof();
  switch (phase_) {
    case Phase::first_byte:
    case Phase::request:
    case Phase::hello:
    case Phase::confirm:
    case Phase::proof:
      return true;
    case Phase::moving:
    case Phase::waiting:
      return false;
    case Phase::open:
      if (is_closing()) break;
      return deliver_frames(info_.cluster, info_.lane, [this](TransportReceiver& receiver, const Frame& frame) {
        if (!is_closing()) receiver.on_request(info_, frame);
        paused_ = is_congested();
        return !paused_;
      });
    case Phase::refused:
      break;
  }
  input().consume(input().bytes().size());
  return true;
}

void AcceptedConnection::after_write() {
  if (!paused_ || is_congested()) return;
  paused_ = false;
  take_input();
}

void AcceptedConnection::after_flush() {
  if (phase_ != Phase::moving) return;
  auto [socket, tls] = release();
  end(Errc::outcome_unknown, LogLevel::debug, {});
  const ReceiverGate::ReceiverAccess pass(context().gate());  // after `stop` the control loop may be gone
  if (!pass) return;
  links_->add(move_to(*context().options().control_loop, std::move(socket)),
              {true, hello_ + std::string(input().bytes()), std::move(tls), true});
}

std::error_code AcceptedConnection::reply(const Frame& frame) {
  std::error_code error;
  if (frame.size() > kMaxFramePayload) {
    error = Errc::too_large;
  } else if (enqueue(frame, info_.lane) == Queued::overloaded) {
    error = Errc::overloaded;
  } else {
    return {};
  }
  log(LogLevel::warning, fmt::format("cannot send a reply: {}; closed", error.message()));
  close_after_flush();
  return error;
}

void AcceptedConnection::take_first_byte() {
  if (input().bytes().empty()) return;
  phase_ = Phase::request;
  if (input().bytes().front() != kTlsFirstByte || !security().tls) return;
  const std::string ciphertext(input().bytes());
  input().consume(ciphertext.size());
  set_tls(security().tls->accept());
  decrypt(ciphertext);
}

void AcceptedConnection::take_request() {
  switch (wire::compare_prefix(input().bytes(), kPeerRequest)) {
    case wire::PrefixMatch::incomplete:
      return;
    case wire::PrefixMatch::differs:
      return refuse(fmt::format("is no dht node: it sent \"{}\"; closed", printable_start(input().bytes())));
    case wire::PrefixMatch::matches:
      input().consume(kPeerRequest.size());
      phase_ = Phase::hello;
      write_first(kPeerResponse);
  }
}

void AcceptedConnection::take_hello() {
  const auto payload = take_handshake_frame(wire::kHelloType);
  if (!payload) return;
  const auto hello = wire::decode_hello(*payload);
  if (!hello) return refuse("sent a malformed handshake; closed");
  const bool moves = hello->lane == Lane::control && context().options().control_loop != nullptr && !has_moved_ &&
                     !wire::denies_access(access_verdict(*hello));
  if (!moves) return answer(*hello, *payload);
  phase_ = Phase::moving;
  wire::append_frame(hello_, {wire::kHelloType, *payload}, hello->lane);
  write_first(std::string_view());  // `after_flush` follows
}

wire::HandshakeResult AcceptedConnection::access_verdict(const wire::Hello& hello) const {
  using enum wire::HandshakeResult;
  if (security().tls && !security().is_tls_optional && !has_tls()) return needs_tls;
  if (security().secret) return hello.nonce != 0 ? accepted : needs_secret;
  if (hello.nonce != 0) return has_no_secret;
  return is_trusted_by_address() ? accepted : only_loopback;
}

void AcceptedConnection::answer(const wire::Hello& hello, std::string_view payload) {
  wire::HelloReply reply{.verdict = access_verdict(hello)};
  if (!wire::denies_access(reply.verdict))
    reply = wire::answer(hello, context().identity(), context().least_protocol());
  nonce_ = reply.nonce = random_nonce();
  const std::string encoded = wire::encode(reply);
  write_first({wire::kHelloReplyType, encoded}, hello.lane);
  // A connection that was reset before it was accepted has no address.
  if (reply.verdict == wire::HandshakeResult::only_loopback && remote_.port() == 0)
    return refuse("has ended before its handshake", LogLevel::debug);
  if (reply.verdict != wire::HandshakeResult::accepted) {
    // The members call a former node at this address for as long as it is in their map, and log that themselves.
    const bool is_for_former_node = reply.verdict == wire::HandshakeResult::wrong_node;
    return refuse(fmt::format("refused node {} at {}: {} (wanted: cluster {}, node {})", to_string(hello.opener.node),
                              to_string(hello.opener.address), wire::to_string(reply.verdict),
                              to_string(hello.wanted_cluster), to_string(hello.wanted_node)),
                  is_for_former_node ? LogLevel::debug : refusal_level(reply.verdict));
  }
  set_version(reply.version);
  info_.node = hello.opener.node;
  info_.cluster = hello.wanted_cluster;
  info_.lane = hello.lane;
  advertised_ = hello.opener.address;
  phase_ = Phase::confirm;
  if (security().secret) prepare_proofs(wire::Side::acceptor, payload, encoded);
}

void AcceptedConnection::take_confirm() {
  const auto payload = take_handshake_frame(wire::kConfirmType);
  if (!payload) return;
  if (wire::decode_confirm(*payload) != nonce_) return refuse("did not repeat this connection's number; closed");
  if (!security().secret) return wait_for_predecessor();
  phase_ = Phase::proof;
}

void AcceptedConnection::take_proof() {
  const auto payload = take_handshake_frame(wire::kProofType);
  if (!payload) return;
  if (!accept_proof(*payload, info_.lane)) {
    write_first({wire::kProofType}, info_.lane);
    return refuse("refused, because it has another cluster secret");
  }
  write_proof(info_.lane);
  wait_for_predecessor();
}

void AcceptedConnection::wait_for_predecessor() {
  phase_ = Phase::waiting;
  context().sources().note(advertised_, info_.node, remote_.address(), SourceAddresses::Clock::now());
  auto self = std::static_pointer_cast<AcceptedConnection>(shared_from_this());
  // Use a weak pointer: the older connection keeps this handler, and its io_context may outlive the io_context of this
  // connection.
  auto go_on = [weak = std::weak_ptr(self)] {
    const auto waiting = weak.lock();
    if (waiting) asio::post(waiting->strand(), [waiting] { waiting->predecessor_gone(); });
  };
  if (const auto older = links_->admit(self)) {
    older->give_way(std::move(go_on));
  } else {
    go_on();
  }
}

/// Logs `why`, sends the queued bytes, then closes the connection.
void AcceptedConnection::refuse(std::string_view why, LogLevel level) {
  log(level, why);
  phase_ = Phase::refused;
  start_sending();
  close_after_flush();
}

void AcceptedConnection::predecessor_gone() {
  if (ended()) {
    phase_ = Phase::refused;
    return leave_table();
  }
  if (!successors_.empty()) {
    phase_ = Phase::refused;
    return end(Errc::outcome_unknown, LogLevel::debug, kReplaced);
  }
  phase_ = Phase::open;
  clear_deadline();
  start_sending();
  take_input();
}

void AcceptedConnection::give_way(Function<void()> done) {
  asio::post(strand(), [this, self = shared_from_this(), done = std::move(done)]() mutable {
    // While this connection waits for an older one to end, do not call `done`, even if this connection has already
    // ended. So connections end in the order in which they were admitted.
    if (ended() && phase_ != Phase::waiting) return done();
    successors_.push_back(std::move(done));
    if (phase_ != Phase::waiting) end(Errc::outcome_unknown, LogLevel::debug, kReplaced);
  });
}

void AcceptedConnection::after_end(std::error_code) {
  if (phase_ == Phase::waiting) return;  // `predecessor_gone` will call `leave_table`
  if (phase_ == Phase::open) {
    const ReceiverGate::ReceiverAccess pass(context().gate());
    if (pass) pass.receiver().on_link_closed(info_);
  }
  leave_table();
}

/// Call this after `on_link_closed`. Until then, a newer connection of the same peer must find this connection in the
/// table and wait for it.
void AcceptedConnection::leave_table() {
  links_->erase(info_);
  for (auto& done : std::exchange(successors_, {}))
    done();
}

void AcceptedConnection::log(LogLevel level, std::string_view what) {
  const Address remote{remote_.address().to_string(), remote_.port()};
  context().log_limited(level, fmt::format("peer connection from {}: {}", to_string(remote), what));
}

}  // namespace dht::net
