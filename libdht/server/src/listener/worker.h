// Worker: the part of a Listener that runs on one event loop: acceptors, connections, and the timer for time-outs.
//
// Each worker has its own listening sockets on each port (SO_REUSEPORT). The kernel spreads new connections over
// the workers.
//
// All work of a connection is done in its turns: input, answers from other threads, and output. A FairQueue orders the
// turns by their measured cost, among tokens first. The worker takes them in steps of about a millisecond. A step reads
// from its connections, then handles all requests, then writes all answers. So the code of each part stays in the
// processor's caches, and the handler sees the requests of many connections together. A round has one turn for each
// connection that waits. Under load from many connections the worker pauses between rounds: see RoundPacer.
//
// A connection counts as a client's once the head of a client's request has arrived. Requests of operators and other
// members do not count. If there are too many clients or too many connections, the worker closes its longest idle
// connection for a new one. If the worker has no idle connection, the new client is refused or must wait. The other
// workers then close idle connections, so that the next attempt can succeed.
//
// Thread rule: used from its loop's thread, or while the loop does not run. The constructor, `runs_here`, `loop` and
// `step_times` may be called from any thread. Destroy the worker after all objects that may still answer requests, and
// before its loop. The loop must have stopped.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>

#include <dht/log.h>
#include <dht/security.h>

#include "base/accounting/log_budget.h"
#include "base/fair_queue.h"
#include "listener/connection_quota.h"
#include "listener/progress_timeout.h"
#include "listener/protocol.h"
#include "listener/round_pacer.h"
#include "listener/socket_handle.h"
#include "listener/turn_keeper.h"
#include "net/poller.h"

namespace dhtd::listener {

class Connection;
class Worker;

struct ListenerOptions {
  Timeouts timeouts;
  std::shared_ptr<const dht::TlsContext> tls;  ///< null if the node has no certificate
  std::shared_ptr<dht::RequestMemory> memory = std::make_shared<dht::RequestMemory>(dht::kDefaultRequestMemoryBytes);
  std::size_t max_connections = dht::kDefaultMaxConnections;  ///< the most client connections of all workers together
  /// Extra connections for requests of operators and other members: see `SessionHost::admit_client`.
  std::size_t spare_connections = 32;
  std::chrono::microseconds max_batching_delay{0};  ///< the longest period of RoundPacer
  /// Grows by the length of each pause that the node's clock has not counted: see Inspection.
  std::shared_ptr<const std::atomic<dht::Duration>> missed_time = std::make_shared<std::atomic<dht::Duration>>();
  dht::LogSink log;
};

/// Takes over a connection that changes to the protocol between nodes. See TcpTransport::adopt.
using UpgradeHandler =
    std::function<void(asio::ip::tcp::socket socket, std::string_view leftover, std::unique_ptr<dht::TlsSession> tls)>;

/// The settings and counters that all workers share.
struct SharedWorkerState {
  SharedWorkerState(ListenerOptions its_options, access::AccessControl& its_access, activity::Activity& its_activity,
                    UpgradeHandler its_upgrade)
      : options(std::move(its_options)),
        access(its_access),
        activity(its_activity),
        upgrade(std::move(its_upgrade)),
        connections(options.max_connections + options.spare_connections),
        clients(options.max_connections) {}

  const ListenerOptions options;
  access::AccessControl& access;
  activity::Activity& activity;
  UpgradeHandler upgrade;
  std::vector<Worker*> workers;  ///< all workers; complete before the first worker starts
  ConnectionQuota connections;   ///< all open connections
  ConnectionQuota clients;       ///< connections that have sent a client's request
  std::atomic<std::size_t> accepting_workers{0};
  dht::base::LogBudget accept_failures{1};
  dht::base::LogBudget turned_away{1};
  dht::base::LogBudget idle_closed{1};
  dht::base::LogBudget refusals{1};
  dht::base::LogBudget stalls;
  dht::base::LogBudget long_stalls{1};
};

class Worker {
 public:
  using Protocols = std::vector<std::unique_ptr<Protocol>>;

  /// `loop` must be a dht::net::OwnLoop.
  Worker(asio::io_context& loop, SharedWorkerState& service);
  ~Worker();
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  /// Adds the listening sockets and the protocols of one port: see ListenerPort. Call this before `start`.
  void add(std::vector<asio::ip::tcp::acceptor> acceptors, Protocols protocols);
  void start();
  /// Stops accepting connections, and closes each open connection once its requests are answered. At first, answers say
  /// `Connection: close`, so that busy clients disconnect and lose no request. Later the other connections are closed.
  void finish();
  /// Takes no more connections and no more requests. The handler and the sources of long answers are not called again.
  /// Each connection ends once the answers under way are sent.
  void stop_taking_requests();

  asio::io_context& loop() noexcept { return loop_; }
  dht::net::Poller& poller() noexcept { return *poller_; }
  bool has_connections() const noexcept { return !connections_.empty(); }
  bool runs_here() const noexcept { return loop_.get_executor().running_in_this_thread(); }
  const ListenerOptions& options() const noexcept { return service_.options; }
  access::AccessControl& access() noexcept { return service_.access; }
  dht::RequestMemory& memory() noexcept { return *service_.options.memory; }
  const std::shared_ptr<activity::Recorder>& recorder() const noexcept { return recorder_; }
  TurnKeeper& turns() noexcept { return turns_; }
  std::shared_ptr<const dht::base::LoopPulse> pulse() const noexcept { return pulse_; }
  const dht::DurationHistogram& step_times() const noexcept { return turns_.steps(); }
  /// A buffer for the connection that is reading now. The next connection that reads overwrites the contents.
  std::span<char> read_buffer() noexcept { return read_buffer_; }

