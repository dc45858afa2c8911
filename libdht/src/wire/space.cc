// A new field takes the next tag. Never reuse a tag.
#include "wire/space.h"

#include <cstdint>

#include "codec/list.h"

namespace dht::wire {
namespace {

namespace space_tag {
enum : std::uint8_t {
  is_on_disk = 1,
  used_bytes,
  total_bytes,
  put_level_bytes,
  rebalance_level_bytes,
  repair_level_bytes,
  rescue_level_bytes
};
}
namespace copies_tag {
enum : std::uint8_t { held = 1, held_bytes, incoming_bytes, given_up, sent_bytes, largest };
}
namespace size_tag {
enum : std::uint8_t { partition = 1, bytes };
}
namespace warning_tag {
enum : std::uint8_t { kind = 1, node, count, missing_bytes, clock_ahead_ms };
}

bool read_size(TaggedReader r, PartitionSize& size) {
  while (r.next()) {
    if (r.tag() == size_tag::partition) size.partition = r.u32();
    if (r.tag() == size_tag::bytes) size.bytes = r.u64();
  }
  return r.ok();
}

}  // namespace

TaggedWriter write_space(const Space& space) {
  TaggedWriter w;
  if (space.is_on_disk) w.put_bool(space_tag::is_on_disk, true);
  if (space.used_bytes != 0) w.put_u64(space_tag::used_bytes, space.used_bytes);
  if (space.total_bytes != 0) w.put_u64(space_tag::total_bytes, space.total_bytes);
  if (space.put_level_bytes != 0) w.put_u64(space_tag::put_level_bytes, space.put_level_bytes);
  if (space.rebalance_level_bytes != 0) w.put_u64(space_tag::rebalance_level_bytes, space.rebalance_level_bytes);
  if (space.repair_level_bytes != 0) w.put_u64(space_tag::repair_level_bytes, space.repair_level_bytes);
  if (space.rescue_level_bytes != 0) w.put_u64(space_tag::rescue_level_bytes, space.rescue_level_bytes);
  return w;
}

bool read_space(TaggedReader r, Space& space) {
  while (r.next()) {
    if (r.tag() == space_tag::is_on_disk) space.is_on_disk = r.boolean();
    if (r.tag() == space_tag::used_bytes) space.used_bytes = r.u64();
    if (r.tag() == space_tag::total_bytes) space.total_bytes = r.u64();
    if (r.tag() == space_tag::put_level_bytes) space.put_level_bytes = r.u64();
    if (r.tag() == space_tag::rebalance_level_bytes) space.rebalance_level_bytes = r.u64();
    if (r.tag() == space_tag::repair_level_bytes) space.repair_level_bytes = r.u64();
    if (r.tag() == space_tag::rescue_level_bytes) space.rescue_level_bytes = r.u64();
  }
  return r.ok();
}

TaggedWriter write_copies(const CopyReport& copies) {
  TaggedWriter w;
  if (copies.held != 0) w.put_u64(copies_tag::held, copies.held);
  if (copies.held_bytes != 0) w.put_u64(copies_tag::held_bytes, copies.held_bytes);
  if (copies.incoming_bytes != 0) w.put_u64(copies_tag::incoming_bytes, copies.incoming_bytes);
  if (copies.given_up != 0) w.put_u64(copies_tag::given_up, copies.given_up);
  if (copies.sent_bytes != 0) w.put_u64(copies_tag::sent_bytes, copies.sent_bytes);
  for (const PartitionSize& size : copies.largest) {
    TaggedWriter one;
    one.put_u64(size_tag::partition, size.partition);
    one.put_u64(size_tag::bytes, size.bytes);
    w.put_message(copies_tag::largest, one);
  }
  return w;
}

bool read_copies(TaggedReader r, CopyReport& copies) {
  while (r.next()) {
    if (r.tag() == copies_tag::held) copies.held = r.u32();
    if (r.tag() == copies_tag::held_bytes) copies.held_bytes = r.u64();
    if (r.tag() == copies_tag::incoming_bytes) copies.incoming_bytes = r.u64();
    if (r.tag() == copies_tag::given_up) copies.given_up = r.u64();
    if (r.tag() == copies_tag::sent_bytes) copies.sent_bytes = r.u64();
    if (r.tag() == copies_tag::largest) append(r, copies.largest, read_size);
  }
  return r.ok();
}

TaggedWriter write_warning(const Warning& warning) {
  TaggedWriter w;
  w.put_enum(warning_tag::kind, warning.kind);
  if (warning.node) w.put_id(warning_tag::node, warning.node);
  if (warning.count != 0) w.put_u64(warning_tag::count, warning.count);
  if (warning.missing_bytes != 0) w.put_u64(warning_tag::missing_bytes, warning.missing_bytes);
  if (warning.clock_ahead_ms != 0)
    w.put_u64(warning_tag::clock_ahead_ms, static_cast<std::uint64_t>(warning.clock_ahead_ms));
  return w;
}

bool read_warning(TaggedReader r, std::vector<Warning>& warnings) {
  Warning warning;
  std::uint64_t kind = 0;
  while (r.next()) {
    if (r.tag() == warning_tag::kind) kind = r.u64();
    if (r.tag() == warning_tag::node) warning.node = r.id<NodeId>();
    if (r.tag() == warning_tag::count) warning.count = r.u32();
    if (r.tag() == warning_tag::missing_bytes) warning.missing_bytes = r.u64();
    if (r.tag() == warning_tag::clock_ahead_ms) warning.clock_ahead_ms = static_cast<std::int64_t>(r.u64());
  }
  if (!r.ok() || warnings.size() >= kMaxListed) return false;
  if (kind > static_cast<std::uint64_t>(Warning::kLastKind)) return true;
  warning.kind = static_cast<Warning::Kind>(kind);
  warnings.push_back(warning);
  return true;
}

}  // namespace dht::wire
