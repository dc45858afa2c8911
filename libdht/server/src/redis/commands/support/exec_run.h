// run_exec: carries out the queued commands of a connection, and ends its transaction.
//
// The reply of EXEC is buffered up to a limit, and not streamed, because its size and the outcome are known only at the
// end. Messages, and commands that change the connection or the server, follow only after a success.
//
// Thread rule: called on the connection's thread.
#pragma once

#include <cstddef>

#include "redis/command.h"

namespace dhtd::redis {

/// A transaction with more commands is translated in several turns.
inline constexpr std::size_t kMostPreparedAtOnce = 1024;

void run_exec(const CommandCall& call, Replier replier, const KeyWork& work);

}  // namespace dhtd::redis