  // Only connections call these methods.
  /// Adds a connection that has work to the next round.
  void join_round(Connection& connection);
  /// Owns a closed connection while it has a turn pending. The queues do not, which saves two atomic operations a turn.
  void keep_for_turn(std::shared_ptr<Connection> connection) { closed_.push_back(std::move(connection)); }
  /// Calls `handle_batch` of every protocol.
  void handle_batches();
  void remove(Connection& connection);
  std::list<Connection*>::iterator add_unauthenticated(Connection& connection) {
    return unauthenticated_.insert(unauthenticated_.end(), &connection);
  }
  void remove_unauthenticated(std::list<Connection*>::iterator place) { unauthenticated_.erase(place); }
  /// Counts one more client connection. Returns false if there are too many and this worker has no idle one.
  bool take_client_place();
  /// Marks the connection as recently used, so that connections that are idle for longer are closed first.
  void note_active(Connection& connection);
  void upgraded(asio::ip::tcp::socket socket, std::string_view leftover, std::unique_ptr<dht::TlsSession> tls);
  /// Logs why a request was refused, or why a connection is closed.
  void refused(std::string_view client, std::string_view reason);

 private:
  struct ListeningSocket {
    ListeningSocket(asio::ip::tcp::acceptor its_acceptor, const Protocols& its_protocols)
        : acceptor(std::move(its_acceptor)), protocols(its_protocols), pause(acceptor.get_executor()) {}
    asio::ip::tcp::acceptor acceptor;
    const Protocols& protocols;
    asio::steady_timer pause;
    std::optional<SocketHandle> accepted;  ///< an accepted connection that waits because there are too many connections
    std::size_t stalled_connections = 0;   ///< the next so many have waited during `stall`
    dht::Duration stall{};
  };

  void schedule_step_after_poll();
  void run_step();
  void choose_step();
  void release_closed();
  void pause_between_rounds();
  void accept(ListeningSocket& door);
  void on_acceptable(ListeningSocket& door, std::error_code error);
  bool accept_waiting(ListeningSocket& door, std::error_code& error);
  void pause(ListeningSocket& door);
  void stop_accepting();
  void for_each_connection(void (Connection::*action)());
  void admit(SocketHandle socket, ListeningSocket& door);
  bool take_place(ConnectionQuota& places);
  bool close_longest_idle(const ConnectionQuota& places);
  bool make_room_for_unauthenticated();
  bool close_oldest_unauthenticated();
  void ask_other_workers();
  void renew_pulse();
  void note_stall(dht::Duration stall, dht::Instant now);
  void schedule_sweep();
  void sweep();
  void log(dht::base::LogBudget& budget, dht::LogLevel level, std::string line) const;

  asio::io_context& loop_;
  dht::net::Poller* const poller_ = dht::net::Poller::of(loop_);
  SharedWorkerState& service_;
  const std::shared_ptr<activity::Recorder> recorder_ = service_.activity.add_recorder();
  std::list<Protocols> protocols_;  ///< one item for each port
  std::list<ListeningSocket> doors_;
  std::list<Connection*> unauthenticated_;  ///< the oldest first
  /// The longest idle connections are at the end. Only sweeps update this order, so it is not exact.
  std::list<std::shared_ptr<Connection>> connections_;
  std::list<std::shared_ptr<Connection>>::iterator next_visited_;  ///< where `for_each_connection` continues
  std::vector<std::weak_ptr<Connection>> unswept_;                 ///< the rest of the present sweep
  /// The connections that wait for their turn. The costs are nanoseconds.
  dht::base::FairQueue<Connection*> waiting_{std::chrono::nanoseconds(TurnAccount::kLightTurn).count()};
  std::deque<Connection*> handshakes_;               ///< the same before and during a TLS handshake
  std::vector<std::shared_ptr<Connection>> closed_;  ///< see `keep_for_turn`
  std::vector<Connection*> step_;                    ///< the connections of the current step
  TurnKeeper turns_{service_.stalls, service_.options.log};
  RoundPacer pacer_;
  std::size_t turns_left_ = 0;  ///< how many of `waiting_` belong to the present round
  bool is_serving_ = false;     ///< a step runs, or will run
  std::vector<char> read_buffer_;
  asio::steady_timer sweep_timer_;
  asio::steady_timer farewell_;
  const std::shared_ptr<dht::base::LoopPulse> pulse_;
  asio::steady_timer pulse_timer_;
  dht::Duration missed_time_{};  ///< `ListenerOptions::missed_time` at the last pulse
  dht::Duration long_stall_{};   ///< the last long stall, while a TCP handshake from before it may still end
  dht::Instant long_stall_ended_{};
  bool finishing_ = false;
  std::atomic<bool> was_asked_{false};  ///< another worker has asked this worker to close an idle connection
};

}  // namespace dhtd::listener
