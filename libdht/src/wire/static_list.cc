#include "wire/static_list.h"

#include "base/hash.h"

namespace dht::wire {
namespace {

namespace static_list_tag {
enum : std::uint8_t { digest = 1, has_served, has_entries };
}  // namespace static_list_tag

}  // namespace

std::uint64_t primaries_digest(const ClusterMap& map) {
  std::uint64_t digest = 0;
  for (const PartitionRecord& record : map.partitions) {
    std::uint64_t state = digest ^ record.primary.value;
    digest = base::split_mix(state);
  }
  return digest;
}

std::uint64_t list_digest(const ClusterMap& map) {
  return base::SeededHash(primaries_digest(map))(map.settings.partitioner);
}

TaggedWriter write(const StaticList& list) {
  TaggedWriter w;
  w.put_u64(static_list_tag::digest, list.digest);
  w.put_bool(static_list_tag::has_served, list.has_served);
  w.put_bool(static_list_tag::has_entries, list.has_entries);
  return w;
}

bool read(TaggedReader r, StaticList& list) {
  while (r.next()) {
    if (r.tag() == static_list_tag::digest) list.digest = r.u64();
    if (r.tag() == static_list_tag::has_served) list.has_served = r.boolean();
    if (r.tag() == static_list_tag::has_entries) list.has_entries = r.boolean();
  }
  return r.ok();
}

}  // namespace dht::wire
