#include "membership/static_record.h"

#include <algorithm>
#include <stdexcept>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/error.h>

#include "codec/tagged.h"

namespace dht::cluster {
namespace {

namespace static_tag {
enum : std::uint8_t { cluster_id = 1, primaries_digest, partitioner, scan_seed, is_adopted, time_ms, wall_ms };
}  // namespace static_tag

}  // namespace

std::string encode_static_record(const StaticRecord& record) {
  wire::TaggedWriter w;
  w.put_id(static_tag::cluster_id, record.cluster);
  w.put_u64(static_tag::primaries_digest, record.primaries_digest);
  w.put_bytes(static_tag::partitioner, record.partitioner);
  w.put_u64(static_tag::scan_seed, record.scan_seed);
  w.put_bool(static_tag::is_adopted, record.is_adopted);
  w.put_u64(static_tag::time_ms, static_cast<std::uint64_t>(record.time.count()));
  w.put_u64(static_tag::wall_ms, static_cast<std::uint64_t>(record.wall.count()));
  return std::move(w).take();
}

std::optional<StaticRecord> decode_static_record(std::string_view bytes) {
  if (bytes.empty()) return std::nullopt;
  StaticRecord record;
  wire::TaggedReader r(bytes);
  while (r.next()) {
    if (r.tag() == static_tag::cluster_id) record.cluster = r.id<ClusterId>();
    if (r.tag() == static_tag::primaries_digest) record.primaries_digest = r.u64();
    if (r.tag() == static_tag::partitioner) record.partitioner = r.string();
    if (r.tag() == static_tag::scan_seed) record.scan_seed = r.u64();
    if (r.tag() == static_tag::is_adopted) record.is_adopted = r.boolean();
    if (r.tag() == static_tag::time_ms) record.time = std::chrono::milliseconds(r.u64());
    if (r.tag() == static_tag::wall_ms) record.wall = std::chrono::milliseconds(r.u64());
  }
  if (r.ok() && record.cluster) return record;
  throw std::system_error(make_error_code(Errc::corrupt),
                          "the storage has returned a malformed record of the static membership; nothing was changed. "
                          "PartitionStorage::state must return the exact bytes of the last apply");
}

void refuse_static_entries(Storage& storage) {
  const std::vector<StoredPartitionId> stored = storage.stored();
  if (std::ranges::find(stored, kStaticRecord) == stored.end()) return;
  const auto record = decode_static_record(storage.open(kStaticRecord, {})->state());
  const auto has_entries = [&](const StoredPartitionId& place) {
    return record && place.cluster == record->cluster && storage.open(place, {})->statistics().entries != 0;
  };
  if (std::ranges::none_of(stored, has_entries)) return;
  throw std::invalid_argument(
      "the storage has entries of a static membership, but this node has the default membership; nothing was changed. "
      "Start the node with make_static_membership, or with an empty storage");
}

}  // namespace dht::cluster
