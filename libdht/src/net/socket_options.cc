#include "net/socket_options.h"

#include <algorithm>
#include <system_error>

#include <netinet/tcp.h>
#include <sys/socket.h>

namespace dht::net {

void set_peer_socket_options(asio::ip::tcp::socket& socket, std::chrono::milliseconds dead_after) {
  std::error_code ignored;
  socket.set_option(asio::ip::tcp::no_delay(true), ignored);
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  // Send keep-alive probes after 1/2 and 3/4 of `dead_after`. TCP_USER_TIMEOUT decides when the connection ends, also
  // if data waits to be sent.
  const auto set = [&](int option, int value) {
    ::setsockopt(socket.native_handle(), IPPROTO_TCP, option, &value, sizeof value);
  };
  const int milliseconds = static_cast<int>(dead_after.count());
  set(TCP_KEEPINTVL, std::max(1, milliseconds / 4000));
  set(TCP_KEEPCNT, 2);
#if defined(__APPLE__)
  set(TCP_KEEPALIVE, std::max(1, milliseconds / 2000));
  set(TCP_RXT_CONNDROPTIME, std::max(1, milliseconds / 1000));
#else
  set(TCP_KEEPIDLE, std::max(1, milliseconds / 2000));
  set(TCP_USER_TIMEOUT, milliseconds);
#endif
}

void use_small_segments(asio::ip::tcp::socket& socket) {
  // The size to which Linux falls back if it detects such a path (net.ipv4.tcp_base_mss).
  constexpr int kSegmentBytes = 1024;
  ::setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_MAXSEG, &kSegmentBytes, sizeof kSegmentBytes);
}

asio::ip::tcp::socket move_to(asio::io_context& loop, asio::ip::tcp::socket socket) {
  std::error_code error;
  const asio::ip::tcp protocol = socket.local_endpoint(error).protocol();
  const auto handle = socket.release(error);
  asio::ip::tcp::socket moved(loop);
  if (!error) moved.assign(protocol, handle, error);
  return moved;
}

}  // namespace dht::net
