// The wait for a lock, through other holders and outages of the cluster.
//
// Thread rule: a plain function. Call it while no other thread runs.
#pragma once

#include <optional>

#include "invocation.h"
#include "lock/entry_lock.h"

namespace dht_tool {

inline constexpr const char* kNotStarted = "The command was not started.";

/// Fills `lock` as soon as a node answers. Returns the time at which the successful write was sent. After a temporary
/// CommandError, the lock may have been taken.
double acquire_lock(std::optional<EntryLock>& lock, const Invocation& call);

}  // namespace dht_tool
