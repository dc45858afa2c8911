// SessionParts: what the classes of a session get from their node.
//
// Thread rule: all of it may be used from any thread, and outlives the session.
#pragma once

#include <string>
#include <string_view>

#include <dht/defaults.h>
#include <dht/log.h>
#include <dht/membership.h>
#include <dht/metrics.h>
#include <dht/partitioner.h>
#include <dht/scheduler.h>
#include <dht/storage.h>
#include <dht/transport.h>

#include "base/request_memory.h"
#include "node/runtime/memory_limit.h"
#include "node/session/operation_table.h"
#include "node/session/partition_dropper.h"

namespace dht::node {

class SessionHost {
 public:
  /// Routes an operation in the node's current session, which may have replaced the caller's.
  virtual void route_in_current_session(OperationId id) = 0;
  /// Passes a parked transaction to the EditFallback.
  virtual void run_edit_fallback(OperationId id) = 0;
  /// Makes the node call the session's regular methods soon.
  virtual void wake_housekeeping() = 0;
  /// Makes the node call `Evictor::evict` soon, and regularly until no member must evict.
  virtual void wake_eviction() = 0;
  /// Makes the node call `CopySender::give_chunk` soon.
  virtual void wake_copies() = 0;
  /// Makes the node call `PartitionHold::handle` on the strand, if it is still in `cluster`.
  virtual void hold(ClusterId cluster, const wire::HoldRequest& request, BodyHandler handler) = 0;

 protected:
  ~SessionHost() = default;
};

struct SessionParts {
  NodeId self;
  SessionHost& host;
  Scheduler& scheduler;
  Transport& transport;
  Storage& storage;
  PartitionDropper& drops;
  const Partitioner& partitioner;
  Membership& membership;
  OperationTable& operations;
  MemoryLimit& memory;
  RequestMemory& request_memory;
  NodeMetrics& metrics;
  const LogSink& log_sink;
  std::uint64_t max_journal_bytes = kDefaultWatchHistoryBytes;
  std::size_t max_value_bytes = kDefaultMaxValueBytes;

  void log(LogLevel level, std::string_view line) const {
    if (log_sink) log_sink(level, line);
  }
  /// Closes a connection after a malformed message.
  void close_malformed(const LinkInfo& from, std::string_view what) const {
    log(LogLevel::warning,
        "closed a connection of node " + to_string(from.node) + ": it sent a malformed " + std::string(what));
    transport.close_link(from.link);
  }
};

}  // namespace dht::node
