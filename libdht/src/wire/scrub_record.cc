#include "wire/scrub_record.h"

#include "codec/tagged.h"

namespace dht::wire {
namespace {

namespace scrub_record_tag {
/// Each `partition` belongs to the `peer` before it.
enum : std::uint8_t { table = 1, ended_at_ms, phase, next, peer, partition };
}  // namespace scrub_record_tag

}  // namespace

std::string encode(const ScrubRecord& record) {
  TaggedWriter w;
  w.put_id(scrub_record_tag::table, record.table);
  w.put_u64(scrub_record_tag::ended_at_ms, record.ended_at_ms);
  w.put_enum(scrub_record_tag::phase, record.cursor.phase);
  w.put_u64(scrub_record_tag::next, record.cursor.next);
  for (const auto& [peer, partition] : record.differences) {
    w.put_id(scrub_record_tag::peer, peer);
    w.put_u64(scrub_record_tag::partition, partition);
  }
  return std::move(w).take();
}

ScrubRecord decode_scrub_record(std::string_view bytes) {
  ScrubRecord record;
  NodeId peer;
  TaggedReader r(bytes);
  while (r.next()) {
    if (r.tag() == scrub_record_tag::table) record.table = r.id<ClusterId>();
    if (r.tag() == scrub_record_tag::ended_at_ms) record.ended_at_ms = r.u64();
    if (r.tag() == scrub_record_tag::phase) record.cursor.phase = r.enumeration(ScrubCursor::Phase::copies);
    if (r.tag() == scrub_record_tag::next) record.cursor.next = r.u64();
    if (r.tag() == scrub_record_tag::peer) peer = r.id<NodeId>();
    if (r.tag() == scrub_record_tag::partition) record.differences.emplace(peer, r.u32());
  }
  return r.ok() ? record : ScrubRecord{};
}

}  // namespace dht::wire
