// libdht on Asio: a scheduler, a TCP transport, and operations with completion tokens. Only this header and dht/async.h
// include Asio (standalone).
//
// `AsioScheduler` and `make_tcp_transport` implement dht/scheduler.h and dht/transport.h on the program's own
// io_contexts. `async_get` and the other functions take any completion token: a callback, `asio::use_awaitable`,
// `asio::use_future`. These functions work with any Asio from 1.22 on. The scheduler and the transports are compiled
// into the library, so they need the Asio of its build; with another one a program that uses them does not compile.
//
// With clang, `co_await` needs -DASIO_HAS_CO_AWAIT: Asio 1.22 (Debian 12) looks only for <experimental/coroutine>,
// which libstdc++ does not have. pkg-config, CMake and Meson pass this option. This header cannot define the macro,
// because a program may include Asio first.
//
// Thread rule: as in dht/scheduler.h and dht/transport.h. Any number of threads may run an io_context. The io_contexts
// must outlive a TcpTransport; a scheduler or a client's transport stops with its io_context. When these are destroyed,
// no thread needs to run the io_context, and it may run again later.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <asio/async_result.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/version.hpp>

#include <dht/detail/asio_options.h>
#include <dht/detail/token_operation.h>
#include <dht/error.h>
#include <dht/log.h>
#include <dht/node.h>
#include <dht/peer_protocol.h>
#include <dht/scheduler.h>
#include <dht/security.h>
#include <dht/subscription.h>
#include <dht/table.h>
#include <dht/transport.h>
#include <dht/watch.h>

#if __has_include(<dht/built_asio.h>)
#include <dht/built_asio.h>
#endif
#if defined(DHT_BUILT_ASIO_VERSION) && \
    (DHT_BUILT_ASIO_VERSION != ASIO_VERSION || DHT_BUILT_ASIO_OPTIONS != DHT_ASIO_OPTIONS)
#define DHT_NEEDS_BUILT_ASIO                                                                                           \
  __attribute__((unavailable(                                                                                          \
      "libdht was built with another version of Asio, or other ASIO_ macros (see dht/built_asio.h), so it cannot run " \
      "on this program's io_context. Build libdht with your Asio, or let the table use its own thread: the async_ "    \
      "functions work with any Asio")))
#else
#define DHT_NEEDS_BUILT_ASIO
#endif

namespace dht {

struct ClientOptions;

/// A Scheduler on real time. Its tasks run one at a time on the threads that run `loop`. The destructor waits for a
/// task that is running on another thread, and drops all waiting tasks.
class AsioScheduler final : public Scheduler {
 public:
  DHT_NEEDS_BUILT_ASIO explicit AsioScheduler(asio::io_context& loop);
  ~AsioScheduler() override;
  AsioScheduler(const AsioScheduler&) = delete;
  AsioScheduler& operator=(const AsioScheduler&) = delete;

  Instant now() const override;
  std::uint64_t wall_ms() const override;
  void post(Function<void()> task) override;
  [[nodiscard]] std::unique_ptr<Timer> call_later(Duration delay, Function<void()> task) override;
  bool runs_on_this_thread() const noexcept override;
  std::uint64_t random() override;

 private:
  class Core;
  /// Shared with handlers in the io_context, because these may outlive the AsioScheduler.
  std::shared_ptr<Core> core_;
};

/// Returns the queue size of a connection, in bytes, for values of up to `max_value_bytes`. The queue has room for
/// several such values: if it refused a frame, the stream to a backup would break.
constexpr std::size_t queue_bytes_for(std::size_t max_value_bytes) noexcept {
  constexpr std::size_t kUsual = 64u * 1024 * 1024;
  constexpr std::size_t kLargest = 8;
  return std::max(kUsual, kLargest * max_value_bytes);
}

struct TcpTransportOptions {
  /// The host and port at which the transport accepts peers. It listens at every address of the host. With port 0 the
  /// system chooses a free port. If this is empty, the transport does not listen, and gets connections only through
  /// `adopt`.
  std::optional<Address> listen{};
  /// The limit for the bytes that are queued on one connection. If a frame does not fit, `send` fails and `reply`
  /// closes the connection. A frame of any size fits into an empty queue, and a large one leaves room for others.
  std::size_t max_queue_bytes = queue_bytes_for(0);
  /// The limit for the time to resolve the host and connect to one of its addresses.
  std::chrono::milliseconds connect_timeout{3000};
  /// The limit for the time from the connection to the end of the handshake, on both sides.
  std::chrono::milliseconds handshake_timeout{3000};
  /// A connection breaks if the peer acknowledges nothing for this time.
  std::chrono::milliseconds dead_peer_timeout{10000};
  /// The pause after the n-th failed attempt in a row to connect: backoff_min * 2^(n-1), but at most backoff_max. A
  /// random part of up to half is subtracted, so that many nodes do not try again at the same moment. During the pause
  /// `send` fails with Errc::unreachable.
  std::chrono::milliseconds backoff_min{50};
  std::chrono::milliseconds backoff_max{2000};
  PeerSecurity security{};
  /// How often each connection looks for a changed secret. Three failed checks in a row end the connection.
  std::chrono::milliseconds secret_check_interval{1000};
  /// The limit for accepted connections that must still prove the secret, or are being refused. Above it, the
  /// oldest is closed. At least 1.
  std::size_t max_unauthenticated = 256;
  LogSink log{};
  /// If set, the connections of the control lane run on this loop, and no others. It is the loop of
  /// `NodeParts::control_scheduler`.
  asio::io_context* control_loop = nullptr;
};

/// True for a loopback address, also in the form that it has on an IPv6 socket (::ffff:127.0.0.1).
inline bool is_loopback(const asio::ip::address& address) {
  const bool is_mapped = address.is_v6() && address.to_v6().is_v4_mapped();
  return is_mapped ? asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).is_loopback()
                   : address.is_loopback();
}

