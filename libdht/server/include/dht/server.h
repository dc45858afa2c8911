// Server: a Node that serves HTTP, Redis clients, /metrics, /ui/ and other nodes on one port. dhtd is a program around
// this class. It is in a separate library, dht-server.
//
// The server has its own threads. It installs no signal handler, changes no limit of the process, and never ends the
// process. Several servers can run in one process.
//
// Thread rule: all methods may be called from any thread. The destructor, `leave()`, `stop` and `wait` block, so do not
// call them in a handler or in `ServerOptions::on_end`. `ServerOptions::log` must not call the server at all. Handlers
// of table operations, `log` and `on_end` must not throw.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <stop_token>
#include <string_view>
#include <vector>

#include <dht/http_route.h>
#include <dht/node.h>
#include <dht/server_options.h>

namespace dht {

struct RocksdbOptions;

struct ServerParts {
  NodeStorage storage{};  ///< by default in memory
  /// Opens `ServerOptions::data_dir`. Pass `make_rocksdb_storage` of dht/rocksdb.h. Unlike a given `storage`, this one
  /// gets its share of file descriptors, and reports its syncs in /metrics.
  std::function<std::unique_ptr<Storage>(const RocksdbOptions&)> open_data_dir{};
  const Partitioner* partitioner = nullptr;  ///< must outlive the server; Redis Cluster clients need the default
  std::vector<HttpRoute> routes{};
  /// True: `routes` and `/readyz` answer 503 until `Server::open_routes`. Meanwhile the program can make what its
  /// routes need from the running table, such as a Mirror. The table serves HTTP and Redis clients in that time, and
  /// `is_ready` and `wait_until_ready` do not wait for `open_routes`.
  bool defers_routes = false;
};

class Server {
 public:
  /// Opens nothing yet. Throws std::invalid_argument if options contradict each other, or a route is invalid.
  explicit Server(ServerOptions options = {}, ServerParts parts = {});
  /// Stops like `stop`, but only logs a failure. Call `abort` first to end without a hand-over.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// Opens the ports and the storage, and begins to serve. With `ServerOptions::join` the node finds its cluster
  /// afterwards: see `wait_until_ready`. Throws std::invalid_argument for an impossible option, and std::runtime_error
  /// if a port or a file cannot be used; `start` may then be called again. Throws std::logic_error after a successful
  /// start.
  void start();
  /// Like `Node::wait_until_ready`. The error is Errc::stopped if the server does not run.
  void wait_until_ready(std::chrono::milliseconds timeout = kDefaultReadyTimeout);
  /// The same with a handler. `stop` makes it fail with Errc::cancelled. See also dht/async.h.
  void when_ready(std::chrono::milliseconds timeout, const std::stop_token& stop,
                  Function<void(std::error_code)> handler);
  /// See `ServerParts::defers_routes`. The handlers of the routes see all that this thread has done before the call.
  void open_routes() noexcept;
  /// Removes this node from its cluster, as `POST /dht/leave` does: the other members take its entries and its vote. To
  /// shrink a cluster with data directories, call this before `stop`. The server goes on, but refuses clients until it
  /// joins again. The last member stays, and keeps its entries. Throws std::system_error with an error of
  /// `Node::leave_if_it_fits`, with Errc::stopped if no node runs, or with Errc::would_deadlock.
  void leave();
  void leave(StatusHandler handler);
  /// Hands this node's partitions over to the other members, answers the last requests, and closes everything. A node
  /// with durable storage stays a member, and any other node leaves its cluster. Throws std::system_error with the
  /// result of `wait` if that is an error. Before `start` this call and the next two do nothing.
  void stop();
  /// Like `stop`, but returns at once.
  void begin_stop();
  /// Ends the server without a hand-over, as a crash would, and returns at once. The log gets a line with `reason`.
  void abort(std::string_view reason = "aborted");
  /// Waits until the server has ended and has closed everything. Returns at once if it was never started. Errors:
  /// - std::errc::timed_out: the hand-over made no progress, or exceeded `ServerOptions::stop_timeout`. If a thread of
  ///   the server hangs, only `ServerOptions::on_end` gets the result in time, and this call waits for the thread.
  /// - Errc::cancelled: `abort` was called before the hand-over was complete.
  /// - std::errc::io_error: the storage has failed, is full, or does not belong to this node any more. With
  ///   `data_dir` and a minimum of two copies or more, the server first tries up to ten times to open it again.
  /// - Errc::stopped: the node had to restart as a new member, and could not.
  /// - Errc::would_deadlock: the call came from a handler. The server goes on.
  Status wait();

  /// The cluster's table. The reference is valid as long as the server exists, also if the node restarts, which it
  /// does if its storage was restored from an older copy, or has failed. Operations fail with Errc::stopped before
  /// `start`, during such a restart, and after the end. They also fail while the node has left its cluster
  /// (`Node::has_left`), because the cluster would not see a write to the node's own copy.
  Table& table() noexcept;
  /// The reference and its observations are valid as long as the server exists, also before `start`. While no node
  /// runs, the server has no cluster and owns nothing.
  Placement& placement() noexcept;
  /// The reference is valid as long as the server exists. The counts go on if the node restarts.
  const NodeMetrics& metrics() const noexcept;

  // These methods are those of Node. While no node runs, they return an empty value.
  bool is_ready() const;
  Address address() const;
  NodeStatus status() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace dht
