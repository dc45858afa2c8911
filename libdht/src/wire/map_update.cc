#include "wire/map_update.h"

#include "codec/list.h"

namespace dht::wire {

namespace {

namespace update_tag {
enum : std::uint32_t { revision = 1, digest, difference };
}
namespace difference_tag {
enum : std::uint32_t { base = 1, bytes };
}

bool read_difference(TaggedReader r, MapDifference& difference) {
  while (r.next()) {
    if (r.tag() == difference_tag::base) difference.base = r.u64();
    if (r.tag() == difference_tag::bytes) difference.bytes = r.string();
  }
  return r.ok();
}

}  // namespace

TaggedWriter write(const MapUpdate& update) {
  TaggedWriter w;
  w.put_u64(update_tag::revision, update.revision);
  w.put_u64(update_tag::digest, update.digest);
  for (const MapDifference& difference : update.differences) {
    TaggedWriter one;
    one.put_u64(difference_tag::base, difference.base);
    one.put_bytes(difference_tag::bytes, difference.bytes);
    w.put_message(update_tag::difference, one);
  }
  return w;
}

bool read(TaggedReader r, MapUpdate& update) {
  while (r.next()) {
    if (r.tag() == update_tag::revision) update.revision = r.u64();
    if (r.tag() == update_tag::digest) update.digest = r.u64();
    if (r.tag() == update_tag::difference) append(r, update.differences, read_difference);
  }
  return r.ok();
}

}  // namespace dht::wire
