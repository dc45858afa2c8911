// Server: the parts of dhtd::Service that need neither a socket nor a thread, around a simulated node. They are wired,
// stopped and destroyed as in lifecycle/service.cc.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <dht/testing/manual_scheduler.h>

#include "admin/node_cluster_admin.h"
#include "connection.h"
#include "http/http_protocol.h"
#include "lifecycle/closable_table.h"
#include "lifecycle/stop_sequence.h"
#include "messages.h"
#include "observed_table.h"
#include "redis/scripts/script_router.h"
#include "redis/session/redis_session.h"
#include "routes/http_router.h"

namespace sim::server {

class Server {
 public:
  struct Parts {
    dht::Node& node;
    dht::testing::ManualScheduler& scheduler;
    dht::RequestMemory& memory;
    Observations& seen;
    dht::LogSink log;
    bool is_durable = false;
    bool runs_by_slot = false;
    std::function<void(dht::Status)> on_stopped;  ///< at the end of the StopSequence
  };

  Server(Parts parts, std::uint64_t seed);
  /// Call `detach` first, and then destroy the node.
  ~Server();

  std::shared_ptr<Connection> accept(Protocol protocol, Connection::Receiver receiver);
  /// As after SIGTERM.
  void begin_stop();
  void detach();
  /// A closed connection then lives only as long as its requests.
  void free_closed_connections();

  bool is_serving() const noexcept { return state_ == dhtd::ServiceState::serving; }
  bool has_left() const { return admin_.has_left(); }
  ScriptLanes& scripts() noexcept { return scripts_; }
  /// Names something that a server without clients must not hold. Empty if there is nothing.
  std::string remains();

 private:
  std::function<Instant()> clock() const;
  dhtd::redis::RedisParts redis_parts();
  void log_for_redis(dht::LogLevel level, std::string_view line);
  dhtd::StopSequence::Parts stop_parts();
  void answer_member(const std::string& question, dht::Function<void(std::string)> reply);
  void give_back_scripts_regularly();
  std::size_t open_connections();
  /// Includes the closed ones whose requests go on.
  std::vector<std::shared_ptr<Connection>> connections() const;

  const Parts parts_;
  Dice dice_;
  bool has_crashed_ = false;  ///< is set only by the destructor
  dhtd::http::Limits limits_;
  dhtd::SharedServiceState state_{dhtd::ServiceState::serving};
  ScriptLanes scripts_;
  dhtd::access::AuditLog audit_;
  dhtd::metrics::RequestMetrics http_requests_;
  dhtd::metrics::RequestMetrics redis_requests_;
  dhtd::NodeClusterAdmin admin_;
  ObservedTable observed_table_;
  dhtd::ClosableTable table_;
  dhtd::access::AccessControl access_;
  dhtd::activity::Activity activity_;
  const std::shared_ptr<dhtd::activity::Recorder> recorder_ = activity_.add_recorder();
  dhtd::activity::Reporter reporter_;
  dhtd::HttpRouter router_;
  dhtd::redis::RedisService redis_;
  dhtd::http::HttpProtocol http_protocol_;
  dhtd::redis::RedisProtocol redis_protocol_;
  dhtd::redis::ScriptRouter script_router_;
  dhtd::StopSequence stop_sequence_;
  std::unique_ptr<dht::Scheduler::Timer> members_timer_;
  std::vector<std::shared_ptr<Connection>> open_;
  std::vector<std::weak_ptr<Connection>> accepted_;
  std::vector<std::weak_ptr<dht::base::Flow>> flows_;
};

}  // namespace sim::server
