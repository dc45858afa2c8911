#include "wire/static_list.h"

#include "base/hash.h"

namespace dht::wire {

std::uint64_t primaries_digest(const ClusterMap& map) {
  std::uint64_t digest = 0;
  for (const PartitionRecord& record : map.partitions) {
    std::uint64_t state = digest ^ record.primary.value;
    digest = base::split_mix(state);
  }
  return digest;
}

std::uint64_t list_digest(const ClusterMap& map) {
  const std::uint64_t digest = base::SeededHash(primaries_digest(map))(map.settings.partitioner);
  // In the digest, because peers of release 0.8.0 compare it.
  return map.has_cross_partition_transactions() ? digest ^ map.least_protocol : digest;
}

}  // namespace dht::wire
