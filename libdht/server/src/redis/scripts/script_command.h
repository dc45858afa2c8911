// The part of a Lua script that belongs to its connection: the audit log, the memory of the reply, and the statistics.
//
// Thread rule: called on the connection's thread. The handler is called there, too, in a later task.
#pragma once

#include "redis/command.h"
#include "redis/scripts/script_run.h"

namespace dhtd::redis {

/// The server must have Lua.
void run_script(const JobContext& context, access::Account& account, ScriptRequest&& request, JobHandler handler);
/// Drops a reply for which the connection has no memory.
JobResult script_result(listener::MemoryShare& memory, ScriptOutcome&& outcome);
/// Logs it if the script has left the token's prefix.
void note_refusal(listener::SessionHost& host, const ScriptOutcome& outcome);

}  // namespace dhtd::redis
