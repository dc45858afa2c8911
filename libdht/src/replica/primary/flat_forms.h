// flatten_heads: gives the trees in the result of a scan the form that clients know.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstddef>
#include <string>

#include "replica/primary/operation_queue.h"
#include "replica/storage_calls.h"

namespace dht::replica {

struct FlatLimits {
  std::string prefix{};
  std::size_t collection_bytes = 0;  ///< a larger collection keeps its head; so with zero all do
  std::size_t chunk_bytes = 0;       ///< the chunk ends when its flat forms have this size
};

bool has_head_to_flatten(const StorageScanResult& scanned, const FlatLimits& limits) noexcept;
/// Replaces the heads under the prefix by their flat forms, and then calls `then`. Call it in the turn of the whole
/// partition. A tree that is incomplete or corrupt keeps its head.
void flatten_heads(StorageCalls& storage, OperationQueue& turns, StorageScanResult scanned, FlatLimits limits,
                   StorageCalls::Continuation<StorageScanResult> then, ReplicaActions& effects);

}  // namespace dht::replica
