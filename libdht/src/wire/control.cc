// Encodes the control messages as tagged fields. A new field takes the next tag. Never reuse a tag.
#include "wire/control.h"

#include <cstddef>
#include <memory>
#include <utility>

#include "codec/list.h"
#include "codec/tagged.h"
#include "map/node_record.h"
#include "wire/integrity.h"
#include "wire/report.h"
#include "wire/space.h"

namespace dht::wire {

namespace {

namespace call_tag {
enum : std::uint32_t {
  id = 1,
  kind,
  node,
  from,
  partitions,
  replicas,
  wall_ms,
  revision,
  report,
  hand_over,
  map,
  voter,
  lease_ask,
  name,
  lease_ms,
  partitioner,
  boot,
  is_trial,
  when_full,
  map_update,
  known_digest,
  wants_no_map,
  conditions_version,
  padding,
  protocol,
  keeps_protocol,
  wanted_protocol,
  min_copies,
  skips_syncs,
  checks_room,
  sender,
  fenced,
  static_list,
};
}
namespace answer_tag {
enum : std::uint32_t {
  id = 1,
  error,
  try_later,
  message,
  drop_copies,
  map,
  reply = 9,  // never use 7 and 8 again
  grant,
  who,
  holds_lease,
  reopened,
  begun_empty,
  boot,
  remembered,
  claims,
  recovers,
  seeker,
  has_entries,
  cluster_time_ns,
  map_update,
  known_digest,
  conditions,
  eviction_ppm,
  member_claims,
  entries_elsewhere,
  statistics,
  padding,
  checks_process,
  symptom,
  sync_median_ms,
  write_pressure,
  common_protocol,
  expiring_elsewhere,
  warning,
  least_room_bytes,
  draining,
  copy_fault,
  scrub_request,
  sender,
  fenced,
  is_forked,
  static_list,
};
}
namespace hand_over_tag {
enum : std::uint32_t { partition = 1, epoch };
}

TaggedWriter write(const HandOverOrder& order) {
  TaggedWriter w;
  w.put_u64(hand_over_tag::partition, order.partition);
  w.put_u64(hand_over_tag::epoch, order.epoch);
  return w;
}

bool read(TaggedReader r, HandOverOrder& order) {
  while (r.next()) {
    switch (r.tag()) {
      case hand_over_tag::partition:
        order.partition = r.u32();
        break;
      case hand_over_tag::epoch:
        order.epoch = r.u64();
        break;
    }
  }
  return r.ok();
}

void add_fenced(TaggedReader& r, std::set<Address>& fenced) {
  constexpr std::size_t kMostFenced = 65536;
  if (fenced.size() >= kMostFenced) return r.fail();
  fenced.insert(read_address(r));
}

bool read(TaggedReader r, Call& call) {
  while (r.next()) {
    switch (r.tag()) {
      case call_tag::id:
        call.id = r.u64();
        break;
      case call_tag::kind:
        call.kind = r.enumeration(kLastCallKind);
        break;
      case call_tag::node:
        if (!read(r.message(), call.node)) r.fail();
        break;
      case call_tag::from:
        call.from = r.id<ClusterId>();
        break;
      case call_tag::partitions:
        call.requested.partitions = r.u32();
        break;
      case call_tag::replicas:
        call.requested.replicas = r.u32();
        break;
      case call_tag::when_full:
        call.requested.when_full = r.enumeration(WhenFull::evict);
        break;
      case call_tag::wall_ms:
        call.wall_ms = r.u64();
        break;
      case call_tag::revision:
        call.revision = r.u64();
        break;
      case call_tag::report:
        if (!read(r.message(), call.report)) r.fail();
        break;
      case call_tag::hand_over:
        append(r, call.hand_overs, read);
        break;
      case call_tag::map:
        call.map = read_map(r);
        break;
      case call_tag::voter:
        if (!read(r.message(), call.voter.emplace())) r.fail();
        break;
      case call_tag::lease_ask:
        if (!read(r.message(), call.lease_ask.emplace())) r.fail();
        break;
      case call_tag::lease_ms:
        call.requested.lease_ms = r.u32();
        break;
      case call_tag::partitioner:
        call.requested.partitioner = r.string();
        break;
      case call_tag::is_trial:
        call.is_trial = r.boolean();
        break;
      case call_tag::name:
        call.name = r.string();
        break;
      case call_tag::boot:
        call.boot = r.u64();
        break;
      case call_tag::map_update:
        if (!read(r.message(), call.map_update.emplace())) r.fail();
        break;
      case call_tag::known_digest:
        call.known_digest = r.u64();
        break;
      case call_tag::wants_no_map:
        call.wants_no_map = r.boolean();
        break;
      case call_tag::conditions_version:
        call.conditions_version = r.u64();
        break;
      case call_tag::padding:
        call.is_padded = !r.bytes().empty();
        break;
      case call_tag::protocol:
        call.protocol = r.u16();
        break;
      case call_tag::keeps_protocol:
        call.keeps_protocol = r.boolean();
        break;
      case call_tag::wanted_protocol:
        call.wanted_protocol = r.u16();
        break;
      case call_tag::min_copies:
        call.requested.min_copies = r.u32();
        break;
      case call_tag::sender:
        if (!read(r.message(), call.sender.emplace())) r.fail();
        break;
      case call_tag::fenced:
        add_fenced(r, call.fenced);
        break;
      case call_tag::static_list:
        if (!read(r.message(), call.static_list.emplace())) r.fail();
        break;
      case call_tag::checks_room:
        call.checks_room = r.boolean();
        break;
      case call_tag::skips_syncs:
        call.skips_syncs = r.boolean();
        break;
    }
  }
  return r.ok();
}

bool read(TaggedReader r, Answer& answer) {
  while (r.next()) {
    switch (r.tag()) {
      case answer_tag::id:
        answer.id = r.u64();
        break;
      case answer_tag::error:
        answer.error = r.enumeration(kLastErrc);
        if (answer.error == Errc{}) r.fail();
        break;
      case answer_tag::try_later:
        answer.try_later = r.boolean();
        break;
      case answer_tag::message:
        answer.message = r.string();
        break;
      case answer_tag::drop_copies:
        answer.drop_copies = r.boolean();
        break;
      case answer_tag::map:
        answer.map = read_map(r);
        break;
      case answer_tag::map_update:
        if (!read(r.message(), answer.map_update.emplace())) r.fail();
        break;
      case answer_tag::known_digest:
        answer.known_digest = r.u64();
        break;
      case answer_tag::conditions:
        if (!read(r.message(), answer.conditions.emplace())) r.fail();
        break;
      case answer_tag::eviction_ppm:
        if (!unpack(r.bytes(), answer.eviction_ppm)) r.fail();
        break;
      case answer_tag::member_claims:
        if (!unpack(r.bytes(), answer.member_claims)) r.fail();
        break;
      case answer_tag::expiring_elsewhere:
        answer.expiring_elsewhere = r.u64();
        break;
      case answer_tag::entries_elsewhere:
        answer.entries_elsewhere = r.u64();
        break;
      case answer_tag::statistics: {
        const auto statistics = std::make_shared<ClusterStatistics>();
        if (!read(r.message(), *statistics)) r.fail();
        answer.statistics = statistics;
        break;
      }
      case answer_tag::reply:
        if (!read(r.message(), answer.reply.emplace())) r.fail();
        break;
      case answer_tag::grant:
        if (!read(r.message(), answer.grant.emplace())) r.fail();
        break;
      case answer_tag::who:
        answer.who = r.id<NodeId>();
        break;
      case answer_tag::holds_lease:
        answer.holds_lease = r.boolean();
        break;
      case answer_tag::reopened:
        answer.reopened = r.u32();
        break;
      case answer_tag::begun_empty:
        answer.begun_empty = r.u32();
        break;
      case answer_tag::boot:
        answer.boot = r.u64();
        break;
      case answer_tag::remembered:
        answer.remembered = r.u64();
        break;
      case answer_tag::claims:
        answer.claims = r.u64();
        break;
      case answer_tag::recovers:
        answer.recovers = r.boolean();
        break;
      case answer_tag::has_entries:
        answer.has_entries = r.boolean();
        break;
      case answer_tag::cluster_time_ns:
        answer.cluster_time_ns = r.u64();
        break;
      case answer_tag::seeker:
        if (!read(r.message(), answer.seeker.emplace())) r.fail();
        break;
      case answer_tag::padding:
        answer.is_padded = !r.bytes().empty();
        break;
      case answer_tag::checks_process:
        answer.checks_process = r.boolean();
        break;
      case answer_tag::warning:
        if (!read_warning(r.message(), answer.warnings)) r.fail();
        break;
      case answer_tag::least_room_bytes:
        answer.least_room_bytes = r.u64();
        break;
      case answer_tag::copy_fault:
        if (!read_copy_fault(r.message(), answer.copy_faults)) r.fail();
        break;
      case answer_tag::scrub_request:
        answer.scrub_request = r.u64();
        break;
      case answer_tag::sender:
        if (!read(r.message(), answer.sender.emplace())) r.fail();
        break;
      case answer_tag::fenced:
        add_fenced(r, answer.fenced);
        break;
      case answer_tag::is_forked:
        answer.is_forked = r.boolean();
        break;
      case answer_tag::static_list:
        if (!read(r.message(), answer.static_list.emplace())) r.fail();
        break;
      case answer_tag::draining:
        append_id(r, answer.draining);
        break;
      case answer_tag::symptom:
        if (!read_symptom(r.message(), answer.symptoms)) r.fail();
        break;
      case answer_tag::common_protocol:
        answer.common_protocol = r.u16();
        break;
      case answer_tag::write_pressure:
        answer.write_pressure = r.u32();
        break;
      case answer_tag::sync_median_ms:
        answer.sync_median_ms = r.u32();
        break;
    }
  }
  return r.ok();
}

bool carries_map(CallKind kind) { return kind == CallKind::push_map || kind == CallKind::accept; }

bool is_for_voter(CallKind kind) {
  return kind == CallKind::prepare || kind == CallKind::accept || kind == CallKind::confirm;
}

}  // namespace

std::string encode(const Call& call) {
  TaggedWriter w;
  w.put_u64(call_tag::id, call.id);
  w.put_enum(call_tag::kind, call.kind);
  w.put_message(call_tag::node, write(call.node));
  if (call.from) w.put_id(call_tag::from, call.from);
  if (call.requested.partitions) w.put_u64(call_tag::partitions, *call.requested.partitions);
  if (call.requested.replicas) w.put_u64(call_tag::replicas, *call.requested.replicas);
  if (call.requested.when_full) w.put_enum(call_tag::when_full, *call.requested.when_full);
  if (call.wall_ms != 0) w.put_u64(call_tag::wall_ms, call.wall_ms);
  if (call.revision != 0) w.put_u64(call_tag::revision, call.revision);
  if (call.report != NodeReport{}) w.put_message(call_tag::report, write(call.report));
  for (const HandOverOrder& order : call.hand_overs)
    w.put_message(call_tag::hand_over, write(order));
  if (call.map) w.put_bytes(call_tag::map, encode(*call.map));
  if (call.voter) w.put_message(call_tag::voter, write(*call.voter));
  if (call.lease_ask) w.put_message(call_tag::lease_ask, write(*call.lease_ask));
  if (call.requested.lease_ms) w.put_u64(call_tag::lease_ms, *call.requested.lease_ms);
  if (!call.requested.partitioner.empty()) w.put_bytes(call_tag::partitioner, call.requested.partitioner);
  if (!call.name.empty()) w.put_bytes(call_tag::name, call.name);
  if (call.boot != 0) w.put_u64(call_tag::boot, call.boot);
  if (call.is_trial) w.put_bool(call_tag::is_trial, true);
  if (call.map_update) w.put_message(call_tag::map_update, write(*call.map_update));
  if (call.known_digest != 0) w.put_u64(call_tag::known_digest, call.known_digest);
  if (call.wants_no_map) w.put_bool(call_tag::wants_no_map, true);
  if (call.conditions_version != 0) w.put_u64(call_tag::conditions_version, call.conditions_version);
  if (call.is_padded) w.put_bytes(call_tag::padding, std::string(kPaddingBytes, '\0'));
  if (call.protocol != kBaseProtocol) w.put_u64(call_tag::protocol, call.protocol);
  if (call.keeps_protocol) w.put_bool(call_tag::keeps_protocol, true);
  if (call.wanted_protocol != 0) w.put_u64(call_tag::wanted_protocol, call.wanted_protocol);
  if (call.requested.min_copies) w.put_u64(call_tag::min_copies, *call.requested.min_copies);
  if (call.skips_syncs) w.put_bool(call_tag::skips_syncs, true);
  if (call.checks_room) w.put_bool(call_tag::checks_room, true);
  if (call.sender) w.put_message(call_tag::sender, write(*call.sender));
  for (const Address& address : call.fenced)
    w.put_message(call_tag::fenced, write_address(address));
  if (call.static_list) w.put_message(call_tag::static_list, write(*call.static_list));
  return std::move(w).take();
}

std::string encode(const Answer& answer) {
  TaggedWriter w;
  w.put_u64(answer_tag::id, answer.id);
  if (answer.error) w.put_enum(answer_tag::error, *answer.error);
  if (answer.try_later) w.put_bool(answer_tag::try_later, true);
  if (!answer.message.empty()) w.put_bytes(answer_tag::message, answer.message);
  if (answer.drop_copies) w.put_bool(answer_tag::drop_copies, true);
  if (answer.map) w.put_bytes(answer_tag::map, encode(*answer.map));
  if (answer.map_update) w.put_message(answer_tag::map_update, write(*answer.map_update));
  if (answer.known_digest) w.put_u64(answer_tag::known_digest, *answer.known_digest);
  if (answer.conditions) w.put_message(answer_tag::conditions, write(*answer.conditions));
  if (!answer.eviction_ppm.empty()) w.put_bytes(answer_tag::eviction_ppm, pack(answer.eviction_ppm));
  if (!answer.member_claims.empty()) w.put_bytes(answer_tag::member_claims, pack(answer.member_claims));
  if (answer.entries_elsewhere != 0) w.put_u64(answer_tag::entries_elsewhere, answer.entries_elsewhere);
  if (answer.statistics) w.put_message(answer_tag::statistics, write(*answer.statistics));
  if (answer.reply) w.put_message(answer_tag::reply, write(*answer.reply));
  if (answer.grant) w.put_message(answer_tag::grant, write(*answer.grant));
  if (answer.who) w.put_id(answer_tag::who, answer.who);
  if (answer.holds_lease) w.put_bool(answer_tag::holds_lease, true);
  if (answer.reopened != 0) w.put_u64(answer_tag::reopened, answer.reopened);
  if (answer.begun_empty != 0) w.put_u64(answer_tag::begun_empty, answer.begun_empty);
  if (answer.boot != 0) w.put_u64(answer_tag::boot, answer.boot);
  if (answer.remembered != 0) w.put_u64(answer_tag::remembered, answer.remembered);
  if (answer.claims != 0) w.put_u64(answer_tag::claims, answer.claims);
  if (answer.recovers) w.put_bool(answer_tag::recovers, true);
  if (answer.seeker) w.put_message(answer_tag::seeker, write(*answer.seeker));
  if (answer.has_entries) w.put_bool(answer_tag::has_entries, true);
  if (answer.cluster_time_ns != 0) w.put_u64(answer_tag::cluster_time_ns, answer.cluster_time_ns);
  if (answer.is_padded) w.put_bytes(answer_tag::padding, std::string(kPaddingBytes, '\0'));
  if (answer.checks_process) w.put_bool(answer_tag::checks_process, true);
  for (const Symptom& symptom : answer.symptoms)
    w.put_message(answer_tag::symptom, write(symptom));
  if (answer.sync_median_ms != 0) w.put_u64(answer_tag::sync_median_ms, capped_ms(answer.sync_median_ms));
  if (answer.common_protocol != 0) w.put_u64(answer_tag::common_protocol, answer.common_protocol);
  if (answer.expiring_elsewhere != 0) w.put_u64(answer_tag::expiring_elsewhere, answer.expiring_elsewhere);
  if (answer.write_pressure != 0) w.put_u64(answer_tag::write_pressure, answer.write_pressure);
  for (const Warning& warning : answer.warnings)
    w.put_message(answer_tag::warning, write_warning(warning));
  if (answer.least_room_bytes) w.put_u64(answer_tag::least_room_bytes, *answer.least_room_bytes);
  for (const NodeId node : answer.draining)
    w.put_id(answer_tag::draining, node);
  for (const CopyFault& fault : answer.copy_faults)
    w.put_message(answer_tag::copy_fault, write_copy_fault(fault));
  if (answer.scrub_request) w.put_u64(answer_tag::scrub_request, *answer.scrub_request);
  if (answer.sender) w.put_message(answer_tag::sender, write(*answer.sender));
  for (const Address& address : answer.fenced)
    w.put_message(answer_tag::fenced, write_address(address));
  if (answer.is_forked) w.put_bool(answer_tag::is_forked, true);
  if (answer.static_list) w.put_message(answer_tag::static_list, write(*answer.static_list));
  return std::move(w).take();
}

std::optional<Call> decode_call(std::string_view bytes) {
  Call call;
  call.kind = CallKind{};
  if (!read(TaggedReader(bytes), call)) return std::nullopt;
  if (call.kind == CallKind{} || !call.node.id) return std::nullopt;
  if (carries_map(call.kind) && !call.map && !call.map_update) return std::nullopt;
  if (is_for_voter(call.kind) && !call.voter) return std::nullopt;
  return call;
}

std::optional<Answer> decode_answer(std::string_view bytes) {
  Answer answer;
  if (!read(TaggedReader(bytes), answer)) return std::nullopt;
  return answer;
}

}  // namespace dht::wire
