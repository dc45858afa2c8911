#include "membership/store/static_record.h"

#include <algorithm>
#include <stdexcept>
#include <system_error>
#include <vector>

#include <dht/error.h>

#include "codec/fields.h"

namespace dht::cluster {

static void visit_fields(wire::FieldVisitor visit, StaticRecord& record) {
  visit({
      {1, record.cluster, wire::kAlways},
      {2, record.primaries_digest, wire::kAlways},
      {3, record.partitioner, wire::kAlways},
      {4, record.scan_seed, wire::kAlways},
      {5, record.is_adopted, wire::kAlways},
      {6, record.time, wire::kAlways},
      {7, record.wall, wire::kAlways},
  });
}

std::string encode_static_record(const StaticRecord& record) { return wire::write_fields(record).take(); }

std::optional<StaticRecord> decode_static_record(std::string_view bytes) {
  if (bytes.empty()) return std::nullopt;
  StaticRecord record;
  if (wire::read_fields(bytes, record) && record.cluster) return record;
  throw std::system_error(make_error_code(Errc::corrupt),
                          "the storage has returned a malformed record of the static membership; nothing was changed. "
                          "PartitionStorage::state must return the exact bytes of the last apply");
}

void refuse_static_entries(Storage& storage) {
  const std::vector<StoredPartitionId> stored = storage.stored();
  if (!std::ranges::contains(stored, kStaticRecord)) return;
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
