// VoterRequest, VoterReply: a request to a voter, from a leader or from the proposer of a map, and the voter's answer.
// LeaseRequest, LeaseGrant: a node's request for a lease, and the leader's answer. Control messages (wire/control.h)
// carry them. Sender: the process that votes, asks or grants.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/types.h>

#include "wire/ballot.h"

namespace dht::wire {

/// A request to one voter. A voter refuses requests that name another cluster or another voter.
struct VoterRequest {
  ClusterId cluster{};
  NodeId voter{};
  Ballot ballot{};                     ///< the proposer's ballot, for prepare and accept
  bool election = false;               ///< for prepare and accept: true if the proposer wants to become the leader
  Revision known = 0;                  ///< for prepare: revision of the newest map that the proposer knows to be chosen
  std::uint64_t leader_term = 0;       ///< for confirm: the term of the leader that asks
  bool allows_early_election = false;  ///< for confirm: see lease::Election

  bool operator==(const VoterRequest&) const = default;
};

struct VoterReply {
  bool yes = false;
  Ballot promised{};  ///< the highest ballot that the voter has promised
  Ballot accepted{};  ///< the ballot of the accepted map
  // The next four fields belong to the accepted map. They are zero or empty if there is none.
  Revision revision = 0;
  std::uint64_t leader_term = 0;
  std::vector<NodeId> voters{};
  std::vector<NodeId> next_voters{};
  /// In the answer to prepare: the accepted map, if it is newer than `VoterRequest::known`. It may or may not be
  /// chosen.
  ClusterMapPtr map{};
  /// In the answer to accept, during an election: for how many milliseconds before this request the voter had neither
  /// confirmed a leader nor accepted a map.
  std::optional<std::uint64_t> confirmed_ms_ago{};
};

/// A node's request for a lease. Each heartbeat carries one.
struct LeaseRequest {
  std::uint64_t number = 0;  ///< grows with each request
  std::uint64_t echo = 0;    ///< number of the newest request that was answered; zero for none
  std::uint64_t boot = 0;    ///< random id of the process, because a restarted process begins with number 1 again
  /// How many claims the node has made so far: its promises as a voter and its requests for a lease
  /// (membership/store/rollback_detector.h).
  std::uint64_t claims = 0;
  bool holds_lease = false;  ///< so no other process of the node holds one

  bool operator==(const LeaseRequest&) const = default;
};

struct LeaseGrant {
  std::uint64_t number = 0;     ///< the number of the request
  std::uint32_t length_ms = 0;  ///< the lease's length from the moment of the request; zero: no lease

  bool operator==(const LeaseGrant&) const = default;
};

/// The counts of claims that a data directory has skipped when it moved: those above `after` and below `end`.
struct ClaimGap {
  std::uint64_t after = 0;
  std::uint64_t end = 0;

  bool contains(std::uint64_t claims) const noexcept { return after < claims && claims < end; }
  bool operator==(const ClaimGap&) const = default;
};

/// See membership/member/peer_filter.h.
struct Sender {
  NodeId node{};
  // The next three fields belong to the sender's newest chosen map.
  ClusterId cluster{};
  Revision revision = 0;
  std::uint64_t digest = 0;
  std::uint64_t claims = 0;       ///< the count on the sender's disk
  ClaimGap gap{};                 ///< of its last move
  std::uint64_t time_ns = 0;      ///< for `hello` and `prepare`: the cluster time; zero if unknown
  bool is_time_estimate = false;  ///< see lease::TimePoll

  bool operator==(const Sender&) const = default;
};

}  // namespace dht::wire
