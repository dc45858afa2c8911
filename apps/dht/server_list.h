// parse_server_list: reads the addresses and URLs of --server.
//
// Thread rule: a pure function.
#pragma once

#include "invocation.h"

namespace dht_tool {

/// Takes the list in `address` as it was typed, and sets `address`, `nodes` and `uses_tls`. Throws CommandError.
void parse_server_list(ServerOptions& server);

}  // namespace dht_tool
