// copy_as_marked: copies a partition's entries from one storage to another, and marks them as copies from a cluster. A
// node uses it to keep its entries when it leaves a cluster.
//
// Thread rule: nobody else may use the two storages until `done` is called. If a storage call completes later, `resume`
// decides on which thread the copy continues and `done` is called.
#pragma once

#include <cstdint>
#include <system_error>

#include <dht/function.h>
#include <dht/storage.h>
#include <dht/types.h>

namespace dht::replica {

/// Puts every entry of `from` into `to`, with its version, and marks it as an unchanged copy from the cluster `mark`.
/// If `mark` is zero, the entries get no mark. After an error the copy is incomplete. If a storage call completes
/// later, its handler passes the next step to `resume`, which may run the step at once or later. If a storage no longer
/// exists, `resume` must drop the step; `done` is then never called. The copy ends with Errc::out_of_memory if
/// `has_room` is set, and refuses the bytes of a chunk.
void copy_as_marked(PartitionStorage& from, PartitionStorage& to, ClusterId mark,
                    Function<void(Function<void()> step)> resume, Function<void(std::error_code)> done,
                    Function<bool(std::uint64_t)> has_room = {});

}  // namespace dht::replica
