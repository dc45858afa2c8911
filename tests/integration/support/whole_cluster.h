// WholeCluster: a cluster for tests in which nodes crash, pause, leave and come back. After each fault the test waits
// until the cluster is whole again.
//
// Thread rule: the main thread; `serving` is for the threads of clients, too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "../../temp_directory.h"
#include "support/checked_client.h"
#include "support/storm_network.h"
#include "support/test_node.h"

namespace dht::integration {

/// How long a cluster may take to have all its copies again.
inline constexpr std::chrono::seconds kHealingPatience{60};

/// Whether the cluster is whole according to this view: there are `nodes` active members, the usual number of them
/// vote, all partitions have all copies, and none is moving. Crashed processes of nodes that were started again may
/// still be listed as down, if they hold no partition.
bool says_whole(const ClusterView& view, std::size_t nodes);
/// One line, for people to read.
std::string describe(const ClusterView& view);

class WholeCluster {
 public:
  /// Starts nodes n0, n1... as members of one cluster: in `network` if that can cut links, otherwise over loopback.
  /// `network` must outlive this object. With `has_disks` each node has a data directory.
  WholeCluster(std::size_t nodes, std::size_t replicas, StormNetwork& network, bool has_disks = false);

  std::size_t size() const { return nodes_.size(); }
  bool has_disks() const { return folder_.has_value(); }
  Nodes& nodes() { return nodes_; }
  /// The node, with a new HTTP connection: nodes close idle ones.
  TestNode& operator[](std::size_t node);
  StormNetwork& network() { return network_; }
  ServingNodes& serving() { return *serving_; }
  /// The leader, according to the first node that is ready; 0 if none is.
  std::size_t leader();

  /// Kills the node; from then on it is out of service.
  void crash(std::size_t node);
  /// Kills all nodes at the same moment.
  void crash_all();
  /// Starts the node again under the same name. A node with a disk is still a member, and is in service at once. A node
  /// without a disk must join.
  void restart(std::size_t node);
  void leave(std::size_t node);
  /// Joins the node to the cluster of `member` and puts it in service again. Throws std::runtime_error if that takes
  /// too long.
  void join(std::size_t node, std::size_t member);
  /// Waits until every node says that the cluster is whole (see says_whole) and has the same cluster map, and until
  /// this map has not changed for the time `calm`: some faults show their effect only after they have ended. Returns
  /// false after `patience`. Throws Interrupted after a signal.
  bool await_whole(SteadyClock::duration calm = {}, SteadyClock::duration patience = kHealingPatience);
  /// Forgets crashed processes of nodes that were started again, if they are listed as down and hold no partition.
  /// Returns how many there were.
  std::size_t forget_former();
  /// One line for each node with what it says, for people to read.
  std::string describe();

 private:
  std::optional<ClusterView> view(std::size_t node);
  /// The revision of the cluster map, if all nodes have the same one and say that the cluster is whole.
  std::optional<std::uint64_t> whole_revision();

  StormNetwork& network_;
  std::optional<testing::TempDirectory> folder_;  ///< holds the data directories; outlives the nodes
  Nodes nodes_;
  std::optional<ServingNodes> serving_;
};

}  // namespace dht::integration
