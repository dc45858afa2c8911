// Call, Answer: the control messages between nodes, about membership, leases and the cluster map. An answer comes over
// the same connection as its call. The fields are tagged, so later versions can add fields
// (libdht/doc/internals/wire_format.md).
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/error.h>
#include <dht/membership.h>
#include <dht/types.h>

#include "wire/agreement.h"
#include "wire/heartbeat_call.h"
#include "wire/hello_call.h"
#include "wire/map_update.h"
#include "wire/report.h"
#include "wire/requested_settings.h"

namespace dht::wire {

/// For `NodeReport::damage`, which each heartbeat and its answer carry.
inline constexpr std::size_t kLongestDamageText = 300;

struct HandOverOrder {
  PartitionId partition = 0;
  Epoch epoch = 0;

  bool operator==(const HandOverOrder&) const = default;
};

/// The kinds of calls, with the fields of each call and its answer. Every call also has `id` and `node.id` (the
/// caller). A call or an answer may carry `map_update` instead of `map`.
enum class CallKind : std::uint8_t {
  /// Asks a node who it is. A guest may make only this call, `join`, and calls to a node without a cluster. Call:
  /// hello.
  /// Answer: hello, map unless the node has no cluster, remembered, use. `try_later` is true while the node joins
  /// another cluster. `reply` is set if the node has accepted a newer map.
  hello = 1,
  /// Asks to join the cluster. Call: node, from, requested, wall_ms. Answer: drop_copies, and map, which lists the
  /// caller as joining.
  join,
  activate,  ///< the caller has copied its entries into the cluster. Answer: map, which lists the caller as active
  /// The answer comes when the caller has its partitions, and all living members have the newest map.
  settle,
  abandon,  ///< the caller cancels its join
  leave,    ///< the answer comes when all living members have a map without the caller
  /// Call: heartbeat, report. Answer: heartbeat, map if it is newer, copy_faults, use
  heartbeat,
  /// Sends a newer map. Call: map. The answer comes when the receiver has adopted the map. If the receiver has no
  /// cluster, `map` is the first map of a new cluster. The receiver enters this cluster if the map lists it.
  push_map,
  hand_over,  ///< orders a primary to hand partitions over. Call: hand_overs
  /// Asks a voter to promise a ballot. Call: voter. Answer: reply. If `voter.cluster` is zero, this is a vote on the
  /// first map of a new cluster.
  prepare,
  accept,   ///< asks a voter to accept a map. Call: voter (as for `prepare`), map. Answer: reply
  confirm,  ///< asks a voter to confirm the leader. Call: voter. Answer: reply
  /// Asks to remove members. Call: name (one, or several with commas), wall_ms. The answer comes when all living
  /// members have a map without the removed ones.
  forget,
  /// The caller's process will end and be restarted. Call: boot. The answer comes when other members have taken over
  /// all that they can.
  step_aside,
  goodbye,  ///< the caller has given its lease back and stops. The answer comes when the map marks the caller as down
  /// Answer: statistics. With `wanted_protocol` it asks to raise the map's least protocol version instead. Answer: map.
  /// With `requested.min_copies` it asks to set that and `requested.replicas`. Answer: map.
  statistics,
};
inline constexpr CallKind kLastCallKind = CallKind::statistics;

struct Call {
  std::uint64_t id = 0;  ///< the caller's number for this call; the answer repeats it
  CallKind kind = CallKind::hello;
  NodeRecord node{};
  ClusterId from{};  ///< the cluster whose entries the joining node brings
  RequestedSettings requested{};
  bool is_trial = false;  ///< for `join`: only ask whether the cluster would take the caller. Answer: no map
  std::uint64_t wall_ms = 0;
  NodeReport report{};
  std::vector<HandOverOrder> hand_overs{};
  ClusterMapPtr map{};
  std::optional<VoterRequest> voter{};
  std::string name{};
  std::uint64_t boot = 0;  ///< random id of the calling process
  std::optional<MapUpdate> map_update{};
  /// The digest of the caller's map. A map in the answer may be sent as differences from this map.
  std::uint64_t known_digest = 0;
  std::uint16_t protocol = kBaseProtocol;  ///< the newest version that the caller speaks
  bool keeps_protocol = false;             ///< see `NodeOptions::keep_protocol`
  std::uint16_t wanted_protocol = 0;
  bool skips_syncs = false;  ///< see `Storage::syncs_answers`
  bool checks_room = false;  ///< for `leave`: refuse it if the other members lack the room
  std::optional<Sender> sender{};
  std::set<Address> fenced{};      ///< the addresses in `map` that the caller avoids; see Confinement
  bool keeps_last_copies = false;  ///< for `forget`: refuse it if only these members hold a partition
  HelloCall hello{};
  HeartbeatCall heartbeat{};
};

struct Answer {
  std::uint64_t id = 0;
  std::optional<Errc> error{};
  /// With an error: true if the same call may succeed later, false if the refusal is final.
  bool try_later = false;
  std::string message{};  ///< with an error: a sentence for the user
  /// For `join`: true if the cluster may have entries that are marked as copies of the joining node's cluster. The
  /// joining node must remove these entries before it becomes active.
  bool drop_copies = false;
  ClusterMapPtr map{};  ///< a map that is known to be chosen
  std::optional<MapUpdate> map_update{};
  /// Set if the `map_update` of the call could not be applied: the digest of the answering node's map.
  std::optional<std::uint64_t> known_digest{};
  ClusterStatisticsPtr statistics{};
  std::optional<VoterReply> reply{};
  std::uint64_t cluster_time_ns = 0;  ///< from a leader: the cluster's time; zero from other nodes
  /// For `hello`: how many claims of the caller the answering node remembers. For `heartbeat`: the same number, but
  /// only if the leader refuses the heartbeat because `LeaseRequest::claims` is not greater.
  std::uint64_t remembered = 0;
  std::uint32_t reopened = 0;     ///< for `forget`: number of partitions that continue with an old copy
  std::uint32_t begun_empty = 0;  ///< for `forget`: number of partitions that begin empty, because no member had a copy
  std::vector<CopyFault> copy_faults{};  ///< for `heartbeat`, and for `HelloCall::replacement_obstacle`
  std::optional<Sender> sender{};
  std::set<Address> fenced{};  ///< as in Call, for `map` and `reply->map`
  bool is_forked = false;      ///< the two nodes follow different chains of maps
  /// For `heartbeat`: the members' `NodeReport::use`, merged; often left out. For `hello`: see KnownUse.
  std::optional<TableUse> use{};
  HelloAnswer hello{};
  HeartbeatAnswer heartbeat{};
};

std::string encode(const Call& call);
std::string encode(const Answer& answer);
/// Returns nullopt if the bytes are malformed or contain an unsound map.
std::optional<Call> decode_call(std::string_view bytes);
std::optional<Answer> decode_answer(std::string_view bytes);

}  // namespace dht::wire
