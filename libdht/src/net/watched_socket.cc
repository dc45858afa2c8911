#include "net/watched_socket.h"

#include <cerrno>
#include <optional>
#include <utility>

#include <asio/error.hpp>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "net/descriptors.h"

namespace dht::net {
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

std::error_code WatchedSocket::watch(Handler on_readable) {
  DHT_ASSERT(!watch_);
  std::error_code error;
  const auto added = poller_.add(handle_, std::move(on_readable), error);
  if (!error) watch_ = added;
  return error;
}

void WatchedSocket::wait_writable(Handler on_writable) {
  DHT_ASSERT(watch_ && !(*watch_)->on_writable);
  poller_.wait_writable(*watch_, std::move(on_writable));
}

std::size_t WatchedSocket::read_some(std::span<char> into, std::error_code& error) noexcept {
  const ssize_t count = uninterrupted([&] { return ::recv(handle_, into.data(), into.size(), MSG_DONTWAIT); });
  error = count > 0 ? std::error_code() : count == 0 ? std::error_code(asio::error::eof) : last_error();
  return count > 0 ? static_cast<std::size_t>(count) : 0;
}

bool WatchedSocket::has_input() const noexcept {
  char byte = 0;
  return uninterrupted([&] { return ::recv(handle_, &byte, 1, MSG_PEEK | MSG_DONTWAIT); }) > 0;
}

std::size_t WatchedSocket::unread_bytes() const noexcept {
  int bytes = 0;
  return ::ioctl(handle_, FIONREAD, &bytes) == 0 ? static_cast<std::size_t>(bytes) : 0;
}

std::size_t WatchedSocket::write_some(std::string_view bytes, std::error_code& error) noexcept {
  const ssize_t count =
      uninterrupted([&] { return ::send(handle_, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT); });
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

void WatchedSocket::stop_watching() {
  if (watch_) poller_.remove(*watch_);
  watch_.reset();
}

void WatchedSocket::close() noexcept {
  if (handle_ < 0) return;
  stop_watching();
  // A forked child may share the socket. Closing it would then not end the connection.
  if (!resets_on_close_) ::shutdown(handle_, SHUT_WR);
  ::close(std::exchange(handle_, -1));
}

asio::ip::tcp::socket WatchedSocket::release(const asio::any_io_executor& loop) {
  const auto local = local_end_of(handle_);
  stop_watching();
  asio::ip::tcp::socket socket(loop);
  std::error_code ignored;  // a broken socket reports its error at the first read
  take_descriptor(socket, local ? local->protocol() : tcp::v6(), std::exchange(handle_, -1), ignored);
  socket.non_blocking(false, ignored);
  return socket;
}

}  // namespace dht::net
