// ListCheck: compares the list of a static membership with those of the peers, and decides whether the node may serve.
// Nodes with different lists would keep one key in two places.
//
// Every second the node sends each listed peer a `hello` with the digest of its list (wire/static_list.h). A new
// process holds no lease until each peer has answered, is unreachable, or has been silent for a second. To wait longer
// would let one dead node keep all others from starting, so a conflict is noticed only when the nodes reach each other.
//
// If a peer has another digest, or this node's id, the node logs an error and sends it no request. The node then serves
// only if its rank is higher than the peer's, so that one wrong start does not stop a cluster. A process that has had
// entries ranks highest, and next one that has held a lease.
//
// A conflict ends when the peer tells the same digest. It also ends after 10 s without news, unless the peer is listed
// and has entries or a higher rank, because such a peer may serve behind a broken link.
//
// Thread rule: the membership's strand.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include <dht/log.h>
#include <dht/membership.h>

#include "membership/data_plane/fenced_transport.h"
#include "wire/static_list.h"

namespace dht::cluster {

class ListCheck {
 public:
  struct Parts {
    NodeId self;
    Membership& membership;
    Scheduler& strand;
    Transport& transport;
    FencedTransport& data_lanes;
    const LogSink& log;
  };

  explicit ListCheck(const Parts& parts);

  /// `map` is the membership's map with the protocol version that this node has. Call this before `ask_peers`.
  void set_own_map(const ClusterMap& map);
  /// Call this at the start, and then every second. The second call ends the wait for silent peers.
  void ask_peers();
  void on_call(LinkId link, std::string_view payload);
  void on_answer(std::string_view payload);
  void on_broken(const Peer& peer, std::error_code reason);

  /// Why the node must not serve, and what to do. Empty if it may serve.
  std::string outage() const;
  void note_serving() noexcept { own_.has_served = true; }
  void note_entries() noexcept { own_.has_entries = true; }
  bool has_entries() const noexcept { return own_.has_entries; }

 private:
  struct Conflict {
    wire::StaticList list{};
    Instant renewed{};
  };

  /// Empty if a wrapper of the membership has replaced the first map.
  std::optional<wire::StaticList> own_list() const;
  void compare(NodeId peer, const std::optional<wire::StaticList>& list);
  void stop_awaiting(NodeId peer);
  bool has_expired(NodeId peer, const Conflict& conflict) const;
  /// No request goes to a peer whose list is awaited or differs.
  void update_fence();
  std::string describe_conflict(NodeId peer) const;

  const Parts parts_;
  const ClusterMapPtr map_;
  wire::StaticList own_;
  bool has_asked_ = false;
  std::set<NodeId> awaited_;
  std::map<NodeId, Conflict> conflicts_;
};

}  // namespace dht::cluster
