// Service: one run of a dht::Server, with its event loops, transport, storage, node and listener. A node that restarts
// as a new member, or after a failure of its storage, gets a new Service.
//
// Each serving thread has an event loop. The node's scheduler runs on the first of these loops. The membership
// has a thread of its own. The loop of `run` waits for `end`, polls the credential files, refreshes the view of
// Redis' cluster clients, and makes the reports for operators.
//
// Thread rule: `begin_stop`, `abort`, `ping`, `table` and `node` from any thread; the other methods from one thread at
// a time.
#pragma once

#include <chrono>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>

#include <dht/asio.h>
#include <dht/detail/node_hooks.h>
#include <dht/node.h>
#include <dht/server.h>

#include "access/credential_files.h"
#include "admin/node_cluster_admin.h"
#include "admin/service_state.h"
#include "config/descriptor_budget.h"
#include "doctor/doctor.h"
#include "lifecycle/closable_table.h"
#include "lifecycle/lasting_parts.h"
#include "lifecycle/stop_sequence.h"
#include "listener/listener.h"
#include "lua/script_threads.h"
#include "metrics/collection_fill.h"
#include "net/own_loop.h"
#include "net/own_threads.h"
#include "node/own_table.h"
#include "node/runtime/disk_member_file.h"
#include "redis/scripts/script_router.h"
#include "redis/service.h"
#include "redis/topology/sentinel_port.h"
#include "routes/http_router.h"

namespace dhtd {

class Service {
 public:
  /// Opens the ports and the storage, and starts the node. Throws std::exception on failure. `options` must be
  /// `completed`. `parts` and `lasting` must outlive this object.
  Service(const dht::ServerOptions& options, const dht::ServerParts& parts, LastingParts& lasting);
  ~Service();
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  /// Starts the serving threads. Throws std::system_error if the system refuses a thread.
  void start();
  /// Returns the result of `dht::Server::wait` when the service ends, or nullopt if the node must start again.
  std::optional<dht::Status> run();
  /// After `run`: true if the result is a failure of the storage, and a new Service may open the storage again.
  bool may_reopen() const noexcept { return may_reopen_; }
  void begin_stop();
  void abort(std::string reason);
  /// Calls `answer` on the loop of the StopSequence, unless that loop hangs or `run` should have returned.
  void ping(std::function<void()> answer);

  /// Replaces each port 0 by the port that the system has chosen, so that clients find the next Service.
  void keep_ports_in(dht::ServerOptions& options) const;
  dht::Node& node() noexcept { return *node_; }
  dht::Table& table() noexcept { return *table_; }

 private:
  std::vector<asio::io_context*> loops();
  std::vector<listener::ListenerPort> open_ports();
  listener::ListeningSockets bind(std::uint16_t& port);
  dht::NodeStorage open_storage(const dht::ServerParts& parts);
  dht::NodeOptions node_options();
  dht::detail::Inspection& inspection() const { return dht::detail::NodeHooks::inspection(*node_); }
  OwnTableParts own_table_parts();
  redis::RedisParts redis_parts();
  void open_reports();
  void give_back_scripts();
  void answer_member(const std::string& question, dht::Function<void(std::string)> reply);
  metrics::MeterOptions meter_options();
  std::string metrics_page() const;
  void repeat(std::chrono::milliseconds interval, std::function<void()> task);
  /// Makes `run` return. May be called from any thread.
  void end(std::optional<dht::Status> result, bool may_reopen = false);
  void on_node_failure(std::string_view cause);

  const dht::LogSink log_;
  const std::atomic<bool>& defers_routes_;
  dht::ServerOptions options_;  ///< with the real ports, once they are open
  const bool has_random_port_;
  const std::chrono::system_clock::time_point started_ = std::chrono::system_clock::now();
  http::Limits limits_;
  const DescriptorBudget budget_;
  SharedServiceState state_{ServiceState::serving};
  const std::shared_ptr<dht::RequestMemory> request_memory_;
  std::optional<dht::Status> result_;
  bool may_reopen_ = false;
  std::atomic<bool> must_return_ = false;  ///< `end` was called
  std::atomic<bool> is_ending_ = false;

  // The order matters: members are destroyed from the last to the first, and each member may call the members above it.
  std::optional<lua::ScriptThreads> script_threads_;
  CredentialFiles credentials_;
  std::shared_ptr<dht::node::DiskMemberFile> member_file_;  ///< may be null
  access::AuditLog audit_;
  std::optional<access::AccessControl> access_;
  metrics::RequestMetrics http_requests_;
  metrics::RequestMetrics redis_requests_;
  metrics::RequestMetrics native_requests_;
  dht::DurationHistogram storage_syncs_;
  metrics::CollectionFill collection_fill_{options_.max_value_bytes, log_};
  asio::io_context control_;  ///< the loop of `run`
  std::list<dht::net::OwnLoop> serving_;
  dht::net::OwnThreads membership_thread_{"dht-control", 1};
  std::unique_ptr<StopSequence> stop_sequence_;
  /// The scheduler runs on the first serving loop. So messages of other nodes that arrive on this loop need no other
  /// thread.
  std::optional<dht::AsioScheduler> scheduler_;
  std::list<dht::AsioScheduler> other_schedulers_;  ///< of the other serving loops, for the membership's watchdog
  dht::AsioScheduler membership_scheduler_{*membership_thread_.loops().front()};
  activity::Activity activity_;
  std::unique_ptr<listener::Listener> listener_;
  std::optional<dht::AsioScheduler> report_scheduler_{std::in_place, control_};
  std::optional<activity::Reporter> reporter_;
  std::optional<doctor::Doctor> doctor_;
  std::optional<ProgramRoutes> program_routes_;
  std::unique_ptr<HttpRouter> router_;
  std::optional<redis::RedisService> redis_;
  std::optional<redis::SentinelPort> sentinel_port_;
  std::unique_ptr<ClosableTable> table_;
  std::optional<redis::ScriptRouter> script_router_;
  std::optional<dht::detail::OwnTable> own_table_;
  std::optional<ClosableTable> closable_own_table_;
  std::unique_ptr<NodeClusterAdmin> admin_;
  std::unique_ptr<dht::TcpTransport> transport_;
  dht::NodeStorage storage_;
  std::unique_ptr<dht::Node> node_;
  std::vector<asio::executor_work_guard<asio::io_context::executor_type>> busy_;
  std::vector<std::thread> threads_;
};

}  // namespace dhtd
