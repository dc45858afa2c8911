// Translates the options of a server into those of its parts. The caller adds what refers to running parts.
#pragma once

#include <string>

#include <dht/node.h>
#include <dht/rocksdb.h>
#include <dht/server.h>
#include <dht/types.h>

#include "http/allowed_hosts.h"
#include "http/limits.h"

namespace dhtd {

dht::NodeOptions to_node_options(const dht::ServerOptions& options);
dht::RocksdbOptions to_disk_options(const dht::ServerOptions& options);
http::Limits to_limits(const dht::ServerOptions& options);

std::string listen_address(const dht::ServerOptions& options);

/// Returns the host names that clients may use. They include all names in the options, which clients and nodes use.
http::AllowedHosts allowed_hosts(const dht::ServerOptions& options);

/// Where clients reach the cluster port. An empty host is the advertised one; port zero means that there is no port.
dht::Address cluster_address(const dht::ServerOptions& options);

}  // namespace dhtd
