#include "client/client_connection.h"

#include <chrono>
#include <utility>

#include <asio/bind_executor.hpp>
#include <asio/defer.hpp>
#include <asio/post.hpp>
#include <asio/write.hpp>

#include "client/upgrade.h"
#include "net/descriptors.h"
#include "net/socket_options.h"
#include "wire/client.h"

namespace dht::client {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kStepLimit{3000};
/// For an address that is not the host's last one.
constexpr milliseconds kAddressLimit{1000};
/// For a name whose earlier addresses are known.
constexpr milliseconds kLookUpLimit{250};
constexpr milliseconds kDeadServer{10000};
/// An empty buffer keeps at most this much memory.
constexpr std::size_t kKeptOutputBytes = std::size_t{256} * 1024;
constexpr char kTlsAlertByte = 0x15;

}  // namespace

ClientConnection::ClientConnection(std::shared_ptr<ConnectionContext> context, asio::io_context& loop, Peer peer,
                                   ConnectionId id, std::size_t rotation)
    : context_(std::move(context)),
      peer_(std::move(peer)),
      id_(id),
      rotation_(rotation),
      strand_(asio::make_strand(loop)),
      socket_(loop),
      time_limit_(loop) {}

template <typename... Arguments>
auto ClientConnection::then(void (ClientConnection::*method)(Arguments...)) {
  return asio::bind_executor(strand_, [self = shared_from_this(), method](Arguments... arguments) {
    if (!self->has_ended_) ((*self).*method)(arguments...);
  });
}

// What the transport calls.

void ClientConnection::start() { asio::post(strand_, then(&ClientConnection::resolve)); }

ClientConnection::Queued ClientConnection::enqueue(Frame frame) {
  std::unique_lock lock(mutex_);
  if (refuses_frames_) return Queued::ended;
  if (!queue_.empty() && queue_.size() + frame.size() > context_->max_queue_bytes) return Queued::overloaded;
  wire::append_client_frame(queue_, frame);
  if (std::exchange(is_flush_due_, true)) return Queued::yes;
  lock.unlock();
  asio::defer(strand_, then(&ClientConnection::flush));
  return Queued::yes;
}

void ClientConnection::close() {
  asio::post(strand_, [self = shared_from_this()] { self->end({Errc::unreachable, "was disconnected"}); });
}

// Connecting.

void ClientConnection::set_time_limit(milliseconds limit) {
  time_limit_.expires_after(limit);
  time_limit_.async_wait(then(&ClientConnection::on_time_limit));
}

void ClientConnection::on_time_limit(std::error_code cancelled) {
  if (cancelled || is_upgraded_ || time_limit_.expiry() > std::chrono::steady_clock::now()) return;
  if (is_connected_)
    return end({Errc::unreachable, "has accepted the connection, but does not answer as a dht server"});
  if (addresses_.empty()) {
    addresses_ = context_->resolver.last_known(peer_.address.host);
    if (!addresses_.empty()) return connect();
    return end({Errc::unreachable, "cannot be reached: the look-up of its name takes too long"});
  }
  net::close_socket(socket_);  // `on_connected` gets an error
}

void ClientConnection::resolve() {
  set_time_limit(context_->resolver.last_known(peer_.address.host).empty() ? kStepLimit : kLookUpLimit);
  look_up_ = context_->resolver.resolve(peer_.address.host, strand_, then(&ClientConnection::on_resolved));
}

void ClientConnection::on_resolved(const net::NameResolver::Answer& answer) {
  if (!addresses_.empty()) return;  // the answer is late, and serves the next connection
  addresses_ = answer.error ? context_->resolver.last_known(peer_.address.host) : answer.addresses;
  if (addresses_.empty()) return end({Errc::unreachable, "cannot be reached: " + answer.error.message()});
  connect();
}

void ClientConnection::connect() {
  set_time_limit(failed_addresses_ + 1 < addresses_.size() ? kAddressLimit : kStepLimit);
  const asio::ip::tcp::endpoint server(addresses_[(rotation_ + failed_addresses_) % addresses_.size()],
                                       peer_.address.port);
  std::error_code error;
  socket_.close(error);
  net::open_socket(socket_, server.protocol(), error);
  if (error) return on_connected(error);
  socket_.async_connect(server, then(&ClientConnection::on_connected));
}

