#include "net/peer_connection.h"

#include <random>
#include <utility>

#include <asio/buffer.hpp>
#include <asio/post.hpp>
#include <sys/socket.h>

#include "net/descriptors.h"
#include "net/socket_options.h"

namespace dht::net {
namespace {

/// A connection is congested when more than 1/kQueueParts of its queue's limit is used.
constexpr std::size_t kQueueParts = 4;
/// The nodes of a cluster do not get a new secret at the same moment, so one failed check does not end a connection.
constexpr unsigned kMostFailedSecretChecks = 2;
constexpr char kTlsAlert = 0x15;
/// After this much output the other handlers of the loop run.
constexpr std::size_t kWrittenInOneTask = 64 * 1024;

}  // namespace

PeerConnection::PeerConnection(std::shared_ptr<TransportContext> context, asio::ip::tcp::socket socket)
    : context_(std::move(context)),
      socket_(std::move(socket)),
      strand_(socket_.get_executor()),
      deadline_(socket_.get_executor()),
      queue_(context_->options().max_queue_bytes) {}

PeerConnection::Queued PeerConnection::enqueue(const Frame& frame, Lane lane) {
  if (is_outdated()) close_after_flush();
  if (frame.rest != nullptr || frame.payload.size() > wire::kMaxWholePayload) return enqueue_long(frame, lane);
  const wire::FrameHeader header = wire::encode_frame_header(frame, lane);
  std::lock_guard lock(mutex_);
  if (retired_) return Queued::retired;
  if (closing_) return Queued::yes;
  if (!queue_.add(header, frame.payload)) return Queued::overloaded;
  queued_bytes_.store(queue_.size(), std::memory_order_relaxed);
  if (sending_) request_flush();
  return Queued::yes;
}

PeerConnection::Queued PeerConnection::enqueue_long(Frame message, Lane lane) {
  if (message.size() == 0) return enqueue({message.type}, lane);  // an empty message has no fragments
  std::lock_guard lock(mutex_);
  if (retired_) return Queued::retired;
  if (closing_) return Queued::yes;
  if (!queue_.add_long(message, lane)) return Queued::overloaded;
  queued_bytes_.store(queue_.size(), std::memory_order_relaxed);
  if (sending_) request_flush();
  return Queued::yes;
}

bool PeerConnection::has_room(std::size_t bytes) const noexcept {
  const std::size_t limit = context_->options().max_queue_bytes;
  const std::size_t queued = queued_bytes_.load(std::memory_order_relaxed);
  return queued == 0 || queued + bytes <= limit - limit / kQueueParts;
}

void PeerConnection::close_after_flush() {
  std::lock_guard lock(mutex_);
  if (closing_.exchange(true)) return;
  asio::post(strand(), [self = shared_from_this()] { self->limit_closing(); });
  request_flush();
}

void PeerConnection::retire() {
  std::lock_guard lock(mutex_);
  retired_ = true;
}

void PeerConnection::sever() {
  {
    std::lock_guard lock(mutex_);
    retired_ = true;
    if (severable_handle_ >= 0) ::shutdown(severable_handle_, SHUT_RDWR);
  }
  asio::post(strand(), [self = shared_from_this()] { self->end(Errc::stopped, LogLevel::debug, {}); });
}

void PeerConnection::connected() {
  set_peer_socket_options(socket_, context_->options().dead_peer_timeout);
  const int handle = socket_.native_handle();
  if (Poller* const poller = strand_.poller()) watch_socket(*poller);
  std::error_code ignored;  // a broken socket reports its error at the first read
  if (!watched_) socket_.non_blocking(true, ignored);
  std::lock_guard lock(mutex_);
  if (watched_ || socket_.is_open()) severable_handle_ = handle;
}

/// If the poller cannot watch the socket, the socket goes back to Asio.
void PeerConnection::watch_socket(Poller& poller) {
  std::error_code error;
  watched_.emplace(poller, socket_.release(error));
  error = watched_->watch([this, self = shared_from_this()] {
    if (std::exchange(awaits_input_, false)) read_watched();
  });
  if (!error) return;
  socket_ = watched_->release(socket_.get_executor());
  watched_.reset();
}

void PeerConnection::take_input(bool is_drained) {
  if (consume_input() && !ended_) read(is_drained);
}

void PeerConnection::take_input_later() {
  strand_.after_poll([this, self = shared_from_this()] {
    if (!ended_) take_input();
  });
}

void PeerConnection::read(bool is_drained) {
  read_space_ = input_.space();
  if (!watched_) {
    return socket_.async_read_some(asio::buffer(read_space_.data(), read_space_.size()),
                                   strand_.bind([self = shared_from_this()](std::error_code error, std::size_t count) {
                                     self->on_read(error, count);
                                   }));
  }
  // One event may stand for the last bytes and for the end of the input.
  awaits_input_ = is_drained && !watched_->has_peer_closed();
  if (!awaits_input_) asio::post(strand(), [self = shared_from_this()] { self->read_watched(); });
}

void PeerConnection::read_watched() {
  if (!watched_) return;
  std::error_code error;
  const std::size_t count = watched_->read_some(read_space_, error);
  on_read(error, count);
}

void PeerConnection::on_read(std::error_code error, std::size_t count) {
  if (ended_) return;
  if (error) return error == asio::error::would_block ? read(true) : read_failed(error);
  if (!tls_) input_.received(count);
  if (tls_ && !decrypt({read_space_.data(), count})) return;
  take_input(count < read_space_.size());
}

bool PeerConnection::decrypt(std::string_view ciphertext) {
  has_peer_spoken_tls_ |= ciphertext.starts_with(kTlsFirstByte) || ciphertext.starts_with(kTlsAlert);
  std::string plaintext;
  plaintext.reserve(ciphertext.size());
  tls_->decrypt(ciphertext, plaintext);
  if (tls_->state() == TlsSession::State::failed) {
    tls_failed(tls_->failure());
    return false;
  }
  input_.append(plaintext);
  if (!tls_->output().empty()) {
    std::lock_guard lock(mutex_);
    request_flush();
  }
  return true;
}

void PeerConnection::tls_failed(std::string_view reason) {
  end(Errc::outcome_unknown, LogLevel::warning, "TLS has failed: " + std::string(reason));
}

std::optional<std::string> PeerConnection::take_handshake_frame(std::uint16_t type) {
  using State = wire::DecodedFrame::State;
  const wire::DecodedFrame decoded = wire::decode_frame(input_.bytes(), wire::kMaxHandshakePayload);
  if (decoded.state == State::incomplete) return std::nullopt;
  if (decoded.state != State::complete || decoded.frame.type != type) return std::string();
  std::string payload(decoded.frame.payload);
  input_.consume(decoded.size);
  return payload;
}

std::uint64_t PeerConnection::random_nonce() {
  std::random_device random;
  return std::uniform_int_distribution<std::uint64_t>(1)(random);
}

void PeerConnection::prepare_proofs(wire::Side self, std::string_view hello, std::string_view hello_reply) {
  const std::string binding = tls_ ? tls_->channel_binding() : std::string();
  proof_.emplace(*security().secret, self, wire::Transcript{hello, hello_reply, binding});
}

bool PeerConnection::accept_proof(std::string_view proof, Lane lane) {
  proof_->set_peer_proof(proof);
  if (!proof_->is_peer_proven()) return false;
  check_secret_later(lane, 0);
  return true;
}

void PeerConnection::check_secret_later(Lane lane, unsigned failed_checks) {
  // All connections check at the same moment, so that an idle process wakes only once.
  const auto interval = context_->options().secret_check_interval;
  const auto now = std::chrono::steady_clock::now();
  secret_timer_.expires_at(now + interval - now.time_since_epoch() % interval);
  secret_timer_.async_wait(on_strand([this, self = shared_from_this(), lane, failed_checks](std::error_code) {
    if (ended_) return;
    const auto proof = proof_->own_proof_if_changed();
    if (proof && enqueue({wire::kProofType, *proof}, lane) == Queued::overloaded) {
      return end(Errc::outcome_unknown, LogLevel::warning,
                 "reads too slowly to get the proof of the new secret; closed");
    }
    if (proof_->is_peer_proven()) return check_secret_later(lane, 0);
    if (failed_checks < kMostFailedSecretChecks) return check_secret_later(lane, failed_checks + 1);
    end(Errc::outcome_unknown, LogLevel::warning, "has no cluster secret in common with this node any more; closed");
  }));
}

void PeerConnection::read_failed(std::error_code error) {
  if (error == asio::error::eof) return end(Errc::outcome_unknown, LogLevel::debug, "closed");
  end(Errc::outcome_unknown, LogLevel::info, error.message());
}

void PeerConnection::write_first(std::string_view bytes) {
  std::lock_guard lock(mutex_);
  first_ += bytes;
  request_flush();
}

void PeerConnection::write_first(Frame frame, Lane lane) {
  std::string bytes;
  wire::append_frame(bytes, frame, lane);
  write_first(bytes);
}

void PeerConnection::start_sending() {
  std::lock_guard lock(mutex_);
  sending_ = true;
  if (closing_) asio::post(strand(), [self = shared_from_this()] { self->limit_closing(); });
  request_flush();
}

void PeerConnection::request_flush() {
  if (std::exchange(flushing_, true)) return;
  strand_.at_end_of_turn([self = shared_from_this()] { self->flush(); });
}

void PeerConnection::flush() {
  if (ended_) return;
  const bool finished = collect_output();
  if (writing_.empty()) {
    return finished ? finish_sending() : after_flush();
  }
  if (tls_) encrypt_output();
  if (tls_ && tls_->state() == TlsSession::State::failed) return PeerConnection::tls_failed(tls_->failure());
  write_output();
}

/// Usually there is one chunk, and the socket takes all of it at once.
void PeerConnection::write_output() {
  const auto resume = [this] {
    return [self = shared_from_this()](std::error_code /*reported_by_the_write*/ = {}) {
      if (!self->ended_) self->write_output();
    };
  };
  for (std::size_t total = 0; written_chunks_ < writing_.size(); ++written_chunks_) {
    if (total >= kWrittenInOneTask) return asio::post(strand(), resume());
    std::string& chunk = writing_[written_chunks_];
    std::error_code error;
    const std::size_t count =
        watched_ ? watched_->write_some(chunk, error) : socket_.write_some(asio::buffer(chunk), error);
    if (error && error != asio::error::would_block) return write_failed(error);
    total += count;
    if (count == chunk.size()) continue;
    chunk.erase(0, count);
    if (watched_) return watched_->wait_writable(resume());
    return socket_.async_wait(asio::socket_base::wait_write, strand_.bind(resume()));
  }
  written_chunks_ = 0;
  on_written();
}

void PeerConnection::on_written() {
  bool has_more = false;
  {
    std::lock_guard lock(mutex_);
    queue_.written(writing_);
    queued_bytes_.store(queue_.size(), std::memory_order_relaxed);
    has_more = closing_ || !first_.empty() || (sending_ && queue_.size() != 0) || (tls_ && !tls_->output().empty());
    flushing_ = false;
    if (has_more) request_flush();
  }
  after_write();
  if (!has_more && !ended_) after_flush();
}

/// The peer's last frames may have arrived, so the reader gets a last chance before the end.
void PeerConnection::write_failed(std::error_code error) {
  strand_.after_poll(
      [self = shared_from_this(), error] { self->end(Errc::outcome_unknown, LogLevel::info, error.message()); });
}

void PeerConnection::encrypt_output() {
  for (std::string& chunk : writing_) {
    tls_->encrypt(chunk);
    chunk = std::exchange(tls_->output(), {});
  }
}

bool PeerConnection::is_congested() const noexcept {
  return queued_bytes_.load(std::memory_order_relaxed) > context_->options().max_queue_bytes / kQueueParts;
}

/// Moves the bytes to send next into `writing_`. Returns true if no bytes are left and the connection must be closed.
bool PeerConnection::collect_output() {
  std::lock_guard lock(mutex_);
  if (!first_.empty()) writing_.push_back(std::exchange(first_, {}));
  if (sending_) queue_.take(writing_);
  if (writing_.empty() && tls_ && !tls_->output().empty()) writing_.emplace_back();  // filled by `encrypt_output`
  if (!writing_.empty()) return false;
  flushing_ = false;
  return closing_ && sending_;
}

/// Sets a deadline for a closing connection, because the peer may read nothing. During the handshake, the deadline of
/// the handshake already applies.
void PeerConnection::limit_closing() {
  bool sending = false;
  {
    std::lock_guard lock(mutex_);
    sending = sending_;
  }
  if (!sending || ended_) return;
  set_deadline(context_->options().dead_peer_timeout, Errc::outcome_unknown, LogLevel::info,
               "did not read the last messages in time");
}

/// Call this when everything is sent. Ends only the sending direction. The socket stays open until the peer closes the
/// connection: closing a socket with unread bytes would reset the connection, and the last bytes sent could be lost.
void PeerConnection::finish_sending() {
  std::lock_guard lock(mutex_);
  if (severable_handle_ >= 0) ::shutdown(severable_handle_, SHUT_WR);
}

void PeerConnection::set_deadline(Milliseconds after, std::error_code reason, LogLevel level, std::string why) {
  const std::uint64_t number = ++deadline_number_;
  deadline_.expires_after(after);
  deadline_.async_wait(
      on_strand([this, self = shared_from_this(), number, reason, level, why = std::move(why)](std::error_code error) {
        if (error || number != deadline_number_) return;
        end(reason, level, why);
      }));
}

void PeerConnection::clear_deadline() {
  ++deadline_number_;
  deadline_.cancel();
}

void PeerConnection::end(std::error_code reason, LogLevel level, std::string_view why) {
  if (std::exchange(ended_, true)) return;
  clear_deadline();
  secret_timer_.cancel();
  close_socket();
  if (!why.empty()) log(level, why);
  after_end(reason);
}

std::pair<asio::ip::tcp::socket, std::unique_ptr<TlsSession>> PeerConnection::release() {
  std::lock_guard lock(mutex_);
  severable_handle_ = -1;
  if (watched_) socket_ = watched_->release(socket_.get_executor());
  watched_.reset();
  return {std::move(socket_), std::move(tls_)};
}

void PeerConnection::close_socket() {
  {
    std::lock_guard lock(mutex_);
    severable_handle_ = -1;
  }
  watched_.reset();
  net::close_socket(socket_);
}

}  // namespace dht::net
