// HelloCall, HelloAnswer: the fields that only a `hello` and its answer have. Their tags are in control.cc.
//
// Thread rule: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/types.h>

#include "wire/static_list.h"

namespace dht::wire {

/// More than any usual MTU, so that a padded message needs packets of the full size.
inline constexpr std::size_t kPaddingBytes = std::size_t{16} * 1024;

struct KnownMember {
  Address address{};
  bool has_disk = false;
};

/// Where a node's member file says that a table may be.
struct Referral {
  ClusterId table{};
  std::vector<KnownMember> members{};
};

struct HelloCall {
  bool wants_no_map = false;                ///< the answer needs only `who`, `boot`, `has_seeds` and `is_stopping`
  bool is_padded = false;                   ///< the call and its answer carry `kPaddingBytes` more
  std::optional<StaticList> static_list{};  ///< from a node with a static membership
  /// The caller has `Call::report.damage`, and asks whether it may replace its directory; see CopyFault. A leader
  /// answers with `may_replace`, a message, and all copy faults if the caller has one.
  std::optional<std::string> replacement_obstacle{};
  /// Answer with an error unless the caller can be reached at the address that it advertises.
  bool wants_call_back = false;
  /// The caller has a cluster, and the called address is among its seeds. Identifies the list of seeds.
  std::uint64_t seeds_digest = 0;
  /// The caller's cluster had a member with this name at the called address, whose process has ended.
  std::string missed_name{};
  ClusterId table{};      ///< with `missed_name`: `ClusterMap::table` of the caller's cluster
  NodeId missed{};        ///< with `missed_name`: that member's id
  bool has_left = false;  ///< the caller has just left this node's cluster on request, so it does not return
};

/// Describes the answering node.
struct HelloAnswer {
  NodeId who{};
  std::uint64_t boot = 0;                   ///< random id of the process
  std::uint64_t claims = 0;                 ///< how many claims the node has made (see LeaseRequest)
  std::optional<NodeRecord> seeker{};       ///< set if the node has no cluster and looks for one
  bool holds_lease = false;                 ///< if true, a majority of the voters is alive
  bool has_entries = false;                 ///< the cluster has entries, as far as the node knows
  bool recovers = false;                    ///< the node runs a forced recovery
  bool is_padded = false;                   ///< see HelloCall
  std::optional<StaticList> static_list{};  ///< see HelloCall
  bool has_left = false;                    ///< the node has left its cluster or was removed, and is alone
  bool serves_old_copy = false;             ///< replaces `has_entries` if the node has left
  std::optional<bool> may_replace{};        ///< see `HelloCall::replacement_obstacle`
  bool knows_map = false;                   ///< the process has had the caller's map, or only later ones
  bool has_seeds = false;                   ///< after a restart, the node finds its cluster by itself
  bool is_stopping = false;                 ///< the process is about to end
  std::uint16_t allowed_protocol = 0;  ///< with `seeker`: the highest `least_protocol` of a first map; zero means 4
  std::optional<Referral> referral{};  ///< from a node without a cluster, or without a lease
  std::uint64_t seeds_digest = 0;      ///< see HelloCall; zero if the node has no seeds
  /// The node refuses clients for the sake of another cluster. It then tells strangers that it holds no lease.
  bool is_refusing = false;
};

}  // namespace dht::wire
