// run_in_slices: carries out DEL, EXISTS, MSET or a similar command with very many keys in several turns of the event
// loop, so that other clients and the node's heartbeats need not wait. The keys of one hash slot stay together as they
// do in a KeyJob.
//
// Thread rule: as for the functions of a Command.
#pragma once

#include "redis/command.h"

namespace dhtd::redis {

/// For `Command::run`. Returns false if the command has few keys, or if it may fit into one transaction. The command's
/// reply must be OK if it has values, and otherwise the number of keys that existed.
bool run_in_slices(const CommandCall& call, Replier& replier);

}  // namespace dhtd::redis
