#include "wire/scrub_record.h"

#include "codec/tagged.h"

namespace dht::wire {
namespace {

namespace scrub_record_tag {
/// Each `partition` belongs to the `peer` and the `outlier` before it.
enum : std::uint8_t { table = 1, ended_at_ms, phase, next, peer, partition, outlier };
}  // namespace scrub_record_tag

}  // namespace

std::string encode(const ScrubRecord& record) {
  TaggedWriter w;
  w.put_id(scrub_record_tag::table, record.table);
  w.put_u64(scrub_record_tag::ended_at_ms, record.ended_at_ms);
  w.put_enum(scrub_record_tag::phase, record.cursor.phase);
  w.put_u64(scrub_record_tag::next, record.cursor.next);
  for (const auto& [place, outlier] : record.differences) {
    w.put_id(scrub_record_tag::peer, place.first);
    if (outlier) w.put_id(scrub_record_tag::outlier, outlier);
    w.put_u64(scrub_record_tag::partition, place.second);
  }
  return std::move(w).take();
}

ScrubRecord decode_scrub_record(std::string_view bytes) {
  ScrubRecord record;
  NodeId peer;
  NodeId outlier;
  TaggedReader r(bytes);
  while (r.next()) {
    if (r.tag() == scrub_record_tag::table) record.table = r.id<ClusterId>();
    if (r.tag() == scrub_record_tag::ended_at_ms) record.ended_at_ms = r.u64();
    if (r.tag() == scrub_record_tag::phase) record.cursor.phase = r.enumeration(ScrubCursor::Phase::copies);
    if (r.tag() == scrub_record_tag::next) record.cursor.next = r.u64();
    if (r.tag() == scrub_record_tag::peer) peer = r.id<NodeId>();
    if (r.tag() == scrub_record_tag::outlier) outlier = r.id<NodeId>();
    if (r.tag() == scrub_record_tag::partition) record.differences[{peer, r.u32()}] = std::exchange(outlier, {});
  }
  return r.ok() ? record : ScrubRecord{};
}

}  // namespace dht::wire
