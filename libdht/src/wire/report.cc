// Encodes the reports as tagged fields. A new field takes the next tag. Never reuse a tag.
#include "wire/report.h"

#include <cstdint>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/storage.h>

#include "wire/control_fields.h"

namespace dht::wire {

namespace {

/// An enumerator of one byte, which may be one of a later release; see KnownKinds.
struct OpenEnum : PlainForm {
  template <typename Enum>
  static void read(TaggedReader& r, Enum& member) {
    member = static_cast<Enum>(std::min<std::uint64_t>(r.u64(), 0xff));
  }
};

/// One of the two numbers of an optional position. They are separate fields, and may come in any order.
template <std::uint64_t ReplicaPosition::*Number>
struct PositionPart : PlainForm {
  static void write(TaggedWriter& w, std::uint32_t tag, const std::optional<ReplicaPosition>& at) {
    w.put_u64(tag, (*at).*Number);
  }
  static void read(TaggedReader& r, std::optional<ReplicaPosition>& at) {
    if (!at) at.emplace();
    (*at).*Number = r.u64();
  }
};

/// The partitions of a CopyFault. The reader skips those beyond the limit.
struct FirstPartitions : PlainForm {
  static void read(TaggedReader& r, std::vector<PartitionId>& partitions) {
    if (partitions.size() < CopyFault::kMostPartitions) partitions.push_back(r.u32());
  }
};

}  // namespace

static void visit_fields(FieldVisitor visit, StorageStatistics& statistics) {
  visit({{1, statistics.entries, kAlways}, {2, statistics.bytes, kAlways}});
}

void visit_fields(FieldVisitor visit, RetainedCopy& copy) {
  visit({{1, copy.partition, kAlways}, {2, copy.at.term, kAlways}, {3, copy.at.seq, kAlways}, {4, copy.is_sound}});
}

void visit_fields(FieldVisitor visit, EligibleCopies& copies) {
  visit({{1, copies.partition, kAlways}, {2, copies.epoch, kAlways}, {3, copies.members_digest}, {4, copies.nodes}});
}

static void visit_fields(FieldVisitor visit, SuspectCopy& copy) {
  visit({{1, copy.at.term, kAlways}, {2, copy.at.seq, kAlways}, {3, copy.last_version, kAlways}});
}

static void visit_fields(FieldVisitor visit, LearnerRecord& learner) {
  visit({{1, learner.node, kAlways}, {2, learner.since, kAlways}, {3, learner.has_old_copy}});
}

static void visit_fields(FieldVisitor visit, PartitionReport& report) {
  visit({
      {1, report.partition, kAlways},
      {2, report.epoch, kAlways},
      {3, report.stopped, kAlways},
      {4, report.level},
      {5, report.lost},
      {6, report.lost_backups},
      {7, report.sealed_at, PositionPart<&ReplicaPosition::term>{}},
      {8, report.sealed_at, PositionPart<&ReplicaPosition::seq>{}},
      {9, report.backup_ahead},
      {10, report.suspect},
      {11, report.has_hole},
      {12, report.uncompared},
      {13, report.differing_digest},
  });
}

static void visit_fields(FieldVisitor visit, Space& space) {
  visit({
      {1, space.is_on_disk},
      {2, space.used_bytes},
      {3, space.total_bytes},
      {4, space.put_level_bytes},
      {5, space.rebalance_level_bytes},
      {6, space.repair_level_bytes},
      {7, space.rescue_level_bytes},
  });
}

static void visit_fields(FieldVisitor visit, ScrubStatus& scrub) {
  visit({
      {1, scrub.requested},
      {2, scrub.completed},
      {3, scrub.is_running},
      {4, scrub.done_bytes},
      {5, scrub.total_bytes},
      {6, scrub.compared_partitions},
      {7, scrub.age_ms},
      {8, scrub.interval_ms},
  });
}

static void visit_fields(FieldVisitor visit, NodeUsage& usage) {
  visit({
      {1, usage.operations_per_s, kAlways},
      {2, usage.memory_bytes, kAlways},
      {3, usage.uptime_ms, kAlways},
      {4, usage.memory_limit_bytes},
      {5, usage.release},
      {6, usage.free_disk_bytes},
      {7, usage.expiring_entries},
      {8, usage.space},
      {9, usage.weight, usage.weight != kDefaultWeight},
      {10, usage.scrub},
  });
  if (visit.is_reading()) usage.weight = std::clamp(usage.weight, 1U, kMostWeight);
}

static void visit_fields(FieldVisitor visit, PartitionSize& size) {
  visit({{1, size.partition, kAlways}, {2, size.bytes, kAlways}});
}

static void visit_fields(FieldVisitor visit, CopyReport& copies) {
  visit({
      {1, copies.held},
      {2, copies.held_bytes},
      {3, copies.incoming_bytes},
      {4, copies.given_up},
      {5, copies.sent_bytes},
      {6, copies.largest},
  });
}

void visit_fields(FieldVisitor visit, Symptom& symptom) {
  visit({
      {1, symptom.kind, kAlways, OpenEnum{}},
      {2, symptom.node, kAlways},
      {3, symptom.peer},
      {4, symptom.duration_ms, kAlways, CappedMs{}},
  });
}

void visit_fields(FieldVisitor visit, Warning& warning) {
  visit({
      {1, warning.kind, kAlways, OpenEnum{}},
      {2, warning.node},
      {3, warning.count},
      {4, warning.missing_bytes},
      {5, warning.clock_ahead_ms},
      {6, warning.peer},
      {7, warning.duration_ms},
      {8, warning.others_ms},
      {9, warning.relief, OpenEnum{}},
      {10, warning.largest},
      {11, warning.outlook, OpenEnum{}},
      {12, warning.partition},
      {13, warning.home},
  });
}

void visit_fields(FieldVisitor visit, CopyFault& fault) {
  visit({
      {1, fault.kind, kAlways, OpenEnum{}},
      {2, fault.stage, kAlways, OpenEnum{}},
      {3, fault.node},
      {4, fault.peer},
      {5, fault.count},
      {6, fault.partitions, FirstPartitions{}},
      {7, fault.cause},
      {8, fault.outlier},
      {9, fault.replacement_obstacle},
  });
}

void visit_fields(FieldVisitor visit, NodeReport& report) {
  // Never use 5 and 6 again.
  visit({
      {1, report.statistics, kAlways},
      {2, report.copies_of},
      {3, report.partitions},
      {4, report.is_full},
      {7, report.old_copies},
      {8, report.eviction_ppm},
      {9, report.usage, kAlways},
      {10, report.symptoms, KnownKinds{}},
      {11, report.sync_pending_ms, CappedMs{}},
      {12, report.sync_recent_ms, CappedMs{}},
      {13, report.write_pressure},
      {14, report.copies},
      {15, report.damage},
      {16, report.differences, KnownKinds{}},
      {17, report.suspect_for_ms},
      {18, report.use, EnumUpTo<TableUse::used>{}},
      {19, report.sync_usual_ms, CappedMs{}},
      {20, report.warnings, KnownKinds{}},
  });
}

static void visit_fields(FieldVisitor visit, ConditionChange& change) {
  visit({{1, change.node, kAlways}, {2, change.condition, kAlways, EnumUpTo<MemberCondition::full>{}}});
}

void visit_fields(FieldVisitor visit, ConditionUpdate& update) {
  visit({{1, update.base, kAlways}, {2, update.version, kAlways}, {3, update.changes}});
}

static void visit_fields(FieldVisitor visit, MemberStatistics& member) {
  visit({
      {1, member.node, kAlways},
      {2, member.statistics, kAlways},
      {3, member.usage, kAlways},
      {4, member.room_bytes},
  });
}

static void visit_fields(FieldVisitor visit, JoinLeaveProgress& operation) {
  visit({
      {1, operation.is_join, kAlways},
      {2, operation.node, kAlways},
      {3, operation.name, kAlways},
      {4, operation.done, kAlways},
      {5, operation.total, kAlways},
      {6, operation.age_ms, kAlways},
      {7, operation.bytes_done, kAlways},
  });
}

static void visit_fields(FieldVisitor visit, MoveProgress& move) {
  visit({{1, move.remaining_bytes, kAlways}, {2, move.bytes_per_s}, {3, move.remaining_s}});
}

void visit_fields(FieldVisitor visit, ClusterStatistics& statistics) {
  visit({{1, statistics.members}, {2, statistics.operations}, {3, statistics.move}, {4, statistics.largest}});
}

}  // namespace dht::wire