/// A Transport over TCP. The format of the bytes is in libdht/doc/internals/wire_format.md.
class TcpTransport : public Transport {
 public:
  /// Takes over a connection on which a peer has sent `GET kPeerPath` with `Upgrade: kPeerUpgrade`. `leftover` has the
  /// bytes that were read after the head of this request; they are copied. The transport answers the request, and
  /// frames follow. The socket stays on its executor. If the transport is not running, the socket is closed
  /// immediately. If the request came over TLS, `tls` is its session, and `leftover` is plaintext.
  virtual void adopt(asio::ip::tcp::socket socket, std::string_view leftover, std::unique_ptr<TlsSession> tls = {}) = 0;
  /// Returns `options.listen` with the port that is really used, or nullopt if the transport does not listen.
  virtual std::optional<Address> listening() const = 0;
  /// True if `options.listen` has port 0.
  bool is_on_random_port() const noexcept { return is_on_random_port_; }

 protected:
  bool is_on_random_port_ = false;
};

/// Makes a TCP transport. Binds to its address immediately, and throws std::system_error with a sentence if this fails.
/// Connections that come before `start()` wait in the operating system. All connections are spread over `loops` (at
/// least one).
DHT_NEEDS_BUILT_ASIO std::unique_ptr<TcpTransport> make_tcp_transport(std::vector<asio::io_context*> loops,
                                                                      TcpTransportOptions options);

/// Makes the transport of a Client that runs on the program's own loop. It uses the token and the TLS of `options`.
/// Throws std::invalid_argument for an impossible token. Without TLS it also throws for a server with "https://",
/// and for a token beyond loopback unless the server has "http://".
DHT_NEEDS_BUILT_ASIO std::unique_ptr<Transport> make_client_transport(asio::io_context& loop,
                                                                      const ClientOptions& options);

// Operations with completion tokens. The handler is posted to its associated executor (by default Asio's system
// executor), so it never runs inside the initiating call. The operation counts as work on that executor. The handler's
// cancellation slot can cancel the operation. A write can be cancelled only with the types `terminal` and `partial`,
// because a cancelled write may have been done. If the handler's io_context is destroyed first, the handler is
// destroyed with it. A TableDecorator must live until the handler is called. Keys and values need to be valid only
// during the call. dht/async.h has further operations.

/// Calls `Table::get`. The handler's signature: void(std::error_code, std::optional<Entry>).
template <typename Token>
auto async_get(Table& table, std::string_view key, const ReadOptions& options, Token&& token) {
  return detail::async_operation<Token, std::optional<Entry>>(
      table, asio::cancellation_type::all, token,
      [&table, key = std::string(key), options](GetHandler done) { return table.get(key, options, std::move(done)); });
}
template <typename Token>
auto async_get(Table& table, std::string_view key, Token&& token) {
  return async_get(table, key, ReadOptions{}, std::forward<Token>(token));
}

/// Calls `Table::wait_for_change`. The handler's signature: void(std::error_code, ChangeResult). It is no error if the
/// time is over.
template <typename Token>
auto async_wait_for_change(Table& table, std::string_view key, Version known, std::chrono::milliseconds time,
                           Token&& token) {
  return detail::async_operation<Token, ChangeResult>(
      table, asio::cancellation_type::all, token, [&table, key = std::string(key), known, time](auto done) {
        return table.wait_for_change(
            key, known, time, [done = std::move(done)](std::error_code error, std::optional<Entry> entry) mutable {
              const bool is_changed = !error;
              if (error == Errc::unchanged) error.clear();
              done(error, ChangeResult{is_changed, std::move(entry)});
            });
      });
}

