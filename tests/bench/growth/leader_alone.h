// LeaderAlone: a real leader with simulated other nodes, to measure the leader's own work in clusters that are too
// large to run as a whole. The simulated nodes accept every map at once, copy in no time and report it. The leader's
// logic, the maps and the bytes of calls and answers are real. There is no register, no transport and no replica.
//
// Thread rule: one thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/function.h>

#include "leader/leader.h"
#include "membership/context/map_history.h"

namespace dht::growth {

struct LedRest {
  double us_per_heartbeat = 0;  ///< to decode the call, decide and encode the answer; includes the ticks
  std::size_t answer_bytes = 0;
  std::size_t call_bytes = 0;
};

struct LedJoin {
  std::uint64_t changes = 0;    ///< changes of the map
  std::uint64_t copies = 0;     ///< learners that were added
  std::uint64_t maps_sent = 0;  ///< maps sent to members
  std::uint64_t map_bytes = 0;  ///< bytes of these maps
  double decide_seconds = 0;    ///< processor time in the leader's logic
  double encode_seconds = 0;    ///< processor time to encode the calls that push maps, one for each member
};

class LeaderAlone {
 public:
  explicit LeaderAlone(const ClusterMap& map);

  /// Measures a few heartbeats of every member.
  LedRest rest();
  LedJoin join_one_more();

  const ClusterMap& map() const { return *leader_.map(); }

 private:
  using Effects = cluster::LeaderActions;
  using Event = Function<void(Effects&)>;

  void at_leader(Event event);
  void carry_out(Effects effects);
  void push(const std::vector<NodeId>& nodes);
  /// Sends the heartbeats of nodes that have something to report about the newest map, or had about the one before.
  void report();
  wire::Call heartbeat_of(NodeId node);
  /// Lets a quarter of a lease pass, then every node sends a heartbeat.
  void beat();
  /// Lets 1 ms pass, in which all messages under way arrive. If there are none, first moves on to the leader's next
  /// timer or to the next heartbeats.
  void pass_time();
  void wait_for_answer();

  Instant now_{std::chrono::seconds(1)};
  cluster::Leader leader_;
  cluster::MapHistory history_{leader_.map()};
  std::uint64_t conditions_version_ = 0;  ///< the newest that any node has got
  std::vector<Event> on_their_way_{};
  std::map<NodeId, NodeReport> reports_{};
  std::set<std::pair<PartitionId, Epoch>> stopped_{};
  std::map<NodeId, std::uint64_t> grants_{};  ///< number of the last lease, by node
  bool has_news_ = false;                     ///< there is a new map or an order, so nodes have something to report
  std::uint64_t last_ask_ = 0;
  cluster::Ticket last_ticket_ = 0;
  std::optional<cluster::Ticket> awaited_{};
  LedJoin join_{};
};

}  // namespace dht::growth
