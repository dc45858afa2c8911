// The scripts that may need a second run because their keys are in several hash slots. The first run has no effect
// then.
//
// Thread rule: called on the connection's thread. The handler is called there, too, in a later task.
#pragma once

#include "redis/command.h"
#include "redis/scripts/script_run.h"

namespace dhtd::redis {

/// Runs a script whose KEYS are in several slots as one transaction. If it is a renewal (renewal.h) and meets a
/// conflict, it goes on slot by slot. Otherwise one busy lock could let all the others expire.
void run_script_or_renewal(const JobContext& context, access::Account& account, ScriptRequest&& request,
                           JobHandler handler);

/// Runs a script whose KEYS are in one slot. Its connection has ordered it only among the commands of that slot. So if
/// it finds keys of other slots, it starts over after the earlier commands, and later commands wait for its next calls.
void run_script_in_order(const CommandCall& call, ScriptRequest&& request, Replier& replier);

}  // namespace dhtd::redis
