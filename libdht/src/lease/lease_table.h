// LeaseTable: the leader's record of all node leases: which nodes are alive, and until when each may hold a lease.
//
// A member counts as alive if it has proved, within one lease, that it hears this leader. The proof is the echo of a
// grant. A request for a lease proves nothing, because it also arrives if the connection works in one direction only. A
// node that does not hear the leader gets no grants, so its lease ends. A member that was marked as down must prove
// again that it is alive. The leader itself always counts as alive. A *fenced* member gets no grants, and counts as
// alive only while it may hold a lease.
//
// Silence counts only while the leader's process runs. If this process was paused (a suspended machine, a debugger),
// all other nodes get the time of the pause in addition, and are not marked as down.
//
// Thread rule: none of its own; use one object from one thread at a time. Instants never go back.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

#include "wire/agreement.h"

namespace dht::lease {

class LeaseTable {
 public:
  /// Used when a leader begins, or holds its own lease again after a gap. Members of `map` that are not down count as
  /// alive for `wait`.
  LeaseTable(NodeId self, Duration lease, const ClusterMap& map, Instant now, Duration wait);

  /// Notes that the node hears this leader. Returns true if the leader did not know yet that the node is alive.
  bool note_heard(NodeId node, Instant now);
  /// Like `note_heard`, for a node that has acknowledged a map. For a member this counts only as its first proof to
  /// this leader, and not if it is down: a member that acknowledges maps may still be unable to renew its lease.
  bool note_acknowledged(NodeId node, Instant now);
  /// Notes a request for a lease. Returns true if the request proves that the node is alive and the leader did not know
  /// this.
  bool on_ask(NodeId node, const wire::LeaseRequest& ask, Instant now);
  /// Answers `ask` with a lease that ends at `leader_until` or earlier. If the node gets no lease, the length is zero.
  /// The node echoes both kinds of answer.
  wire::LeaseGrant grant(NodeId node, const wire::LeaseRequest& ask, Instant now, Instant leader_until);
  /// Notes that the node's process `boot` has given its lease back; zero means the process that asked last. The node
  /// does not count as alive until its next process proves that it is. Messages of the ending process may still be in
  /// flight, so for one lease no proof counts unless another process has asked.
  void release(NodeId node, std::uint64_t boot, Instant now);
  static wire::LeaseGrant nothing(const wire::LeaseRequest& ask) { return {.number = ask.number, .length_ms = 0}; }

  /// From now on exactly these nodes are fenced.
  void fence(std::set<NodeId> nodes);

  /// Call this first at every event. Returns true if a node may have become silent since the last call.
  bool advance_to(Instant now);
  /// Takes a newer map. New nodes count as alive. Nodes that the map newly lists as down do not. Drops nodes that are
  /// neither in the map nor alive.
  void adopt(const ClusterMap& map, Instant now);

  /// True if the node has proved to this leader that it is alive. `is_alive` can be true without this proof, because
  /// new nodes count as alive at first.
  bool has_proved_itself(NodeId node) const;
  /// True if the node was heard recently, or may still hold a lease.
  bool is_alive(NodeId node, Instant now) const;
  /// True if the node was heard recently, even if it is fenced.
  bool is_heard(NodeId node, Instant now) const;
  /// When the node last proved that it is alive; the smallest Instant if it never has.
  Instant heard_at(NodeId node) const { return entry_of(node).heard_at; }
  /// True for the leader itself, and for a node that has asked this leader for a lease.
  bool has_asked(NodeId node) const { return node == self_ || entry_of(node).first_answered != 0; }
  /// Identifies the process of the node that asked last; zero if none has.
  std::uint64_t boot_of(NodeId node) const { return entry_of(node).boot; }

 private:
  struct Entry {
    NodeState state = NodeState::joining;
    Instant alive_until{Duration::min()};
    Instant granted_until{Duration::min()};
    Instant heard_at{Duration::min()};
    std::uint64_t granted_boot = 0;    ///< the process that got the last grant
    std::uint64_t first_answered = 0;  ///< the first request that this leader answered; zero if none
    std::uint64_t last_echo = 0;
    std::uint64_t boot = 0;  ///< identifies the process that asked last
    std::uint64_t released_boot = 0;
    Instant released_until{Duration::min()};
    bool has_proved_itself = false;
  };

  const Entry& entry_of(NodeId node) const;
  Instant end_of(NodeId node, const Entry& entry) const;
  Duration patience_with(const Entry& entry) const;
  bool prolong(Entry& entry, Instant now);
  bool prove_alive(Entry& entry, Instant now);

  NodeId self_;
  Duration lease_;
  Instant last_event_;
  Instant earliest_death_;  ///< no node stops counting as alive before this time
  std::map<NodeId, Entry> entries_;
  std::set<NodeId> fenced_;
};

}  // namespace dht::lease
