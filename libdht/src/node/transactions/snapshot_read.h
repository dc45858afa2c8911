// read_snapshot: runs a transaction over several partitions that only reads, and stores nothing. It reads all keys, and
// then validates their versions. If none has changed, the entries have existed together between the two rounds.
//
// Thread rule: may be called from any thread. The handler may be called inside the call.
#pragma once

#include <chrono>
#include <memory>
#include <span>

#include <dht/metrics.h>
#include <dht/table.h>

#include "node/session/session.h"

namespace dht::node {

struct SnapshotParts {
  std::shared_ptr<ClusterSession> session;
  OperationTable& operations;
  NodeMetrics& metrics;
  RequestMemory& memory;  ///< counts the values until they are validated
};

OperationId read_snapshot(SnapshotParts parts, std::span<const TransactionStep> steps,
                          const TransactionOptions& options, TransactionHandler handler);

}  // namespace dht::node
