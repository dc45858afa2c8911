// HeartbeatCall, HeartbeatAnswer: the fields that only a `heartbeat` and its answer have. Their tags are in control.cc.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <dht/membership.h>
#include <dht/types.h>

#include "wire/agreement.h"
#include "wire/report.h"

namespace dht::wire {

struct HeartbeatCall {
  Revision revision = 0;  ///< of the map that `Call::report` is about
  std::optional<LeaseRequest> lease_ask{};
  std::uint64_t conditions_version = 0;           ///< of the caller's copy of the leader's ConditionList
  std::vector<EligibleCopies> eligible_copies{};  ///< in ascending order of partition
  bool is_returning = false;                      ///< the caller was restarted, and has been marked down ever since
};

struct HeartbeatAnswer {
  std::optional<ConditionUpdate> conditions{};
  NodeNumbers eviction_ppm{};           ///< of the members that must evict and are backups of the caller's partitions
  NodeNumbers member_claims{};          ///< the counts that the caller must store; see RollbackDetector
  std::uint64_t entries_elsewhere = 0;  ///< the number of entries of all members except the caller
  std::optional<LeaseGrant> grant{};
  std::vector<Symptom> symptoms{};                  ///< of all members
  std::uint64_t sync_median_ms = 0;                 ///< the median of the members' `NodeReport::sync_recent_ms`
  std::uint32_t write_pressure = 0;                 ///< see MembershipView
  std::uint64_t expiring_elsewhere = 0;             ///< those of `entries_elsewhere` that have an expiry
  std::vector<Warning> warnings{};                  ///< without the full members
  std::optional<std::uint64_t> least_room_bytes{};  ///< see MembershipView
  std::vector<NodeId> draining{};                   ///< the same
  std::optional<ScrubRequest> scrub_request{};      ///< the same
  bool lacks_reports = false;                    ///< `Answer::use` lacks a member that is down or has not reported yet
  bool compares_copies = false;                  ///< see MembershipView
  std::vector<RetainedCopy> confirmed_copies{};  ///< the same
  std::optional<std::uint32_t> protocol_raise_in_s{};  ///< the same
};

}  // namespace dht::wire
