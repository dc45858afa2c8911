// parse_command_line: reads the command line and the environment of `dht`.
//
// Thread rule: call it before other threads exist.
#pragma once

#include "commands/commands.h"
#include "invocation.h"

namespace dht_tool {

/// Fills `call`, and returns the command to run. Returns null if it has printed a text such as the help instead. Throws
/// CommandError for wrong usage.
CommandFunction parse_command_line(int argc, const char* const* argv, Invocation& call);

}  // namespace dht_tool
