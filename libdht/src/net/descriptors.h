// Opens and closes sockets so that a child process cannot keep them alive. Asio does not set close-on-exec. A child
// that does not call exec shares every socket anyway, so a socket is shut down before it is closed.
//
// Thread rule: functions on the caller's socket.
#pragma once

#include <cerrno>
#include <system_error>

#include <asio/error.hpp>
#include <asio/ip/tcp.hpp>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

namespace dht::net {

#if defined(__APPLE__)
/// macOS cannot set close-on-exec atomically. Asio suppresses SIGPIPE there only for the sockets that it opens itself.
inline int with_socket_flags(int descriptor) {
  constexpr int kOn = 1;
  if (descriptor < 0) return descriptor;
  if (::fcntl(descriptor, F_SETFD, FD_CLOEXEC) == 0 &&
      ::setsockopt(descriptor, SOL_SOCKET, SO_NOSIGPIPE, &kOn, sizeof kOn) == 0) {
    return descriptor;
  }
  ::close(descriptor);
  errno = ECONNABORTED;  // setsockopt fails if the peer has already reset the connection
  return -1;
}
inline int open_descriptor(int family) { return with_socket_flags(::socket(family, SOCK_STREAM, 0)); }
inline int accept_descriptor(int listener) { return with_socket_flags(::accept(listener, nullptr, nullptr)); }
#else
inline int open_descriptor(int family) { return ::socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0); }
inline int accept_descriptor(int listener) { return ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC); }
#endif

/// Gives the result of a system call to a closed socket or acceptor.
void take_descriptor(auto& socket, const asio::ip::tcp& protocol, int descriptor, std::error_code& error) {
  if (descriptor < 0) {
    error = {errno, asio::error::get_system_category()};
    return;
  }
  socket.assign(protocol, descriptor, error);
  if (error) ::close(descriptor);
}

void open_socket(auto& socket, const asio::ip::tcp& protocol, std::error_code& error) {
  take_descriptor(socket, protocol, open_descriptor(protocol.family()), error);
}

inline void close_socket(asio::ip::tcp::socket& socket) {
  std::error_code ignored;
  socket.shutdown(asio::socket_base::shutdown_send, ignored);
  socket.close(ignored);
}

inline void close_socket(asio::ip::tcp::acceptor& acceptor) {
  if (acceptor.is_open()) ::shutdown(acceptor.native_handle(), SHUT_RD);
  std::error_code ignored;
  acceptor.close(ignored);
}

}  // namespace dht::net
