// NodeHooks: what the server and the simulator use of a Node beyond its public interface.
//
// Thread rule: as for the node.
#pragma once

#include <cstdint>

#include <dht/changes.h>
#include <dht/node.h>

namespace dht::detail {

struct Inspection;
class OutcomeFinder;

struct NodeHooks {
  static Inspection& inspection(Node& node) noexcept;
  static OutcomeFinder& outcome_finder(Node& node) noexcept;
  static std::uint64_t cluster_time_ms(Node& node);
  /// Finds the stamps at which all partitions stood at one instant, for a consistent export: the table then had exactly
  /// the changes up to these stamps (`WatchEvent::position`). The operations of all members wait meanwhile, for 100 ms
  /// at most. After a failure over slow links, the next call may take up to 1 s. Errors: not_applied (try again after a
  /// pause), stopped.
  static void find_cut(Node& node, CutHandler handler);
};

}  // namespace dht::detail
