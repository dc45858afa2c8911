// Client: a Table that uses a cluster of dhtd or dht::Server without being a member. It holds no data, has no vote,
// listens on no port and needs no cluster secret.
//
//   dht::Client client{{.servers = "db1:9876,db2:9876", .token = token}};
//   client.put("key", "value");
//
// The client connects at its first operation. It sends each request to the key's primary, or to any other server if it
// cannot reach the primary. It sends a read again until its deadline, but a write only if it is certainly not applied.
// If DNS does not respond, the client uses the last address that it has found for the host name.
//
// Calls of `wait_for_change` do not delay other requests. Their number on a connection is limited, and a cancelled call
// keeps its place for up to 10 s. A server works on fewer requests of a connection at once if the responses may be
// large.
//
// Errors besides those of Table, none of which changes anything. `explain` names the server and the cause.
// - unreachable: no server has answered.
// - access_denied: the token or a certificate was refused, or the token may not do this.
// - incompatible: the port belongs to another program.
// - conflict: the servers have left the cluster, or belong to another one than at first.
//
// Thread rule: as in dht/table.h. The destructor fails the operations in flight with Errc::stopped, or with
// outcome_unknown for a write that was sent, and returns promptly. Destroy the client before the parts that it got.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>

#include <dht/defaults.h>
#include <dht/log.h>
#include <dht/partitioner.h>
#include <dht/scheduler.h>
#include <dht/security.h>
#include <dht/table.h>
#include <dht/transport.h>

namespace dht {

struct ClientOptions {
  /// Some members of the cluster, or a load balancer in front of it: a list as for `parse_peer_list`.
  std::string servers = "localhost:" + std::to_string(kDefaultPort);
  /// From `dhtd make-token`; empty if the servers have no tokens. Beyond loopback a token needs `tls`, or "http://"
  /// in `servers`; otherwise the constructor throws, and a client of a local server connects to no member on another
  /// machine. These checks are skipped with `ClientParts::transport`.
  std::string token{};
  /// If this is set, all connections use TLS: see `make_client_tls_context` in dht/gnutls.h. A server with
  /// "https://" needs it.
  std::shared_ptr<const TlsContext> tls{};
  /// False: the client connects only to `servers`, which costs most requests a second hop. For members whose advertised
  /// addresses mean other machines here, because these would get the token.
  bool use_advertised_addresses = true;
  /// The limits for unanswered requests, and for their bytes. Further requests fail with Errc::overloaded.
  std::size_t max_requests_in_flight = 65536;
  std::size_t max_request_bytes = kDefaultRequestMemoryBytes;
  /// The client stays with the cluster that it has reached first. A cluster in memory that was restarted as a whole is
  /// another one, without the old entries. If this handler is set, the client moves to such a cluster when no known
  /// server answers for the old one, and calls the handler. Unless several threads run the client's loop, this call
  /// comes before the new cluster's first answer.
  std::function<void()> on_new_cluster{};
  LogSink log{};  ///< gets a line when a server fails; must not call the client
};

/// The client makes each part that is null, and a thread for these parts.
struct ClientParts {
  Scheduler* scheduler = nullptr;
  Transport* transport = nullptr;  ///< see `make_client_transport` in dht/asio.h
  /// If the cluster has another partitioner than this one, most requests take a second hop.
  const Partitioner* partitioner = nullptr;
};

class Client final : public Table {
 public:
  /// Returns at once. Throws std::invalid_argument if an option is impossible.
  explicit Client(ClientOptions options = {}, ClientParts parts = {});
  ~Client() override;
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  /// Blocks until a server has accepted the client, or throws std::system_error with the cause. Operations do not need
  /// this call; it lets a program find a wrong setting at its start.
  void wait_until_ready(std::chrono::milliseconds timeout = kDefaultReadyTimeout);
  /// The same with a handler. `stop` makes it fail with Errc::cancelled. See also dht/async.h.
  void when_ready(std::chrono::milliseconds timeout, const std::stop_token& stop,
                  Function<void(std::error_code)> handler);

 private:
  class Impl;

  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override;
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override;
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override;
  /// `ListOptions::only_own` is an invalid argument, because a client has no partitions.
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override;
  OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler) override;
  std::shared_ptr<pubsub::Broker> do_broker() override;
  void do_cancel(OperationId operation) override;
  std::string do_explain(std::error_code error) const override;
  Scheduler* do_time_source() override;
  bool runs_on_this_thread() const noexcept override;

  std::unique_ptr<Impl> impl_;
};

}  // namespace dht