/// Calls `Table::multi_get`. The handler's signature: void(std::error_code, std::vector<std::optional<Entry>>). Cannot
/// be cancelled.
template <typename Token, typename Keys = std::initializer_list<std::string_view>>
auto async_multi_get(Table& table, Keys&& keys, const ReadOptions& options, Token&& token) {
  return asio::async_initiate<Token, void(std::error_code, std::vector<std::optional<Entry>>)>(
      [&table, keys = detail::collect_keys(keys), options](auto handler) {
        detail::start_operation(std::move(handler), [&](MultiGetHandler done) {
          table.multi_get(detail::views_of(keys), options, std::move(done));
        });
      },
      token);
}
template <typename Token, typename Keys = std::initializer_list<std::string_view>>
auto async_multi_get(Table& table, Keys&& keys, Token&& token) {
  return async_multi_get(table, keys, ReadOptions{}, std::forward<Token>(token));
}

/// Calls `Table::put`. The handler's signature: void(std::error_code, WriteResult).
template <typename Token>
auto async_put(Table& table, std::string_view key, std::string_view value, const WriteOptions& options, Token&& token) {
  return detail::async_write<Token>(table, {WriteRequest::Kind::put, key, value}, options, token);
}
template <typename Token>
auto async_put(Table& table, std::string_view key, std::string_view value, Token&& token) {
  return async_put(table, key, value, WriteOptions{}, std::forward<Token>(token));
}

void async_put(Table& table, std::string_view key, NotAString auto value, auto&& token) = delete;
void async_put(Table& table, std::string_view key, NotAString auto value, const WriteOptions&, auto&& token) = delete;

/// Calls `Table::erase`. The handler's signature: void(std::error_code, WriteResult).
template <typename Token>
auto async_erase(Table& table, std::string_view key, const WriteOptions& options, Token&& token) {
  return detail::async_write<Token>(table, {WriteRequest::Kind::erase, key, {}}, options, token);
}
template <typename Token>
auto async_erase(Table& table, std::string_view key, Token&& token) {
  return async_erase(table, key, WriteOptions{}, std::forward<Token>(token));
}

/// Calls `Table::transact`. The handler's signature: void(std::error_code, TransactionResult).
template <typename Token>
auto async_transact(Table& table, std::span<const TransactionStep> steps, const TransactionOptions& options,
                    Token&& token) {
  return detail::async_operation<Token, TransactionResult>(
      table, detail::kWriteCancellation, token, [&table, steps = OwnedSteps(steps), options](TransactionHandler done) {
        return table.transact(steps.get(), options, std::move(done));
      });
}
template <typename Token>
auto async_transact(Table& table, std::span<const TransactionStep> steps, Token&& token) {
  return async_transact(table, steps, TransactionOptions{}, std::forward<Token>(token));
}
template <typename Token, typename Steps = std::initializer_list<TransactionStep>>
requires detail::StepRange<Steps> || std::same_as<Steps, std::initializer_list<TransactionStep>>
auto async_transact(Table& table, Steps&& steps, const TransactionOptions& options, Token&& token) {
  return async_transact(table, detail::collect_steps(steps), options, std::forward<Token>(token));
}
template <typename Token, typename Steps = std::initializer_list<TransactionStep>>
requires detail::StepRange<Steps> || std::same_as<Steps, std::initializer_list<TransactionStep>>
auto async_transact(Table& table, Steps&& steps, Token&& token) {
  return async_transact(table, detail::collect_steps(steps), std::forward<Token>(token));
}

/// Calls `Table::increment`. The handler's signature: void(std::error_code, std::int64_t).
template <typename Token>
auto async_increment(Table& table, std::string_view key, std::int64_t amount, const IncrementOptions& options,
                     Token&& token) {
  return detail::async_operation<Token, std::int64_t>(
      table, detail::kWriteCancellation, token,
      [&table, key = std::string(key), amount, options](IncrementHandler done) {
        return table.increment(key, amount, options, std::move(done));
      });
}
template <typename Token>
auto async_increment(Table& table, std::string_view key, std::int64_t amount, Token&& token) {
  return async_increment(table, key, amount, IncrementOptions{}, std::forward<Token>(token));
}

