#include "net/opened_connection.h"

#include <algorithm>
#include <cerrno>
#include <string>
#include <utility>

#include <asio/ip/address.hpp>
#include <asio/post.hpp>
#include <fmt/format.h>

#include <dht/peer_protocol.h>

#include "net/descriptors.h"
#include "net/printable.h"
#include "net/socket_options.h"
#include "wire/handshake.h"

namespace dht::net {
namespace {

/// How long a connection waits for a look-up before it tries the last known addresses, and for these before it tries
/// the source address. A healthy name server answers sooner, so a peer that has moved is found at the first attempt.
constexpr std::chrono::milliseconds kLookUpWait{100};

std::string_view lane_name(Lane lane) {
  switch (lane) {
    case Lane::control:
      return "control";
    case Lane::request:
      return "request";
    case Lane::replication:
      return "replication";
  }
  return "unknown";
}

/// Returns the text for the log. If the cause is on this machine, the text says so and tells what to do.
std::string why_unreachable(std::error_code error) {
  if (error == asio::error::no_descriptors || error.value() == ENFILE) {
    return "cannot be reached, because no socket can be opened for it: the process may have too many open files "
           "(ulimit -n)";
  }
  if (error.value() == EADDRNOTAVAIL) {
    return "cannot be reached, because this machine has no free port for one more connection to it: close others, or "
           "widen the range (sysctl net.ipv4.ip_local_port_range)";
  }
  return fmt::format("cannot be reached: {}", error.message());
}

/// False for the errors with which a dhtd, or a proxy before it, may answer. dhtd never answers a peer with 404.
bool is_from_other_program(std::string_view answer) {
  constexpr char kTlsAlert = 0x15;
  if (answer.starts_with("HTTP/1.1 404")) return true;
  return !answer.starts_with("HTTP/1.1 4") && !answer.starts_with("HTTP/1.1 5") && !answer.starts_with(kTlsAlert);
}

}  // namespace

OpenedConnection::OpenedConnection(std::shared_ptr<TransportContext> context, const asio::any_io_executor& executor,
                                   Target target, EndHandler on_end)
    : PeerConnection(std::move(context), asio::ip::tcp::socket(executor)),
      target_(std::move(target)),
      on_end_(std::move(on_end)),
      look_up_timer_(executor),
      source_socket_(executor),
      repeating_socket_(executor) {}

void OpenedConnection::start() {
  asio::post(strand(), [this, self = shared_from_this()] {
    if (!ended()) resolve();
  });
}

void OpenedConnection::set_connect_deadline() {
  set_deadline(context().options().connect_timeout, Errc::unreachable, failure_level(),
               "cannot be reached: no answer in time");
}

void OpenedConnection::resolve() {
  set_connect_deadline();
  look_up_request_ = context().resolver().resolve(
      target_.peer.address.host, strand(), [this, self = shared_from_this()](const NameResolver::Answer& answer) {
        if (!ended()) on_resolved(answer);
      });
  try_others_later();
}

/// Repeats, because the peer may call while this attempt waits at its former address.
void OpenedConnection::try_others_later() {
  look_up_timer_.expires_after(kLookUpWait);
  look_up_timer_.async_wait(on_strand([this, self = shared_from_this()](std::error_code error) {
    if (error || ended() || phase_ != Phase::connecting) return;
    try_others_later();
    if (target_.peer.is_guest() && !addresses_.empty() && !name_error_) repeat_attempt();
    if (!addresses_.empty() || !connect_to_last_known()) connect_to_source();
  }));
}

void OpenedConnection::on_resolved(const NameResolver::Answer& answer) {
  if (!addresses_.empty()) {
    // An old address may drop all packets. Do not wait for the deadline: the next attempt knows the new addresses.
    const bool has_moved =
        !answer.error && std::ranges::find_first_of(addresses_, answer.addresses) == addresses_.end();
    if (has_moved && phase_ == Phase::connecting) fail(Errc::unreachable, "cannot be reached: its address has changed");
  } else if (!answer.error) {
    addresses_ = answer.addresses;
    connect();
  } else if (!connect_to_last_known()) {
    fail_unless_source_connects(answer.error);
  }
}

/// Returns false if no address is known. An outdated address is safe, because the handshake rejects another node.
bool OpenedConnection::connect_to_last_known() {
  addresses_ = context().resolver().last_known(target_.peer.address.host);
  if (addresses_.empty()) return false;
  connect();
  return true;
}

template <typename Handler>
void OpenedConnection::begin_connect(asio::ip::tcp::socket& socket, const asio::ip::address& address, Handler handler) {
  const asio::ip::tcp::endpoint endpoint(address, target_.peer.address.port);
  std::error_code error;
  open_socket(socket, endpoint.protocol(), error);
  if (error) return handler(error);
  // Leases and cluster maps must pass a path that drops large packets, or nobody could act on that fault. The probes
  // that detect it use guest connections.
  if (target_.lane == Lane::control && !target_.peer.is_guest()) use_small_segments(socket);
  socket.async_connect(endpoint, on_strand(std::move(handler)));
}

const asio::ip::address& OpenedConnection::tried_address() const {
  return addresses_[(target_.first + failed_addresses_) % addresses_.size()];
}

void OpenedConnection::connect(std::size_t failed) {
  close_socket();
  failed_addresses_ = failed;
  ++attempt_;
  begin_connect(socket(), tried_address(),
                [this, self = shared_from_this(), attempt = attempt_](std::error_code error) {
                  if (!ended() && attempt == attempt_) on_attempt_ended(error);
                });
}

/// The first socket stays open, because it wins on a slow link.
void OpenedConnection::repeat_attempt() {
  net::close_socket(repeating_socket_);
  ++repetition_;
  auto on_end = [this, self = shared_from_this(), attempt = attempt_, repetition = repetition_](std::error_code error) {
    if (ended() || attempt != attempt_ || repetition != repetition_) return;
    const bool has_peer_answered = !error || error == asio::error::connection_refused;
    if (!has_peer_answered) return;
    close_socket();
    socket() = std::move(repeating_socket_);
    on_attempt_ended(error);
  };
  begin_connect(repeating_socket_, tried_address(), std::move(on_end));
}

void OpenedConnection::on_attempt_ended(std::error_code error) {
  ++attempt_;
  if (!error) return shake_hands();
  if (error == asio::error::connection_refused) was_refused_ = true;
  if (error == asio::error::host_unreachable || error == asio::error::timed_out) was_unanswered_ = true;
  if (failed_addresses_ + 1 < addresses_.size()) return connect(failed_addresses_ + 1);
  fail_unless_source_connects(error);
}

void OpenedConnection::connect_to_source() {
  if (source_ || phase_ != Phase::connecting) return;
  const auto source = context().sources().find(target_.peer.address, Clock::now());
  if (!source || std::ranges::count(addresses_, source->address) != 0) return;
  source_ = source;
  begin_connect(source_socket_, source->address, [this, self = shared_from_this()](std::error_code error) {
    if (!ended() && phase_ == Phase::connecting) on_source_connected(error);
  });
}

void OpenedConnection::on_source_connected(std::error_code error) {
  if (error) {
    net::close_socket(source_socket_);
    if (name_error_) fail_to_connect();
    return;
  }
  close_socket();
  socket() = std::move(source_socket_);
  addresses_ = {source_->address};
  shake_hands();
}

void OpenedConnection::fail_unless_source_connects(std::error_code error) {
  connect_to_source();
  name_error_ = error;
  if (!source_socket_.is_open()) fail_to_connect();
}

void OpenedConnection::fail_to_connect() {
  const bool is_vacant = was_refused_ && !was_unanswered_;
  fail(is_vacant ? for_guest(std::errc::connection_refused) : Errc::unreachable, why_unreachable(name_error_));
}

std::error_code OpenedConnection::for_guest(std::errc reason) const {
  const bool may_tell = target_.peer.is_guest() && target_.lane == Lane::control;
  return may_tell ? std::make_error_code(reason) : Errc::unreachable;
}

void OpenedConnection::shake_hands() {
  look_up_timer_.cancel();
  net::close_socket(source_socket_);
  net::close_socket(repeating_socket_);
  ++attempt_;
  connected();
  set_deadline(context().options().handshake_timeout, Errc::unreachable, failure_level(),
               "did not answer the handshake in time: it is paused or overloaded, or is no dht node");
  phase_ = Phase::greeting;
  if (tries_tls_) set_tls(security().tls->connect(context().certificate_hosts(target_.peer.address)));
  write_first(kPeerRequest);
  const wire::Hello hello{.min_version = context().least_protocol(),
                          .opener = context().identity(),
                          .wanted_cluster = target_.peer.cluster,
                          .wanted_node = target_.peer.node,
                          .lane = target_.lane,
                          .nonce = security().secret ? random_nonce() : 0};
  hello_ = wire::encode(hello);
  write_first({wire::kHelloType, hello_}, target_.lane);
  read();
}

bool OpenedConnection::consume_input() {
  if (phase_ == Phase::greeting) take_greeting();
  if (phase_ == Phase::hello && !ended()) take_hello_reply();
  if (phase_ == Phase::proof && !ended()) take_proof();
  if (phase_ != Phase::open) return true;
  return deliver_frames(target_.peer.cluster, target_.lane, [this](TransportReceiver& receiver, const Frame& frame) {
    receiver.on_reply(target_.peer, target_.lane, frame);
    return true;
  });
}

void OpenedConnection::take_greeting() {
  switch (wire::compare_prefix(input().bytes(), kPeerResponse)) {
    case wire::PrefixMatch::incomplete:
      return;
    case wire::PrefixMatch::differs:
      return fail(is_from_other_program(input().bytes()) ? for_guest(std::errc::protocol_error) : Errc::unreachable,
                  fmt::format("is no dht node: it answered \"{}\"", printable_start(input().bytes())));
    case wire::PrefixMatch::matches:
      input().consume(kPeerResponse.size());
      phase_ = Phase::hello;
  }
}

void OpenedConnection::take_hello_reply() {
  const auto payload = take_handshake_frame(wire::kHelloReplyType);
  if (!payload) return;
  const auto reply = wire::decode_hello_reply(*payload);
  if (!reply) return fail(Errc::unreachable, "is no dht node: its handshake is malformed");
  // The node that has called may refuse, as it does for its predecessor. Its source address must stay known.
  if (source_ && reply->node == source_->node) source_.reset();
  if (reply->verdict != wire::HandshakeResult::accepted) {
    return end(wire::denies_access(reply->verdict) ? Errc::access_denied : Errc::incompatible,
               std::min(failure_level(), refusal_level(reply->verdict)),
               fmt::format("refused the connection: {}", wire::to_string(reply->verdict)));
  }
  // A guest names no node, but a source address is right only for the node that has called from there.
  if (source_ && addresses_.front() == source_->address)
    return fail(Errc::unreachable, "cannot be reached: another node is at the address from which it has called");
  set_version(reply->version);
  if (is_outdated() || reply->version > wire::kProtocolVersion) {
    return fail(Errc::incompatible,
                fmt::format("chose version {} of the protocol, which this node does not support", reply->version));
  }
  protocol_ = reply->version;
  write_first({wire::kConfirmType, wire::encode_confirm(reply->nonce)}, target_.lane);
  if (!security().secret) return complete_handshake();
  prepare_proofs(wire::Side::opener, hello_, *payload);
  write_proof(target_.lane);
  phase_ = Phase::proof;
}

void OpenedConnection::take_proof() {
  const auto payload = take_handshake_frame(wire::kProofType);
  if (!payload) return;
  if (accept_proof(*payload, target_.lane)) return complete_handshake();
  fail(Errc::access_denied, "has another cluster secret. Give all nodes the same secret");
}

void OpenedConnection::complete_handshake() {
  phase_ = Phase::open;
  opened_at_ = Clock::now();
  clear_deadline();
  start_sending();
}

void OpenedConnection::tls_failed(std::string_view reason) {
  if (phase_ == Phase::open) return PeerConnection::tls_failed(reason);
  if (!has_peer_spoken_tls()) return on_peer_without_tls();
  fail(Errc::access_denied,
       fmt::format(
           "the TLS handshake has failed: {}. Check the peer's certificate, and the authority that this node trusts",
           reason));
}

void OpenedConnection::on_peer_without_tls() {
  if (!security().is_tls_optional)
    return fail(Errc::access_denied, "did not answer with TLS, which this node requires");
  tries_tls_ = false;
  close_socket();
  set_tls(nullptr);
  set_connect_deadline();
  connect();
}

void OpenedConnection::read_failed(std::error_code error) {
  if (phase_ == Phase::open) return PeerConnection::read_failed(error);
  if (error == asio::error::eof && has_tls() && !has_peer_spoken_tls()) return on_peer_without_tls();
  fail(Errc::unreachable, error == asio::error::eof ? "is no dht node: it closed the connection during the handshake"
                                                    : why_unreachable(error));
}

/// Ends the connection, because connecting or the handshake has failed.
void OpenedConnection::fail(std::error_code reason, std::string_view why) { end(reason, failure_level(), why); }

/// Returns `warning` for the first failure in a row, and `debug` for further ones.
LogLevel OpenedConnection::failure_level() const { return target_.was_failing ? LogLevel::debug : LogLevel::warning; }

void OpenedConnection::after_end(std::error_code reason) {
  context().resolver().cancel(target_.peer.address.host, look_up_request_);
  look_up_timer_.cancel();
  net::close_socket(source_socket_);
  net::close_socket(repeating_socket_);
  // Behind a NAT, the source address may lead to nothing, or to another node.
  if (source_ && !opened_at_) context().sources().forget(target_.peer.address, source_->address);
  // No frame is sent before the handshake is complete. So the queued frames were certainly not delivered.
  if (!opened_at_ && reason == Errc::outcome_unknown) reason = Errc::unreachable;
  on_end_(*this, reason);
}

void OpenedConnection::log(LogLevel level, std::string_view what) {
  context().log(level, fmt::format("peer {} ({}): {}", to_string(target_.peer.address), lane_name(target_.lane), what));
}

}  // namespace dht::net
