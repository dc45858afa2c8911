#include "listener/watched_socket.h"

#include <cerrno>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include <asio/detail/reactor_op.hpp>
#include <asio/error.hpp>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"

namespace dhtd::listener {
namespace {

using asio::ip::tcp;

std::error_code last_error() noexcept {
  // EAGAIN and EWOULDBLOCK mean the same, but are different numbers on some systems.
  if (errno == EAGAIN || errno == EWOULDBLOCK) return asio::error::would_block;
  return {errno, asio::error::get_system_category()};
}

/// Makes a system call, and repeats it if a signal has interrupted it.
template <typename Call>
ssize_t uninterrupted(Call call) noexcept {
  for (;;) {
    const ssize_t result = call();
    if (result >= 0 || errno != EINTR) return result;
  }
}

/// Returns nullopt if the connection no longer exists.
std::optional<tcp::endpoint> local_end_of(int handle) {
  tcp::endpoint endpoint;
  auto size = static_cast<socklen_t>(endpoint.capacity());
  if (::getsockname(handle, endpoint.data(), &size) != 0 || size > endpoint.capacity()) return std::nullopt;
  endpoint.resize(size);
  return endpoint;
}

}  // namespace

/// An operation that waits in Asio's reactor. A `Kind::writable` operation deletes itself when the socket is writable.
/// Every operation deletes itself when the reactor calls it after `abandon`, and when the loop is destroyed.
class WatchedSocket::Operation final : public asio::detail::reactor_op {
 public:
  enum class Kind : std::uint8_t { readable, writable };

  Operation(Kind kind, WatchedSocket& socket, Handler handler)
      : reactor_op(std::error_code(), &perform_now, &completed),
        kind_(kind),
        socket_(&socket),
        handler_(std::move(handler)) {}

  void enqueue() {
    is_being_queued_ = true;
    const bool is_read = kind_ == Kind::readable;
    // The last argument lets the reactor try the operation first. For a read it is true: `perform_now` refuses, and the
    // reactor makes no system call. For a write it is false: the reactor must ask the kernel, because the socket may
    // have become writable after the write that blocked.
    socket_->reactor_.start_op(is_read ? Reactor::read_op : Reactor::write_op, socket_->handle_, socket_->registration_,
                               this, false, is_read);
    is_being_queued_ = false;
  }
  void abandon() noexcept { socket_ = nullptr; }

 private:
  static status perform_now(reactor_op* base) {
    return static_cast<Operation*>(base)->is_being_queued_ ? not_done : done;
  }
  static void completed(void* loop, asio::detail::operation* base, const std::error_code&, std::size_t) {
    auto* operation = static_cast<Operation*>(base);
    if (loop == nullptr || operation->socket_ == nullptr) return destroy(operation);
    if (operation->kind_ == Kind::readable) {
      operation->enqueue();
      return operation->handler_();
    }
    operation->socket_->awaiting_writable_ = nullptr;
    Handler handler = std::move(operation->handler_);
    destroy(operation);
    handler();
  }
  static void destroy(Operation* operation) { std::unique_ptr<Operation>{operation}; }

  const Kind kind_;
  bool is_being_queued_ = false;
  WatchedSocket* socket_;
  Handler handler_;
};

WatchedSocket::WatchedSocket(asio::io_context& loop, SocketHandle socket)
    : loop_(loop), reactor_(asio::use_service<Reactor>(loop)), handle_(socket.release()) {}

WatchedSocket::~WatchedSocket() { close(); }

std::error_code WatchedSocket::watch(Handler on_readable) {
  DHT_ASSERT(watching_ == nullptr && handle_ >= 0);
  reactor_.init_task();
  if (const int error = reactor_.register_descriptor(handle_, registration_))
    return {error, asio::error::get_system_category()};
  watching_ = std::make_unique<Operation>(Operation::Kind::readable, *this, std::move(on_readable)).release();
  watching_->enqueue();
  return {};
}

void WatchedSocket::wait_writable(Handler on_writable) {
  DHT_ASSERT(watching_ != nullptr && awaiting_writable_ == nullptr);
  awaiting_writable_ = std::make_unique<Operation>(Operation::Kind::writable, *this, std::move(on_writable)).release();
  awaiting_writable_->enqueue();
}

std::size_t WatchedSocket::read_some(std::span<char> into, std::error_code& error) noexcept {
  const ssize_t count = uninterrupted([&] { return ::recv(handle_, into.data(), into.size(), 0); });
  error = count > 0 ? std::error_code() : count == 0 ? std::error_code(asio::error::eof) : last_error();
  return count > 0 ? static_cast<std::size_t>(count) : 0;
}

bool WatchedSocket::has_input() const noexcept {
  char byte = 0;
  return uninterrupted([&] { return ::recv(handle_, &byte, 1, MSG_PEEK | MSG_DONTWAIT); }) > 0;
}

bool WatchedSocket::has_client_closed() const noexcept {
  pollfd watched{.fd = handle_, .events = POLLRDHUP, .revents = 0};
  return ::poll(&watched, 1, 0) > 0;
}

std::size_t WatchedSocket::write_some(std::string_view bytes, std::error_code& error) noexcept {
  const ssize_t count = uninterrupted([&] { return ::send(handle_, bytes.data(), bytes.size(), MSG_NOSIGNAL); });
  error = count >= 0 ? std::error_code() : last_error();
  return count > 0 ? static_cast<std::size_t>(count) : 0;
}

std::error_code WatchedSocket::shutdown_send() noexcept {
  return ::shutdown(handle_, SHUT_WR) == 0 ? std::error_code() : last_error();
}

void WatchedSocket::reset_on_close() noexcept {
  resets_on_close_ = true;
  const linger at_once{.l_onoff = 1, .l_linger = 0};
  ::setsockopt(handle_, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
}

void WatchedSocket::forget_operations() noexcept {
  for (Operation* operation : {std::exchange(watching_, nullptr), std::exchange(awaiting_writable_, nullptr)}) {
    if (operation != nullptr) operation->abandon();
  }
}

void WatchedSocket::close() noexcept {
  if (handle_ < 0) return;
  forget_operations();
  // A forked child may share the socket. Closing it would then end neither the registration nor the connection.
  reactor_.deregister_descriptor(handle_, registration_, false);
  if (!resets_on_close_) ::shutdown(handle_, SHUT_WR);
  ::close(std::exchange(handle_, -1));
  reactor_.cleanup_descriptor_data(registration_);
}

asio::ip::tcp::socket WatchedSocket::release() {
  const auto local = local_end_of(handle_);
  forget_operations();
  reactor_.deregister_descriptor(handle_, registration_, false);
  reactor_.cleanup_descriptor_data(registration_);
  asio::ip::tcp::socket socket(loop_);
  std::error_code ignored;  // a broken socket reports its error at the first read
  socket.assign(local ? local->protocol() : tcp::v6(), std::exchange(handle_, -1), ignored);
  socket.non_blocking(false, ignored);
  return socket;
}

}  // namespace dhtd::listener
