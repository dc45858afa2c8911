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
#include "wire/map_update.h"
#include "wire/report.h"
#include "wire/requested_settings.h"
#include "wire/static_list.h"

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
  /// Asks a node who it is. A guest may make only this call, `join`, and calls to a node without a cluster. Answer: map
  /// or seeker, who, boot, claims, remembered, holds_lease, has_entries, use, has_left, recovers. `try_later` is true
  /// while the node joins another cluster. `reply` is set if the node has accepted a newer map. With `wants_no_map` the
  /// answer has only who, boot, has_seeds and is_stopping.
  hello = 1,
  /// Asks to join the cluster. Call: node, from, requested, wall_ms. Answer: drop_copies, and map, which lists the
  /// caller as joining.
  join,
  activate,  ///< the caller has copied its entries into the cluster. Answer: map, which lists the caller as active
  /// The answer comes when the caller has its partitions, and all living members have the newest map.
  settle,
  abandon,  ///< the caller cancels its join
  leave,    ///< the answer comes when all living members have a map without the caller
  /// Call: revision, report, lease_ask, conditions_version. Answer: map (if it is newer), grant, conditions,
  /// eviction_ppm, member_claims, entries_elsewhere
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

/// More than any usual MTU, so that a padded message needs packets of the full size.
inline constexpr std::size_t kPaddingBytes = std::size_t{16} * 1024;

/// See membership/context/cluster_origin.h.
struct ClusterAge {
  std::uint64_t least_ms = 0;
  bool is_exact = false;
  std::uint64_t seeds_digest = 0;  ///< zero unless the node's seed addresses have led it into this cluster
};

