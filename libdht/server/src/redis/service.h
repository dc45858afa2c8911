// RedisService: everything that the Redis connections of one node share.
//
// Thread rule: all members may be used from any thread. The parts do not change while clients are served.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <dht/scheduler.h>
#include <dht/table.h>

#include "access/access_control.h"
#include "admin/cluster_admin.h"
#include "listener/connection_limits.h"
#include "metrics/process_usage.h"
#include "metrics/request_metrics.h"
#include "model/transaction_parts.h"
#include "redis/database_marker.h"
#include "redis/scripts/script.h"
#include "redis/topology/sentinel.h"
#include "redis/topology/slot_map.h"
#include "redis/transactions/entry_copies.h"
#include "redis/unsupported.h"
#include "table/contended_keys.h"

namespace dhtd::redis {

/// Clients choose their features by this version. The tests compare dhtd's replies with this Redis.
inline constexpr std::string_view kRedisVersion = "7.0.15";
inline constexpr int kRedisVersionNumber = 0x07000F;

class ScriptRouter;
class SentinelPort;

/// The facts about the process that INFO and CONFIG GET tell.
struct ProcessFacts {
  std::string version{};
  std::uint64_t process_id = 0;
  bool is_ready = false;  ///< what GET /readyz says
  bool is_durable = false;
  std::uint64_t memory_bytes = 0;  ///< of the entries and their index
  std::uint64_t max_memory_bytes = 0;
  std::size_t clients = 0;
  std::size_t max_clients = 0;
  std::uint64_t rejected_connections = 0;
  std::uint64_t expired = 0;
  std::uint64_t evicted = 0;
  metrics::ProcessUsage usage{};
};

/// The referenced objects must outlive the service.
struct RedisParts {
  dht::Table& unchecked_table;  ///< only for what concerns no single client; a command uses `CommandCall::table`
  const ClusterAdmin& admin;
  const listener::ConnectionLimits& limits;
  bool exec_needs_one_slot = false;  ///< true: EXEC refuses keys of several hash slots
  bool exec_by_slot = false;         ///< true: EXEC, MSET, DEL and reads of several keys run slot by slot
  bool flush_needs_operate = false;
  bool full_collection_is_oom = true;
  std::uint16_t cluster_port = 0;  ///< zero if the node has no cluster view
  std::function<dht::Instant()> now;
  std::function<std::int64_t()> wall_us;  ///< since 1970
  std::function<ProcessFacts()> process_facts;
  metrics::RequestMetrics& requests;  ///< made with `command_labels()`
  dht::LogSink log_sink{};
  std::vector<std::string> sentinel_names{};
};

struct RedisService : RedisParts {
  explicit RedisService(const RedisParts& parts) : RedisParts(parts) {}

  /// How long an operation may wait for a primary. Some clients send a command again if they have no reply after 5 s.
  std::chrono::milliseconds deadline() const noexcept { return admin.deadline(std::chrono::seconds(4)); }

  std::int64_t wall_ms() const { return wall_us() / 1000; }
  /// Takes a lock, so ask only for a command above kMaxTransactionSteps or another limit. A node without a cluster
  /// takes the higher number, so that its clients get TRYAGAIN from the table, and no final error.
  bool has_trees() const { return admin.has_cluster() && admin.map()->least_protocol >= dht::kSharedKeysProtocol; }
  CopyRules copy_rules() const { return {limits.max_value_bytes, has_trees(), full_collection_is_oom}; }
  std::size_t max_partition_steps() const {
    return admin.has_cluster() ? dht::base::max_partition_steps(*admin.map()) : dht::kMaxPartitionSteps;
  }

  ScriptRouter* lua = nullptr;                ///< null without --lua; set before clients are served
  access::AccessControl* accounts = nullptr;  ///< if null, the scripts of other members have one share together
  const dht::Instant started = now();
  SlotMapCache cluster{admin, cluster_port};
  Sentinel sentinel{admin, unchecked_table, sentinel_names};
  ScriptCache scripts{};
  DatabaseMarker database_marker{};
  dht::base::ContendedKeys contended_keys{};
  UnsupportedLog unsupported{log_sink};
  std::atomic<dht::TableCursor> random_key_cursor = 0;  ///< where the next RANDOMKEY looks
  std::atomic<bool> has_large_hashes = false;           ///< HGET has met one

  std::atomic<bool> has_sequences = false;         ///< see `require_sequences`
  std::atomic<std::uint64_t> blocked_clients = 0;  ///< includes disconnected ones with a pop in flight

  // Counted since the start.
  std::atomic<std::uint64_t> lost_elements = 0;  ///< popped for a client that had gone, and perhaps not given back
  std::atomic<std::uint64_t> connections = 0;
  std::atomic<std::uint64_t> random_keys = 0;
  std::atomic<std::uint64_t> scripts_begun = 0;
  std::atomic<std::uint64_t> claims_begun = 0;

  SentinelPort* sentinel_port = nullptr;  ///< null without --sentinel-port; set before clients are served
};

}  // namespace dhtd::redis