/// Calls `Table::expire`. The handler's signature: void(std::error_code, bool).
template <typename Token>
auto async_expire(Table& table, std::string_view key, Ttl ttl, const TransactionOptions& options, Token&& token) {
  return detail::async_operation<Token, bool>(table, detail::kWriteCancellation, token,
                                              [&table, key = std::string(key), ttl, options](ExpireHandler done) {
                                                return table.expire(key, ttl, options, std::move(done));
                                              });
}
template <typename Token>
auto async_expire(Table& table, std::string_view key, Ttl ttl, Token&& token) {
  return async_expire(table, key, ttl, TransactionOptions{}, std::forward<Token>(token));
}

/// Calls `Table::list`. The handler's signature: void(std::error_code, TablePage).
template <typename Token>
auto async_list(Table& table, TableCursor from, const ListOptions& options, Token&& token) {
  return detail::async_operation<Token, TablePage>(
      table, asio::cancellation_type::all, token,
      [&table, from, options](TablePageHandler done) { return table.list(from, options, std::move(done)); });
}
template <typename Token>
auto async_list(Table& table, TableCursor from, Token&& token) {
  return async_list(table, from, ListOptions{}, std::forward<Token>(token));
}

/// Calls `Watch::next`. The handler's signature: void(std::error_code, WatchEvent). The watch must live until then.
template <typename Token>
auto async_next(Watch& watch, Token&& token) {
  return asio::async_initiate<Token, void(std::error_code, WatchEvent)>(
      [&watch](auto handler) {
        auto slot = asio::get_associated_cancellation_slot(handler);
        if (slot.is_connected()) slot.assign([&watch](asio::cancellation_type) { watch.cancel(); });
        detail::start_operation(std::move(handler), [&](WatchHandler done) { watch.next(std::move(done)); });
      },
      token);
}

/// Calls `Table::publish`. The handler's signature: void(std::error_code, std::uint64_t). Cannot be cancelled.
template <typename Token>
auto async_publish(Table& table, std::string_view channel, std::string_view payload, const PublishOptions& options,
                   Token&& token) {
  return asio::async_initiate<Token, void(std::error_code, std::uint64_t)>(
      [&table, channel = std::string(channel), payload = std::string(payload), options](auto handler) {
        detail::start_operation(std::move(handler), [&](PublishHandler done) {
          table.publish(channel, payload, options, std::move(done));
        });
      },
      token);
}
template <typename Token>
auto async_publish(Table& table, std::string_view channel, std::string_view payload, Token&& token) {
  return async_publish(table, channel, payload, PublishOptions{}, std::forward<Token>(token));
}

/// Calls `Subscription::open`. The handler's signature: void(std::error_code, Subscription). Cannot be cancelled.
template <typename Token>
auto async_subscribe(Table& table, const SubscriptionOptions& options, Token&& token) {
  return asio::async_initiate<Token, void(std::error_code, Subscription)>(
      [&table, options](auto handler) {
        detail::start_operation(std::move(handler), [&](Subscription::OpenHandler done) {
          Subscription::open(table, options, std::move(done));
        });
      },
      token);
}

/// Calls `Subscription::next`. The handler's signature: void(std::error_code, ChannelMessage). The subscription must
/// live until then.
template <typename Token>
auto async_next(Subscription& subscription, Token&& token) {
  return asio::async_initiate<Token, void(std::error_code, ChannelMessage)>(
      [&subscription](auto handler) {
        auto slot = asio::get_associated_cancellation_slot(handler);
        if (slot.is_connected()) slot.assign([&subscription](asio::cancellation_type) { subscription.cancel(); });
        detail::start_operation(std::move(handler),
                                [&](Subscription::MessageHandler done) { subscription.next(std::move(done)); });
      },
      token);
}

/// Calls `Node::join`. The handler's signature: void(std::error_code). Cannot be cancelled: a join always ends by
/// itself.
template <typename Token>
auto async_join(Node& node, std::string_view peers, Token&& token) {
  return asio::async_initiate<Token, void(std::error_code)>(
      [&node](auto handler, const std::string& owned_peers) {
        detail::start_operation(std::move(handler), [&](auto done) {
          node.join(owned_peers, [done = std::move(done)](Status status) mutable { done(status.code); });
        });
      },
      token, std::string(peers));
}

/// Calls `Node::leave`. The handler's signature: void(std::error_code). Cannot be cancelled.
template <typename Token>
auto async_leave(Node& node, Token&& token) {
  return asio::async_initiate<Token, void(std::error_code)>(
      [&node](auto handler) {
        detail::start_operation(std::move(handler), [&](auto done) {
          node.leave([done = std::move(done)](Status status) mutable { done(status.code); });
        });
      },
      token);
}

}  // namespace dht