struct Call {
  std::uint64_t id = 0;  ///< the caller's number for this call; the answer repeats it
  CallKind kind = CallKind::hello;
  NodeRecord node{};
  ClusterId from{};  ///< the cluster whose entries the joining node brings
  RequestedSettings requested{};
  bool is_trial = false;  ///< for `join`: only ask whether the cluster would take the caller. Answer: no map
  std::uint64_t wall_ms = 0;
  Revision revision = 0;
  NodeReport report{};
  std::vector<HandOverOrder> hand_overs{};
  ClusterMapPtr map{};
  std::optional<VoterRequest> voter{};
  std::optional<LeaseRequest> lease_ask{};
  std::string name{};
  std::uint64_t boot = 0;  ///< random id of the calling process
  std::optional<MapUpdate> map_update{};
  /// The digest of the caller's map. A map in the answer may be sent as differences from this map.
  std::uint64_t known_digest = 0;
  bool wants_no_map = false;               ///< for `hello`: the caller only checks who answers
  std::uint64_t conditions_version = 0;    ///< of the caller's copy of the leader's ConditionList
  bool is_padded = false;                  ///< for `hello`: the call and its answer carry `kPaddingBytes` more
  std::uint16_t protocol = kBaseProtocol;  ///< the newest version that the caller speaks
  bool keeps_protocol = false;             ///< see `NodeOptions::keep_protocol`
  std::uint16_t wanted_protocol = 0;
  bool skips_syncs = false;  ///< see `Storage::syncs_answers`
  bool checks_room = false;  ///< for `leave`: refuse it if the other members lack the room
  std::optional<Sender> sender{};
  std::set<Address> fenced{};  ///< the addresses in `map` that the caller avoids (membership/member/confinement.h)
  std::optional<StaticList> static_list{};  ///< for `hello`, from a node with a static membership
  /// For `hello`: the caller has `report.damage`, and asks whether it may replace its directory; see CopyFault. A
  /// leader answers with `may_replace`, a `message`, and all `copy_faults` if the caller has one.
  std::optional<std::string> replacement_obstacle{};
  /// For `heartbeat`: in ascending order of partition.
  std::vector<EligibleCopies> eligible_copies{};
  /// For `hello`: answer with an error unless the caller can be reached at the address that it advertises.
  bool wants_call_back = false;
  /// For `hello`: the caller has a cluster, and the called address is among its seeds. Identifies the list of seeds.
  std::uint64_t seeds_digest = 0;
  bool is_returning = false;       ///< for `heartbeat`: the caller was restarted, and has been marked down ever since
  bool keeps_last_copies = false;  ///< for `forget`: refuse it if only these members hold a partition
  /// For `hello`: the caller's cluster had a member with this name at the called address, whose process has ended.
  std::string missed_name{};
  ClusterId table{};  ///< with `missed_name`: `ClusterMap::table` of the caller's cluster
  NodeId missed{};    ///< with `missed_name`: that member's id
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
  std::optional<ConditionUpdate> conditions{};
  NodeNumbers eviction_ppm{};   ///< of the members that must evict and are backups of the caller's partitions
  NodeNumbers member_claims{};  ///< the counts that the caller must store (membership/store/rollback_detector.h)
  std::uint64_t entries_elsewhere = 0;  ///< the number of entries of all members except the caller
  ClusterStatisticsPtr statistics{};
  std::optional<VoterReply> reply{};
  std::optional<LeaseGrant> grant{};
  std::uint64_t cluster_time_ns = 0;  ///< from a leader: the cluster's time; zero from other nodes
  NodeId who{};                       ///< for `hello`: id of the answering node
  std::uint64_t boot = 0;             ///< for `hello`: random id of the answering process
  std::uint64_t claims = 0;           ///< for `hello`: how many claims the answering node has made (see LeaseRequest)
  /// For `hello`: how many claims of the caller the answering node remembers. For `heartbeat`: the same number, but
  /// only if the leader refuses the heartbeat because `LeaseRequest::claims` is not greater.
  std::uint64_t remembered = 0;
  std::optional<NodeRecord> seeker{};  ///< for `hello`: the answering node, if it has no cluster and looks for one
  /// For `hello`: true if the answering node holds a lease. Then a majority of the voters is alive.
  bool holds_lease = false;
  bool has_entries = false;       ///< for `hello`: true if the cluster has entries, as far as the answering node knows
  bool recovers = false;          ///< for `hello`: true if the answering node runs a forced recovery
  std::uint32_t reopened = 0;     ///< for `forget`: number of partitions that continue with an old copy
  std::uint32_t begun_empty = 0;  ///< for `forget`: number of partitions that begin empty, because no member had a copy
  bool is_padded = false;         ///< see `Call::is_padded`
  /// For `heartbeat`: always true. Without it, a durable node of release 0.7.0 discards the leases of some answers.
  bool checks_process = false;
  std::vector<Symptom> symptoms{};       ///< for `heartbeat`: of all members
  std::uint64_t sync_median_ms = 0;      ///< for `heartbeat`: the median of the members' `NodeReport::sync_recent_ms`
  std::uint32_t write_pressure = 0;      ///< for `heartbeat`: see MembershipView
  std::uint64_t expiring_elsewhere = 0;  ///< those of `entries_elsewhere` that have an expiry
  std::vector<Warning> warnings{};       ///< for `heartbeat`: without the full members
  std::optional<std::uint64_t> least_room_bytes{};  ///< for `heartbeat`: see MembershipView
  std::vector<NodeId> draining{};                   ///< the same
  std::vector<CopyFault> copy_faults{};             ///< the same
  std::optional<ScrubRequest> scrub_request{};      ///< the same
  std::optional<Sender> sender{};
  std::set<Address> fenced{};               ///< as in Call, for `map` and `reply->map`
  bool is_forked = false;                   ///< the two nodes follow different chains of maps
  std::optional<StaticList> static_list{};  ///< as in Call
  /// For `heartbeat`: the members' `NodeReport::use`, merged; often left out. For `hello`: see KnownUse.
  std::optional<TableUse> use{};
  bool lacks_reports = false;    ///< for `heartbeat`: `use` lacks a member that is down or has not reported yet
  bool has_left = false;         ///< for `hello`: the answering node has left its cluster or was removed, and is alone
  bool serves_old_copy = false;  ///< replaces `has_entries` if the node has left
  bool compares_copies = false;  ///< for `heartbeat`: see MembershipView
  std::vector<RetainedCopy> confirmed_copies{};  ///< the same
  std::optional<bool> may_replace{};             ///< see `Call::replacement_obstacle`
  bool knows_map = false;           ///< for `hello`: the answering process has had the caller's map, or only later ones
  std::optional<ClusterAge> age{};  ///< for `hello`
  bool has_seeds = false;           ///< for `hello`: after a restart, the answering node finds its cluster by itself
  bool is_stopping = false;         ///< for `hello`: the answering process is about to end
  std::optional<std::uint32_t> protocol_raise_in_s{};  ///< for `heartbeat`: see MembershipView
  std::uint16_t allowed_protocol = 0;  ///< with `seeker`: the least version that a first map may have, if above 4
};

std::string encode(const Call& call);
std::string encode(const Answer& answer);
/// Returns nullopt if the bytes are malformed or contain an unsound map.
std::optional<Call> decode_call(std::string_view bytes);
std::optional<Answer> decode_answer(std::string_view bytes);

}  // namespace dht::wire
