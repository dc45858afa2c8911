// A new field takes the next tag. Never reuse a tag.
#include "wire/integrity.h"

#include <cstdint>
#include <utility>

#include "codec/list.h"

namespace dht::wire {
namespace {

namespace scrub_tag {
enum : std::uint8_t {
  requested = 1,
  completed,
  is_running,
  done_bytes,
  total_bytes,
  compared_partitions,
  age_ms,
  interval_ms
};
}
namespace suspect_tag {
enum : std::uint8_t { term = 1, seq, last_version };
}
namespace fault_tag {
enum : std::uint8_t { kind = 1, stage, node, peer, count, partition, cause };
}

}  // namespace

TaggedWriter write_scrub(const ScrubStatus& scrub) {
  TaggedWriter w;
  if (scrub.requested != 0) w.put_u64(scrub_tag::requested, scrub.requested);
  if (scrub.completed != 0) w.put_u64(scrub_tag::completed, scrub.completed);
  if (scrub.is_running) w.put_bool(scrub_tag::is_running, true);
  if (scrub.done_bytes != 0) w.put_u64(scrub_tag::done_bytes, scrub.done_bytes);
  if (scrub.total_bytes != 0) w.put_u64(scrub_tag::total_bytes, scrub.total_bytes);
  if (scrub.compared_partitions != 0) w.put_u64(scrub_tag::compared_partitions, scrub.compared_partitions);
  if (scrub.age_ms != 0) w.put_u64(scrub_tag::age_ms, scrub.age_ms);
  if (scrub.interval_ms != 0) w.put_u64(scrub_tag::interval_ms, scrub.interval_ms);
  return w;
}

bool read_scrub(TaggedReader r, ScrubStatus& scrub) {
  while (r.next()) {
    if (r.tag() == scrub_tag::requested) scrub.requested = r.u64();
    if (r.tag() == scrub_tag::completed) scrub.completed = r.u64();
    if (r.tag() == scrub_tag::is_running) scrub.is_running = r.boolean();
    if (r.tag() == scrub_tag::done_bytes) scrub.done_bytes = r.u64();
    if (r.tag() == scrub_tag::total_bytes) scrub.total_bytes = r.u64();
    if (r.tag() == scrub_tag::compared_partitions) scrub.compared_partitions = r.u32();
    if (r.tag() == scrub_tag::age_ms) scrub.age_ms = r.u64();
    if (r.tag() == scrub_tag::interval_ms) scrub.interval_ms = r.u64();
  }
  return r.ok();
}

TaggedWriter write_suspect(const SuspectCopy& copy) {
  TaggedWriter w;
  w.put_u64(suspect_tag::term, copy.at.term);
  w.put_u64(suspect_tag::seq, copy.at.seq);
  w.put_u64(suspect_tag::last_version, copy.last_version);
  return w;
}

bool read_suspect(TaggedReader r, SuspectCopy& copy) {
  while (r.next()) {
    if (r.tag() == suspect_tag::term) copy.at.term = r.u64();
    if (r.tag() == suspect_tag::seq) copy.at.seq = r.u64();
    if (r.tag() == suspect_tag::last_version) copy.last_version = r.u64();
  }
  return r.ok();
}

TaggedWriter write_copy_fault(const CopyFault& fault) {
  TaggedWriter w;
  w.put_enum(fault_tag::kind, fault.kind);
  w.put_enum(fault_tag::stage, fault.stage);
  if (fault.node) w.put_id(fault_tag::node, fault.node);
  if (fault.peer) w.put_id(fault_tag::peer, fault.peer);
  if (fault.count != 0) w.put_u64(fault_tag::count, fault.count);
  for (const PartitionId partition : fault.partitions)
    w.put_u64(fault_tag::partition, partition);
  if (!fault.cause.empty()) w.put_bytes(fault_tag::cause, fault.cause);
  return w;
}

bool read_copy_fault(TaggedReader r, std::vector<CopyFault>& faults) {
  CopyFault fault;
  std::uint64_t kind = 0;
  std::uint64_t stage = 0;
  while (r.next()) {
    if (r.tag() == fault_tag::kind) kind = r.u64();
    if (r.tag() == fault_tag::stage) stage = r.u64();
    if (r.tag() == fault_tag::node) fault.node = r.id<NodeId>();
    if (r.tag() == fault_tag::peer) fault.peer = r.id<NodeId>();
    if (r.tag() == fault_tag::count) fault.count = r.u32();
    if (r.tag() == fault_tag::partition && fault.partitions.size() < CopyFault::kMostPartitions)
      fault.partitions.push_back(r.u32());
    if (r.tag() == fault_tag::cause) fault.cause = r.string();
  }
  if (!r.ok() || faults.size() >= kMaxListed) return false;
  if (kind > static_cast<std::uint64_t>(CopyFault::Kind::suspect) ||
      stage > static_cast<std::uint64_t>(CopyFault::Stage::replaceable))
    return true;
  fault.kind = static_cast<CopyFault::Kind>(kind);
  fault.stage = static_cast<CopyFault::Stage>(stage);
  faults.push_back(std::move(fault));
  return true;
}

}  // namespace dht::wire
