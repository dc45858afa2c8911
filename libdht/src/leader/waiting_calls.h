// WaitingCalls: the calls that the leader answers later. Each node has at most one waiting call of each kind. Every
// ticket is answered exactly once.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "leader/leader_actions.h"

namespace dht::cluster {

class WaitingCalls {
 public:
  /// Adds a call. Answers an earlier call of the same kind and node with Errc::conflict.
  void add(wire::CallKind kind, NodeId node, Ticket ticket, LeaderActions& effects);
  /// Answers the node's waiting call of this kind. Does nothing if there is no such call.
  void answer(wire::CallKind kind, NodeId node, wire::Answer answer, LeaderActions& effects);
  void answer_all(const wire::Answer& answer, LeaderActions& effects);

  bool empty() const noexcept { return tickets_.empty(); }
  bool has(wire::CallKind kind, NodeId node) const { return tickets_.contains({kind, node}); }
  std::vector<NodeId> nodes(wire::CallKind kind) const;

 private:
  std::map<std::pair<wire::CallKind, NodeId>, Ticket> tickets_;
};

}  // namespace dht::cluster
