// LinkProbes: finds out whether the link to a member is broken, when that member leaves work unanswered.
//
// A probe is a `hello` that is padded in both directions. So one probe detects a cut, loss in one direction, and a
// path that drops large packets. It needs no disk, and uses a guest connection, so it waits behind no data. A small
// `hello` on another connection tells the third case from the first two, once two probes have timed out.
//
// A link is broken if both the work and the probe stay unanswered for half a lease. Two connections rarely stall
// together by chance, so packet loss does not break a link. A broken link is probed until a probe succeeds.
//
// A peer whose event loops are behind accepts the guest connection late. It says so in its answer to the small `hello`,
// and the probe then counts as a success.
//
// A restarted node keeps probing its links until it has a lease, and each peer then also connects back to the node. So
// a name that still leads to a former address shows as a broken link before any client depends on it.
//
// Forwarded requests, replication and pub/sub count as work. An idle link is not probed, so a healthy cluster sends no
// probes, and the first request that meets a fault starts its detection.
//
// Thread rule: the membership's strand.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/symptom.h>
#include <dht/types.h>

#include "membership/member/local_member.h"

namespace dht::cluster {

/// The time for a call back. It opens a connection, which takes several round trips.
inline constexpr int kLeasesForCallBack = 2;

class LinkProbes {
 public:
  /// `on_change` is called when a link breaks or is repaired, and when a returning node's doubt ends.
  LinkProbes(LocalMember& member, Function<void()> on_change) : member_(member), on_change_(std::move(on_change)) {}

  /// Call this several times in each lease. `elapsed` is the time for which the process has run since the last call.
  /// Members that are down are probed only if they are in `excluded`. `is_accused`: the leader lists a broken link of
  /// this node.
  void on_tick(Duration elapsed, const std::vector<NodeId>& unresponsive, const std::set<NodeId>& excluded,
               bool is_accused);
  /// Probes the links to `peer` and to a sample of the other members, even without work for them. If one link of this
  /// node is broken, the other links tell the leader which end is at fault.
  void survey(NodeId peer = {});
  /// While true, each tick surveys the members, also those that are down and may return at the same time. A probe then
  /// succeeds only if the peer can connect to this node, too.
  void set_returning(bool is_returning) noexcept { is_returning_ = is_returning; }
  /// True if a link to a member that is not down has neither succeeded lately nor is broken.
  bool has_link_in_doubt() const;
  /// Forgets all links, closes their connections, and ignores the probes in flight.
  void clear();

  void add_symptoms(std::vector<Symptom>& symptoms) const;

 private:
  struct Link {
    std::uint64_t probe = 0;  ///< the number of the last probe
    bool is_in_flight = false;
    bool is_unanswered = false;  ///< no probe has succeeded since one was sent
    Duration silence{0};
    bool is_surveyed = false;    ///< probed even without unanswered work
    bool has_succeeded = false;  ///< the last probe that has ended, and the next one is not overdue
    bool is_broken = false;
    bool has_small_answer = false;  ///< to the last probe
    /// Counts the probes in a row of which only the small part was answered. One is no proof: after a cut, the two
    /// connections recover at different times.
    int small_answers = 0;
    Instant next_probe_at{Duration::min()};
  };

  /// Returns null if the peer is not to be probed.
  Link* watch(NodeId peer);
  void close_stale_connections(const ClusterMap& map);
  void probe(NodeId peer, Link& link);
  void on_probed(NodeId peer, std::uint64_t probe, bool is_answered);
  Link* find(NodeId peer, std::uint64_t probe);

  LocalMember& member_;
  Function<void()> on_change_;
  std::map<NodeId, Link> links_;
  std::map<NodeId, Address> connections_;  ///< the guest connections that probes have left open
  std::uint64_t last_probe_ = 0;
  bool is_returning_ = false;
};

}  // namespace dht::cluster
