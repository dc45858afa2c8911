// check_same: compares two messages field by field. `fields` lists the fields of each message that has no operator==.
#pragma once

#include <concepts>
#include <cstddef>
#include <memory>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "../request_bytes.h"
#include "wire/control.h"
#include "wire/handshake.h"

namespace dht::wire {

inline auto fields(const Hello& m) {
  return std::tie(m.version, m.min_version, m.opener.node, m.opener.cluster, m.opener.address, m.wanted_cluster,
                  m.wanted_node, m.lane, m.nonce);
}
inline auto fields(const HelloReply& m) { return std::tie(m.version, m.verdict, m.node, m.cluster, m.nonce); }
template <typename Kind>
auto fields(const request::Request<Kind>& m) {
  return std::tie(m.header, m.body);
}
template <typename Kind>
auto fields(const request::Reply<Kind>& m) {
  return std::tie(m.header, m.result);
}
inline auto fields(const request::Get& m) { return std::tie(m.key, m.changed_from); }
inline auto fields(const request::Write& m) {
  return std::tie(m.request.kind, m.request.key, m.request.value, m.precondition, m.ttl);
}
inline auto fields(const request::FindOutcome& m) { return std::tie(m.key, m.about); }
inline auto fields(const request::Outcome& m) { return std::tie(m.state, m.complete_for, m.result); }
inline auto fields(const request::Merge& m) { return std::tie(m.batch); }
inline auto fields(const request::DropCopies& m) { return std::tie(m.cluster); }
inline auto fields(const request::Transact& m) { return std::tie(m.owned); }
inline auto fields(const request::Poll& m) { return std::tie(m.query); }
inline auto fields(const request::GroupPoll& m) { return std::tie(m.query); }
inline auto fields(const request::Hold& m) { return std::tie(m.id, m.releases, m.drains); }
inline auto fields(const request::Prepare& m) { return std::tie(m.owned, m.transaction); }
inline auto fields(const request::Finish& m) { return std::tie(m.id, m.applies); }
inline auto fields(const request::Push& m) { return std::tie(m.id, m.wounds, m.waited_ms); }
inline auto fields(const request::Count& m) { return std::tie(m.partitions); }
inline auto fields(const request::ReadChanges& m) {
  const ChangeQuery& q = m.query;
  return std::tie(q.prefix, q.cursor, q.token, q.with_values, q.catches_up, q.wait);
}
inline auto fields(const TransactionStep& m) {
  return std::tie(m.action, m.key, m.value, m.amount, m.condition, m.skips, m.ttl, m.only_if, m.returns, m.flags);
}
inline auto fields(const request::ListPartition& m) {
  return std::tie(m.from, m.page_bytes, m.page_entries, m.with_values, m.only_counts, m.prefix);
}
inline auto fields(const request::PartitionPage& m) { return std::tie(m.entries, m.next, m.count); }
inline auto fields(const VoterReply& m) {
  return std::tie(m.yes, m.promised, m.accepted, m.revision, m.leader_term, m.voters, m.next_voters, m.map,
                  m.confirmed_ms_ago);
}
inline auto fields(const KnownMember& m) { return std::tie(m.address, m.has_disk); }
inline auto fields(const Referral& m) { return std::tie(m.table, m.members); }
inline auto fields(const HelloCall& m) {
  return std::tie(m.wants_no_map, m.is_padded, m.static_list, m.replacement_obstacle, m.wants_call_back, m.seeds_digest,
                  m.missed_name, m.missed, m.table, m.has_left);
}
inline auto fields(const HeartbeatCall& m) {
  return std::tie(m.revision, m.lease_ask, m.conditions_version, m.eligible_copies, m.is_returning);
}
inline auto fields(const HelloAnswer& m) {
  return std::tie(m.who, m.boot, m.claims, m.seeker, m.holds_lease, m.has_entries, m.recovers, m.is_padded,
                  m.static_list, m.has_left, m.serves_old_copy, m.may_replace, m.knows_map, m.referral, m.seeds_digest,
                  m.is_refusing, m.has_seeds, m.is_stopping, m.allowed_protocol);
}
inline auto fields(const HeartbeatAnswer& m) {
  return std::tie(m.conditions, m.eviction_ppm, m.member_claims, m.entries_elsewhere, m.grant, m.symptoms,
                  m.sync_median_ms, m.write_pressure, m.expiring_elsewhere, m.warnings, m.least_room_bytes, m.draining,
                  m.scrub_request, m.lacks_reports, m.compares_copies, m.confirmed_copies, m.protocol_raise_in_s);
}
inline auto fields(const Call& m) {
  return std::tie(m.id, m.kind, m.node, m.from, m.requested, m.is_trial, m.wall_ms, m.report, m.hand_overs, m.map,
                  m.voter, m.name, m.boot, m.map_update, m.known_digest, m.protocol, m.keeps_protocol,
                  m.wanted_protocol, m.skips_syncs, m.checks_room, m.sender, m.fenced, m.keeps_last_copies, m.hello,
                  m.heartbeat);
}
inline auto fields(const Answer& m) {
  return std::tie(m.id, m.error, m.try_later, m.message, m.drop_copies, m.map, m.map_update, m.known_digest,
                  m.statistics, m.reply, m.cluster_time_ns, m.remembered, m.reopened, m.begun_empty, m.copy_faults,
                  m.sender, m.fenced, m.is_forked, m.use, m.hello, m.heartbeat);
}

template <typename T>
void check_same(const T& actual, const T& expected);

template <typename Tuple, std::size_t... Index>
void check_same_fields(const Tuple& actual, const Tuple& expected, std::index_sequence<Index...>) {
  const auto check_field = [](std::size_t field_index, const auto& a, const auto& b) {
    CAPTURE(field_index);
    check_same(a, b);
  };
  (check_field(Index, std::get<Index>(actual), std::get<Index>(expected)), ...);
}

template <typename T>
void check_same(const T& actual, const T& expected) {
  if constexpr (requires { fields(actual); }) {
    constexpr std::size_t kCount = std::tuple_size_v<decltype(fields(actual))>;
    check_same_fields(fields(actual), fields(expected), std::make_index_sequence<kCount>());
  } else if constexpr (requires { *actual; }) {
    REQUIRE(static_cast<bool>(actual) == static_cast<bool>(expected));
    if (actual) check_same(*actual, *expected);
  } else if constexpr (requires { fields(actual.front()); }) {
    REQUIRE(actual.size() == expected.size());
    for (std::size_t i = 0; i < actual.size(); ++i)
      check_same(actual[i], expected[i]);
  } else {
    CHECK((actual == expected));
  }
}

}  // namespace dht::wire
