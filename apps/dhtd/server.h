// Server: the whole dhtd process: event loops, transport, storage, node and listener.
//
// Each serving thread has an event loop. The node's scheduler runs on the first of these loops. The main thread's loop
// waits for signals and for `end`, polls the credential files, and refreshes the view of Redis' cluster clients.
//
// Thread rule: used by the main thread.
#pragma once

#include <chrono>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>

#include <dht/asio.h>
#include <dht/node.h>
#include <dht/storage.h>

#include "closable_table.h"
#include "credentials/credential_files.h"
#include "descriptor_budget.h"
#include "handlers/http_router.h"
#include "listener/listener.h"
#include "node_cluster_admin.h"
#include "options.h"
#include "redis/service.h"
#include "service_state.h"
#include "stop_sequence.h"

namespace dhtd {

class Server {
 public:
  /// Opens the port and the storage, and starts the node. Clients get no answer before `run`. Throws std::exception on
  /// failure.
  Server(const Options& options, dht::LogSink log);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// `run` returns this if the node must start again as a new member. Then create another Server with the same
  /// directory.
  static constexpr int kStartAgain = -1;
  /// The exit code if the disk fails, is full or has damaged data.
  static constexpr int kStorageFailed = 4;
  /// Serves until the process is told to stop or the node fails. Returns the exit code, or kStartAgain.
  int run();
  /// True after a failure, and after a second signal to stop. The caller of `run` must then end the process without
  /// destructors, because destructors could delay the end.
  bool must_end_at_once() const noexcept { return exit_code_ > 0 || was_cut_short_; }

 private:
  std::vector<asio::io_context*> loops();
  std::vector<listener::ListenerPort> open_ports();
  listener::ListeningSockets bind(const std::string& host, std::uint16_t port);
  dht::NodeOptions node_options(std::uint16_t port, std::uint16_t cluster_port);
  redis::RedisParts redis_parts(std::uint16_t cluster_port);
  std::string metrics_page() const;
  void repeat(asio::steady_timer& timer, std::chrono::milliseconds interval, std::function<void()> task);
  void announce(const listener::ListeningSockets& bound) const;
  /// Makes `run` return. May be called from any thread.
  void end(int exit_code);
  void await_signal();
  void on_signal(int signal);

  const dht::LogSink log_;
  const Options options_;
  const std::chrono::system_clock::time_point started_ = std::chrono::system_clock::now();
  const http::Limits limits_;
  const DescriptorBudget budget_;
  SharedServiceState state_{ServiceState::serving};
  int exit_code_ = 0;
  std::optional<std::chrono::steady_clock::time_point> stopping_since_;
  bool was_cut_short_ = false;

  // The order matters: members are destroyed from the last to the first, and each member may call the members above it.
  CredentialFiles credentials_;
  access::AuditLog audit_;
  std::optional<access::AccessControl> access_;
  metrics::RequestMetrics http_requests_;
  metrics::RequestMetrics redis_requests_;
  dht::DurationHistogram storage_syncs_;
  asio::io_context control_;  ///< the loop of the main thread
  std::list<asio::io_context> serving_;
  asio::signal_set signals_;
  asio::steady_timer cluster_view_timer_{control_};
  asio::steady_timer credentials_timer_{control_};
  std::unique_ptr<StopSequence> stop_sequence_;
  /// The scheduler runs on the first serving loop. So messages of other nodes that arrive on this loop need no other
  /// thread.
  std::optional<dht::AsioScheduler> scheduler_;
  std::unique_ptr<listener::Listener> listener_;
  std::unique_ptr<HttpRouter> router_;
  std::optional<redis::RedisService> redis_;
  std::unique_ptr<ClosableTable> table_;
  std::unique_ptr<NodeClusterAdmin> admin_;
  std::unique_ptr<dht::TcpTransport> transport_;
  std::unique_ptr<dht::Storage> storage_;
  std::unique_ptr<dht::Node> node_;
  std::vector<asio::executor_work_guard<asio::io_context::executor_type>> busy_;
  std::vector<std::thread> threads_;
};

}  // namespace dhtd
