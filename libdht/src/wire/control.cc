// Encodes the control messages as tagged fields. A new field takes the next tag. Never reuse a tag.
#include "wire/control.h"

#include <memory>
#include <utility>

#include "base/varint.h"
#include "map/node_record.h"
#include "wire/control_fields.h"

namespace dht::wire {

namespace {

struct Padding : PlainForm {
  static void write(TaggedWriter& w, std::uint32_t tag, bool) { w.put_bytes(tag, std::string(kPaddingBytes, '\0')); }
  static void read(TaggedReader& r, bool& is_padded) { is_padded = !r.bytes().empty(); }
};

struct NonZeroErrc : PlainForm {
  static void read(TaggedReader& r, std::optional<Errc>& error) {
    error = r.enumeration(kLastErrc);
    if (error == Errc{}) r.fail();
  }
};

/// All pairs are varints in one field.
struct PackedNumbers : PlainForm {
  static void write(TaggedWriter& w, std::uint32_t tag, const NodeNumbers& numbers) {
    std::string bytes;
    for (const auto& [node, number] : numbers) {
      append_varint(bytes, node.value);
      append_varint(bytes, number);
    }
    w.put_bytes(tag, bytes);
  }
  static void read(TaggedReader& r, NodeNumbers& numbers) {
    for (std::string_view bytes = r.bytes(); !bytes.empty();) {
      if (numbers.size() >= kMaxListed) return r.fail();
      auto& [node, number] = numbers.emplace_back();
      if (!take_varint(bytes, node.value) || !take_varint(bytes, number)) return r.fail();
    }
  }
};

struct SharedStatistics : PlainForm {
  static void read(TaggedReader& r, ClusterStatisticsPtr& member) {
    auto statistics = std::make_shared<ClusterStatistics>();
    PlainForm::read(r, *statistics);
    member = std::move(statistics);
  }
};

bool carries_map(CallKind kind) { return kind == CallKind::push_map || kind == CallKind::accept; }

bool is_for_voter(CallKind kind) {
  return kind == CallKind::prepare || kind == CallKind::accept || kind == CallKind::confirm;
}

bool has_required_fields(const Call& call) {
  if (call.kind == CallKind{} || !call.node.id) return false;
  if (carries_map(call.kind) && !call.map && !call.map_update) return false;
  return !is_for_voter(call.kind) || call.voter;
}

}  // namespace

static void visit_fields(FieldVisitor visit, HandOverOrder& order) {
  visit({{1, order.partition, kAlways}, {2, order.epoch, kAlways}});
}

static void visit_fields(FieldVisitor visit, StaticList& list) {
  visit(
      {{1, list.digest, kAlways}, {2, list.has_served, kAlways}, {3, list.has_entries, kAlways}, {4, list.is_raised}});
}

static void visit_fields(FieldVisitor visit, KnownMember& member) {
  visit({{1, member.address, kAlways}, {2, member.has_disk}});
}

static void visit_fields(FieldVisitor visit, Referral& referral) {
  visit({{1, referral.table, kAlways}, {2, referral.members}});
}

static void visit_fields(FieldVisitor visit, Call& call) {
  visit({
      {1, call.id, kAlways},
      {2, call.kind, kAlways, EnumUpTo<kLastCallKind>{}},
      {3, call.node, kAlways},
      {4, call.from},
      {5, call.requested.partitions},
      {6, call.requested.replicas},
      {19, call.requested.when_full, EnumUpTo<WhenFull::evict>{}},
      {7, call.wall_ms},
      {8, call.heartbeat.revision},
      {9, call.report},
      {10, call.hand_overs},
      {11, call.map, WholeMap{}},
      {12, call.voter},
      {13, call.heartbeat.lease_ask},
      {15, call.requested.lease_ms},
      {16, call.requested.partitioner},
      {14, call.name},
      {17, call.boot},
      {18, call.is_trial},
      {20, call.map_update},
      {21, call.known_digest},
      {22, call.hello.wants_no_map},
      {23, call.heartbeat.conditions_version},
      {24, call.hello.is_padded, Padding{}},
      {25, call.protocol, call.protocol != kBaseProtocol},
      {26, call.keeps_protocol},
      {27, call.wanted_protocol},
      {28, call.requested.min_copies},
      {29, call.skips_syncs},
      {30, call.checks_room},
      {31, call.sender},
      {32, call.fenced},
      {33, call.hello.static_list},
      {34, call.hello.replacement_obstacle},
      {35, call.heartbeat.eligible_copies},
      {36, call.hello.wants_call_back},
      {37, call.hello.seeds_digest},
      {38, call.heartbeat.is_returning},
      {39, call.keeps_last_copies},
      {40, call.hello.missed_name},
      {41, call.hello.table},
      {42, call.hello.missed},
      {43, call.hello.has_left},
  });
}

static void visit_fields(FieldVisitor visit, Answer& answer) {
  // Never use 7, 8, 30, 34 and 53 again.
  visit({
      {1, answer.id, kAlways},
      {2, answer.error, NonZeroErrc{}},
      {3, answer.try_later},
      {4, answer.message},
      {5, answer.drop_copies},
      {6, answer.map, WholeMap{}},
      {22, answer.map_update},
      {23, answer.known_digest},
      {24, answer.heartbeat.conditions},
      {25, answer.heartbeat.eviction_ppm, PackedNumbers{}},
      {26, answer.heartbeat.member_claims, PackedNumbers{}},
      {27, answer.heartbeat.entries_elsewhere},
      {28, answer.statistics, SharedStatistics{}},
      {9, answer.reply},
      {10, answer.heartbeat.grant},
      {11, answer.hello.who},
      {12, answer.hello.holds_lease},
      {13, answer.reopened},
      {14, answer.begun_empty},
      {15, answer.hello.boot},
      {16, answer.remembered},
      {17, answer.hello.claims},
      {18, answer.hello.recovers},
      {19, answer.hello.seeker},
      {20, answer.hello.has_entries},
      {21, answer.cluster_time_ns},
      {29, answer.hello.is_padded, Padding{}},
      {31, answer.heartbeat.symptoms, KnownKinds{}},
      {32, answer.heartbeat.sync_median_ms, CappedMs{}},
      {35, answer.heartbeat.expiring_elsewhere},
      {33, answer.heartbeat.write_pressure},
      {36, answer.heartbeat.warnings, KnownKinds{}},
      {37, answer.heartbeat.least_room_bytes},
      {38, answer.heartbeat.draining},
      {39, answer.copy_faults, KnownKinds{}},
      {40, answer.heartbeat.scrub_request},
      {41, answer.sender},
      {42, answer.fenced},
      {43, answer.is_forked},
      {44, answer.hello.static_list},
      {45, answer.use, EnumUpTo<TableUse::used>{}},
      {46, answer.heartbeat.lacks_reports},
      {47, answer.hello.has_left},
      {48, answer.hello.serves_old_copy},
      {49, answer.heartbeat.compares_copies},
      {50, answer.heartbeat.confirmed_copies},
      {51, answer.hello.may_replace},
      {52, answer.hello.knows_map},
      {54, answer.hello.has_seeds},
      {55, answer.hello.is_stopping},
      {56, answer.heartbeat.protocol_raise_in_s},
      {57, answer.hello.allowed_protocol},
      {58, answer.hello.referral},
      {59, answer.hello.seeds_digest},
      {64, answer.hello.is_refusing},
  });
}

std::string encode(const Call& call) { return write_fields(call).take(); }

std::string encode(const Answer& answer) { return write_fields(answer).take(); }

std::optional<Call> decode_call(std::string_view bytes) {
  std::optional<Call> call(std::in_place);
  call->kind = CallKind{};
  if (!read_fields(bytes, *call) || !has_required_fields(*call)) call.reset();
  return call;
}

std::optional<Answer> decode_answer(std::string_view bytes) {
  std::optional<Answer> answer(std::in_place);
  if (!read_fields(bytes, *answer)) answer.reset();
  return answer;
}

}  // namespace dht::wire
