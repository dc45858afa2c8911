// Encodes the reports as tagged fields. A new field takes the next tag. Never reuse a tag.
#include "wire/report.h"

#include <cstdint>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/storage.h>

#include "base/varint.h"
#include "codec/list.h"
#include "wire/integrity.h"
#include "wire/space.h"

namespace dht::wire {

namespace {

namespace statistics_tag {
enum : std::uint32_t { entries = 1, bytes };
}
namespace report_tag {
enum : std::uint32_t {
  statistics = 1,
  copy_of,
  partition,
  is_full,
  old_copy = 7,
  eviction_ppm,
  usage,
  symptom,
  sync_pending_ms,
  sync_recent_ms,
  write_pressure,
  copies,
  damage,
  difference,
  suspect_for_ms,
};  // never use 5 and 6 again
}
namespace symptom_tag {
enum : std::uint32_t { kind = 1, node, peer, duration_ms };
}
namespace old_copy_tag {
enum : std::uint32_t { partition = 1, epoch, seq };
}
namespace partition_tag {
enum : std::uint32_t {
  partition = 1,
  epoch,
  stopped,
  level,
  lost,
  lost_backup,
  sealed_epoch,
  sealed_seq,
  backup_ahead,
  suspect,
  has_hole
};
}
namespace learner_tag {
enum : std::uint32_t { node = 1, since, has_old_copy };
}
namespace member_tag {
enum : std::uint32_t { node = 1, statistics, usage, room_bytes };
}
namespace usage_tag {
enum : std::uint32_t {
  operations_per_s = 1,
  memory_bytes,
  uptime_ms,
  memory_limit_bytes,
  release,
  free_disk_bytes,
  expiring_entries,
  space,
  weight,
  scrub
};
}
namespace cluster_statistics_tag {
enum : std::uint32_t { member = 1, operation };
}
namespace conditions_tag {
enum : std::uint32_t { base = 1, version, change };
}
namespace condition_tag {
enum : std::uint32_t { node = 1, condition };
}
namespace operation_tag {
enum : std::uint32_t { is_join = 1, node, name, done, total, age_ms, bytes_done };
}

/// Returns `report.sealed_at`, and sets it first if it is empty. The two fields of this position are read separately,
/// in any order.
ReplicaPosition& sealed_at(PartitionReport& report) {
  return report.sealed_at ? *report.sealed_at : report.sealed_at.emplace();
}

TaggedWriter write(const StorageStatistics& statistics) {
  TaggedWriter w;
  w.put_u64(statistics_tag::entries, statistics.entries);
  w.put_u64(statistics_tag::bytes, statistics.bytes);
  return w;
}

bool read(TaggedReader r, StorageStatistics& statistics) {
  while (r.next()) {
    switch (r.tag()) {
      case statistics_tag::entries:
        statistics.entries = r.u64();
        break;
      case statistics_tag::bytes:
        statistics.bytes = r.u64();
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const RetainedCopy& copy) {
  TaggedWriter w;
  w.put_u64(old_copy_tag::partition, copy.partition);
  w.put_u64(old_copy_tag::epoch, copy.at.term);
  w.put_u64(old_copy_tag::seq, copy.at.seq);
  return w;
}

bool read(TaggedReader r, RetainedCopy& copy) {
  while (r.next()) {
    switch (r.tag()) {
      case old_copy_tag::partition:
        copy.partition = r.u32();
        break;
      case old_copy_tag::epoch:
        copy.at.term = r.u64();
        break;
      case old_copy_tag::seq:
        copy.at.seq = r.u64();
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const LearnerRecord& learner) {
  TaggedWriter w;
  w.put_id(learner_tag::node, learner.node);
  w.put_u64(learner_tag::since, learner.since);
  if (learner.has_old_copy) w.put_bool(learner_tag::has_old_copy, true);
  return w;
}

bool read(TaggedReader r, LearnerRecord& learner) {
  while (r.next()) {
    switch (r.tag()) {
      case learner_tag::node:
        learner.node = r.id<NodeId>();
        break;
      case learner_tag::since:
        learner.since = r.u64();
        break;
      case learner_tag::has_old_copy:
        learner.has_old_copy = r.boolean();
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const PartitionReport& report) {
  TaggedWriter w;
  w.put_u64(partition_tag::partition, report.partition);
  w.put_u64(partition_tag::epoch, report.epoch);
  w.put_bool(partition_tag::stopped, report.stopped);
  for (const LearnerRecord& learner : report.level)
    w.put_message(partition_tag::level, write(learner));
  for (const LearnerRecord& learner : report.lost)
    w.put_message(partition_tag::lost, write(learner));
  for (const NodeId backup : report.lost_backups)
    w.put_id(partition_tag::lost_backup, backup);
  if (report.sealed_at) {
    w.put_u64(partition_tag::sealed_epoch, report.sealed_at->term);
    w.put_u64(partition_tag::sealed_seq, report.sealed_at->seq);
  }
  if (report.backup_ahead) w.put_id(partition_tag::backup_ahead, report.backup_ahead);
  if (report.suspect) w.put_message(partition_tag::suspect, write_suspect(*report.suspect));
  if (report.has_hole) w.put_bool(partition_tag::has_hole, true);
  return w;
}

bool read(TaggedReader r, PartitionReport& report) {
  while (r.next()) {
    switch (r.tag()) {
      case partition_tag::partition:
        report.partition = r.u32();
        break;
      case partition_tag::epoch:
        report.epoch = r.u64();
        break;
      case partition_tag::stopped:
        report.stopped = r.boolean();
        break;
      case partition_tag::level:
        append(r, report.level, read);
        break;
      case partition_tag::lost:
        append(r, report.lost, read);
        break;
      case partition_tag::lost_backup:
        append_id(r, report.lost_backups);
        break;
      case partition_tag::sealed_epoch:
        sealed_at(report).term = r.u64();
        break;
      case partition_tag::sealed_seq:
        sealed_at(report).seq = r.u64();
        break;
      case partition_tag::suspect:
        if (!read_suspect(r.message(), report.suspect.emplace())) r.fail();
        break;
      case partition_tag::has_hole:
        report.has_hole = r.boolean();
        break;
      case partition_tag::backup_ahead:
        report.backup_ahead = r.id<NodeId>();
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const JoinLeaveProgress& operation) {
  TaggedWriter w;
  w.put_bool(operation_tag::is_join, operation.is_join);
  w.put_id(operation_tag::node, operation.node);
  w.put_bytes(operation_tag::name, operation.name);
  w.put_u64(operation_tag::done, operation.done);
  w.put_u64(operation_tag::total, operation.total);
  w.put_u64(operation_tag::age_ms, operation.age_ms);
  w.put_u64(operation_tag::bytes_done, operation.bytes_done);
  return w;
}

bool read(TaggedReader r, JoinLeaveProgress& operation) {
  while (r.next()) {
    switch (r.tag()) {
      case operation_tag::is_join:
        operation.is_join = r.boolean();
        break;
      case operation_tag::node:
        operation.node = r.id<NodeId>();
        break;
      case operation_tag::name:
        operation.name = r.string();
        break;
      case operation_tag::done:
        operation.done = r.u64();
        break;
      case operation_tag::total:
        operation.total = r.u64();
        break;
      case operation_tag::age_ms:
        operation.age_ms = r.u64();
        break;
      case operation_tag::bytes_done:
        operation.bytes_done = r.u64();
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const NodeUsage& usage) {
  TaggedWriter w;
  w.put_u64(usage_tag::operations_per_s, usage.operations_per_s);
  w.put_u64(usage_tag::memory_bytes, usage.memory_bytes);
  w.put_u64(usage_tag::uptime_ms, usage.uptime_ms);
  if (usage.memory_limit_bytes != 0) w.put_u64(usage_tag::memory_limit_bytes, usage.memory_limit_bytes);
  if (usage.release != 0) w.put_u64(usage_tag::release, usage.release);
  if (usage.free_disk_bytes != 0) w.put_u64(usage_tag::free_disk_bytes, usage.free_disk_bytes);
  if (usage.expiring_entries != 0) w.put_u64(usage_tag::expiring_entries, usage.expiring_entries);
  if (usage.space) w.put_message(usage_tag::space, write_space(*usage.space));
  if (usage.weight != kDefaultWeight) w.put_u64(usage_tag::weight, usage.weight);
  if (usage.scrub) w.put_message(usage_tag::scrub, write_scrub(*usage.scrub));
  return w;
}

bool read(TaggedReader r, NodeUsage& usage) {
  while (r.next()) {
    if (r.tag() == usage_tag::operations_per_s) usage.operations_per_s = r.u64();
    if (r.tag() == usage_tag::memory_bytes) usage.memory_bytes = r.u64();
    if (r.tag() == usage_tag::uptime_ms) usage.uptime_ms = r.u64();
    if (r.tag() == usage_tag::memory_limit_bytes) usage.memory_limit_bytes = r.u64();
    if (r.tag() == usage_tag::release) usage.release = r.u64();
    if (r.tag() == usage_tag::free_disk_bytes) usage.free_disk_bytes = r.u64();
    if (r.tag() == usage_tag::expiring_entries) usage.expiring_entries = r.u64();
    if (r.tag() == usage_tag::space && !read_space(r.message(), usage.space.emplace())) r.fail();
    if (r.tag() == usage_tag::weight) usage.weight = std::clamp(r.u32(), 1U, kMostWeight);
    if (r.tag() == usage_tag::scrub && !read_scrub(r.message(), usage.scrub.emplace())) r.fail();
  }
  return r.ok();
}

bool read(TaggedReader r, MemberStatistics& member) {
  while (r.next()) {
    if (r.tag() == member_tag::node) member.node = r.id<NodeId>();
    if (r.tag() == member_tag::statistics && !read(r.message(), member.statistics)) r.fail();
    if (r.tag() == member_tag::usage && !read(r.message(), member.usage)) r.fail();
    if (r.tag() == member_tag::room_bytes) member.room_bytes = r.u64();
  }
  return r.ok();
}

bool read(TaggedReader r, ConditionChange& change) {
  while (r.next()) {
    if (r.tag() == condition_tag::node) change.node = r.id<NodeId>();
    if (r.tag() == condition_tag::condition) change.condition = r.enumeration(MemberCondition::full);
  }
  return r.ok();
}

}  // namespace

TaggedWriter write(const NodeReport& report) {
  TaggedWriter w;
  w.put_message(report_tag::statistics, write(report.statistics));
  for (const ClusterId cluster : report.copies_of)
    w.put_id(report_tag::copy_of, cluster);
  for (const PartitionReport& partition : report.partitions)
    w.put_message(report_tag::partition, write(partition));
  if (report.is_full) w.put_bool(report_tag::is_full, true);
  for (const RetainedCopy& copy : report.old_copies)
    w.put_message(report_tag::old_copy, write(copy));
  if (report.eviction_ppm != 0) w.put_u64(report_tag::eviction_ppm, report.eviction_ppm);
  w.put_message(report_tag::usage, write(report.usage));
  for (const Symptom& symptom : report.symptoms)
    w.put_message(report_tag::symptom, write(symptom));
  if (report.sync_pending_ms != 0) w.put_u64(report_tag::sync_pending_ms, capped_ms(report.sync_pending_ms));
  if (report.sync_recent_ms != 0) w.put_u64(report_tag::sync_recent_ms, capped_ms(report.sync_recent_ms));
  if (report.write_pressure != 0) w.put_u64(report_tag::write_pressure, report.write_pressure);
  if (report.copies != CopyReport{}) w.put_message(report_tag::copies, write_copies(report.copies));
  if (!report.damage.empty()) w.put_bytes(report_tag::damage, report.damage);
  for (const CopyFault& difference : report.differences)
    w.put_message(report_tag::difference, write_copy_fault(difference));
  if (report.suspect_for_ms != 0) w.put_u64(report_tag::suspect_for_ms, report.suspect_for_ms);
  return w;
}

bool read(TaggedReader r, NodeReport& report) {
  while (r.next()) {
    switch (r.tag()) {
      case report_tag::statistics:
        if (!read(r.message(), report.statistics)) r.fail();
        break;
      case report_tag::copy_of:
        append_id(r, report.copies_of);
        break;
      case report_tag::partition:
        append(r, report.partitions, read);
        break;
      case report_tag::is_full:
        report.is_full = r.boolean();
        break;
      case report_tag::old_copy:
        append(r, report.old_copies, read);
        break;
      case report_tag::usage:
        if (!read(r.message(), report.usage)) r.fail();
        break;
      case report_tag::eviction_ppm:
        report.eviction_ppm = r.u32();
        break;
      case report_tag::symptom:
        if (!read_symptom(r.message(), report.symptoms)) r.fail();
        break;
      case report_tag::sync_pending_ms:
        report.sync_pending_ms = r.u32();
        break;
      case report_tag::write_pressure:
        report.write_pressure = r.u32();
        break;
      case report_tag::damage:
        report.damage = r.string();
        break;
      case report_tag::difference:
        if (!read_copy_fault(r.message(), report.differences)) r.fail();
        break;
      case report_tag::suspect_for_ms:
        report.suspect_for_ms = r.u64();
        break;
      case report_tag::copies:
        if (!read_copies(r.message(), report.copies)) r.fail();
        break;
      case report_tag::sync_recent_ms:
        report.sync_recent_ms = r.u32();
        break;
    }
  }
  return r.ok();
}

TaggedWriter write(const Symptom& symptom) {
  TaggedWriter w;
  w.put_enum(symptom_tag::kind, symptom.kind);
  w.put_id(symptom_tag::node, symptom.node);
  if (symptom.peer) w.put_id(symptom_tag::peer, symptom.peer);
  w.put_u64(symptom_tag::duration_ms, capped_ms(symptom.duration_ms));
  return w;
}

bool read_symptom(TaggedReader r, std::vector<Symptom>& symptoms) {
  Symptom symptom;
  std::uint64_t kind = 0;
  while (r.next()) {
    if (r.tag() == symptom_tag::kind) kind = r.u64();
    if (r.tag() == symptom_tag::node) symptom.node = r.id<NodeId>();
    if (r.tag() == symptom_tag::peer) symptom.peer = r.id<NodeId>();
    if (r.tag() == symptom_tag::duration_ms) symptom.duration_ms = r.u32();
  }
  if (!r.ok() || symptoms.size() >= kMaxListed) return false;
  if (kind > static_cast<std::uint64_t>(Symptom::kLastKind)) return true;
  symptom.kind = static_cast<Symptom::Kind>(kind);
  symptoms.push_back(symptom);
  return true;
}

TaggedWriter write(const ConditionUpdate& update) {
  TaggedWriter w;
  w.put_u64(conditions_tag::base, update.base);
  w.put_u64(conditions_tag::version, update.version);
  for (const ConditionChange& change : update.changes) {
    TaggedWriter one;
    one.put_id(condition_tag::node, change.node);
    one.put_enum(condition_tag::condition, change.condition);
    w.put_message(conditions_tag::change, one);
  }
  return w;
}

bool read(TaggedReader r, ConditionUpdate& update) {
  while (r.next()) {
    if (r.tag() == conditions_tag::base) update.base = r.u64();
    if (r.tag() == conditions_tag::version) update.version = r.u64();
    if (r.tag() == conditions_tag::change) append(r, update.changes, read);
  }
  return r.ok();
}

TaggedWriter write(const ClusterStatistics& statistics) {
  TaggedWriter w;
  for (const MemberStatistics& member : statistics.members) {
    TaggedWriter one;
    one.put_id(member_tag::node, member.node);
    one.put_message(member_tag::statistics, write(member.statistics));
    one.put_message(member_tag::usage, write(member.usage));
    if (member.room_bytes) one.put_u64(member_tag::room_bytes, *member.room_bytes);
    w.put_message(cluster_statistics_tag::member, one);
  }
  for (const JoinLeaveProgress& operation : statistics.operations)
    w.put_message(cluster_statistics_tag::operation, write(operation));
  return w;
}

bool read(TaggedReader r, ClusterStatistics& statistics) {
  while (r.next()) {
    if (r.tag() == cluster_statistics_tag::member) append(r, statistics.members, read);
    if (r.tag() == cluster_statistics_tag::operation) append(r, statistics.operations, read);
  }
  return r.ok();
}

std::string pack(const NodeNumbers& numbers) {
  std::string bytes;
  for (const auto& [node, number] : numbers) {
    append_varint(bytes, node.value);
    append_varint(bytes, number);
  }
  return bytes;
}

bool unpack(std::string_view bytes, NodeNumbers& numbers) {
  while (!bytes.empty() && numbers.size() < kMaxListed) {
    auto& [node, number] = numbers.emplace_back();
    if (!take_varint(bytes, node.value) || !take_varint(bytes, number)) return false;
  }
  return bytes.empty();
}

}  // namespace dht::wire
