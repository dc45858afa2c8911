// DescriptorBudget: divides the file descriptors that the process may have (ulimit -n). Storage, members and operators
// get a share of their own, so that clients can never use up all descriptors.
//
// Thread rule: plain values and functions.
#pragma once

#include <cstddef>
#include <optional>

#include <dht/defaults.h>
#include <dht/server_options.h>

namespace dhtd {

struct DescriptorNeeds {
  std::size_t threads = 1;  ///< the number of threads that serve requests
  bool is_durable = false;  ///< true if the entries are on disk
  std::size_t max_connections = dht::kDefaultMaxConnections;
  std::size_t ports = 1;
};

struct DescriptorBudget {
  std::size_t clients = 0;      ///< client connections, at most `max_connections`
  std::size_t spare = 0;        ///< more connections, not for clients: see listener::ListenerOptions
  std::size_t table_files = 0;  ///< for dht::RocksdbOptions::max_open_files; zero if not durable
  std::size_t peers = 0;        ///< connections to and from other nodes
};

/// Divides `limit` descriptors. Returns nullopt if `limit` is less than `least_descriptors`.
///
/// 1. The process, its threads and the spare connections get the descriptors that they need.
/// 2. A durable storage gets a quarter of the descriptors that are left, but no more than 256 table files need.
/// 3. Connections of other members get another quarter, but no more than a hundred members need.
/// 4. Clients get the others, but no more than `max_connections`.
/// 5. Connections of members also get any descriptors that remain, up to a total that is enough for 1000 members.
/// 6. Table files get the rest, because a read of a closed file first loads its index and filter.
std::optional<DescriptorBudget> divide_descriptors(std::size_t limit, const DescriptorNeeds& needs) noexcept;

/// Returns the lowest limit of descriptors with which the node works.
std::size_t least_descriptors(const DescriptorNeeds& needs) noexcept;

/// Divides the limit of this process. Throws std::runtime_error if the limit is too low.
DescriptorBudget descriptor_budget(const dht::ServerOptions& options, bool is_durable);

}  // namespace dhtd
