// run_renewal: runs a script whose KEYS are in several hash slots, provided that it only lengthens expiries. Lock
// libraries renew all locks of a process in this way. Each slot commits on its own, because a renewal that is applied
// in part, or twice, takes nothing from another client.
//
// After a conflict only that slot is read again, and the script runs again on the earlier copies of the others. So each
// slot must win one race, and the slots need not win at the same time.
//
// Expiries that an earlier run has lengthened stay. A slot is written twice only if a later run asks more of it.
//
// Thread rule: called on the connection's thread. The handler is called there, too, in a later task.
#pragma once

#include "redis/scripts/script_run.h"
#include "redis/transactions/key_job.h"

namespace dhtd::redis {

/// The server must have Lua. A script that turns out to be no renewal ends with Rerun::as_transaction, if nothing was
/// written.
void run_renewal(const JobContext& context, ScriptRequest&& request, JobHandler handler);

}  // namespace dhtd::redis
