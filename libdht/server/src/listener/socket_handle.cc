#include "listener/socket_handle.h"

#include <cerrno>

#include <asio/error.hpp>
#include <sys/socket.h>
#include <unistd.h>

namespace dhtd::listener {

SocketHandle SocketHandle::accept(asio::ip::tcp::acceptor& acceptor, std::error_code& error) noexcept {
  asio::ip::tcp::endpoint remote;
  auto size = static_cast<socklen_t>(remote.capacity());
  const int handle = ::accept4(acceptor.native_handle(), remote.data(), &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
  error = handle >= 0 ? std::error_code() : std::error_code(errno, asio::error::get_system_category());
  return SocketHandle(handle, remote);
}

SocketHandle::~SocketHandle() {
  if (handle_ >= 0) ::close(handle_);
}

}  // namespace dhtd::listener
