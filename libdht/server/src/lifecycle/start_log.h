// What a starting server tells its operator about its options.
//
// Thread rule: free functions, which call `options.log`.
#pragma once

#include <dht/node.h>
#include <dht/server.h>

#include "listener/bind.h"

namespace dhtd {

/// Call this before the storage is opened, which can take long or fail.
void log_version_and_storage(const dht::ServerOptions& options, const dht::ServerParts& parts);

void log_copies_and_page(const dht::ServerOptions& options, const dht::Node& node,
                         const listener::ListeningSockets& bound);

/// `options` must be `completed`. `bound` is the node's own port.
void log_start(const dht::ServerOptions& options, const dht::ServerParts& parts,
               const listener::ListeningSockets& bound);

}  // namespace dhtd