void ClientConnection::on_connected(std::error_code error) {
  if (!socket_.is_open() && (!error || error == asio::error::operation_aborted)) error = asio::error::timed_out;
  if (error && ++failed_addresses_ < addresses_.size()) return connect();
  if (error) return end({Errc::unreachable, "cannot be reached: " + error.message()});
  is_connected_ = true;
  set_time_limit(kStepLimit);
  net::set_peer_socket_options(socket_, kDeadServer);
  if (context_->tls) tls_ = context_->tls->connect({peer_.address.host});
  writing_ = upgrade_request(peer_.address, context_->token);
  flush();
  read();
}

// Input.

void ClientConnection::read() {
  const auto space = input_.space();
  socket_.async_read_some(asio::buffer(space.data(), space.size()), then(&ClientConnection::on_read));
}

void ClientConnection::on_read(std::error_code error, std::size_t count) {
  if (error && !is_upgraded_) return take_upgrade_response(true);
  if (error == asio::error::eof) return end({Errc::unreachable, "has closed the connection"});
  if (error) return end({Errc::unreachable, "has lost the connection: " + error.message()});
  if (!tls_) input_.received(count);
  if (tls_ && !decrypt({input_.bytes().data() + input_.bytes().size(), count})) return;
  if (!is_upgraded_) take_upgrade_response(false);
  if (is_upgraded_) deliver_frames();
  if (!has_ended_) read();
}

/// Appends the plaintext to the input. Returns false after it has ended the connection.
bool ClientConnection::decrypt(std::string_view ciphertext) {
  if (!std::exchange(has_heard_, true) && !ciphertext.starts_with(kTlsFirstByte) &&
      !ciphertext.starts_with(kTlsAlertByte)) {
    end({Errc::access_denied, "does not speak TLS. Give it a certificate, or do not set ClientOptions::tls"});
    return false;
  }
  std::string plaintext;
  tls_->decrypt(ciphertext, plaintext);
  if (tls_->state() == TlsSession::State::failed) {
    const std::string reason = tls_->failure();
    const char* const advice = reason.contains("certificate")
                                   ? "Check its certificate, and the authority in ClientOptions::tls"
                                   : "It must offer TLS 1.3, or TLS 1.2 with ECDHE and AES-GCM or ChaCha20";
    end({Errc::access_denied, "has failed in TLS: " + reason + ". " + advice});
    return false;
  }
  input_.append(plaintext);
  if (!tls_->output().empty()) flush();
  return true;
}

void ClientConnection::take_upgrade_response(bool has_ended) {
  const auto result = read_upgrade_response(input_.bytes(), has_ended);
  if (!result) return;
  if (result->refusal) return end(result->refusal);
  input_.consume(result->head_bytes);
  is_upgraded_ = true;
  time_limit_.cancel();
  flush();
}

void ClientConnection::deliver_frames() {
  std::string_view rest = input_.bytes();
  {
    const net::ReceiverGate::ReceiverAccess access(context_->gate);
    while (const auto frame = wire::take_client_frame(rest)) {
      if (access) access.receiver().on_reply(peer_, Lane::request, *frame);
    }
  }
  input_.consume(input_.bytes().size() - rest.size());
  const auto next = wire::peek_client_frame(rest);
  if (next && next->frame_bytes > kMaxFramePayload) end({Errc::incompatible, "has sent a frame over the limit"});
}

// Output.

void ClientConnection::flush() {
  if (is_writing_ || !is_connected_) return;
  if (is_upgraded_) {
    const std::lock_guard lock(mutex_);
    writing_.swap(queue_);
    is_flush_due_ = !writing_.empty();
  }
  if (tls_) {
    tls_->encrypt(writing_);
    writing_.clear();
    writing_.swap(tls_->output());
  }
  if (writing_.empty()) return;
  is_writing_ = true;
  asio::async_write(socket_, asio::buffer(writing_), then(&ClientConnection::on_written));
}

void ClientConnection::on_written(std::error_code error, std::size_t /*count*/) {
  if (error) return;  // the read gets the last replies, and then the error
  is_writing_ = false;
  writing_.clear();
  if (writing_.capacity() > kKeptOutputBytes) writing_.shrink_to_fit();
  flush();
}

void ClientConnection::end(const Status& cause) {
  if (std::exchange(has_ended_, true)) return;
  {
    const std::lock_guard lock(mutex_);
    refuses_frames_ = true;
    queue_ = std::string();
  }
  context_->resolver.cancel(peer_.address.host, look_up_);
  time_limit_.cancel();
  net::close_socket(socket_);
  const net::ReceiverGate::ReceiverAccess access(context_->gate);
  if (!access) return;
  access.receiver().on_diagnosis(peer_, cause.message);
  access.receiver().on_broken(peer_, Lane::request, id_, is_upgraded_ ? Errc::outcome_unknown : cause.code);
}

}  // namespace dht::client
