// KeyLocator: finds out which keys share a hash slot and a partition. A transaction on such keys is the cheapest.
// The default partitioner keeps each slot in one partition, but a custom partitioner
// may spread a slot over many.
//
// Thread rule: plain values. Make a KeyLocator for each request, because a join may change the number of partitions.
#pragma once

#include <cstdint>
#include <string_view>

#include <dht/partitioner.h>
#include <dht/redis_database.h>

#include "admin/cluster_admin.h"

namespace dhtd {

/// Equal for keys of one slot and partition: the hash slot, plus kHashSlots times a custom partitioner's result.
enum class KeyGroup : std::uint32_t {};

class KeyLocator {
 public:
  KeyLocator(const ClusterAdmin& admin, dht::RedisDatabase database)
      : custom_(admin.custom_partitioner()),
        partitions_(custom_ != nullptr ? admin.map()->settings.partitions : 0),
        database_(database) {}

  KeyGroup group_of(std::string_view key) const {
    return KeyGroup{database_.slot_of(key) + (dht::kHashSlots * custom_partition_of(key))};
  }
  /// Zero with the default partitioner.
  dht::PartitionId custom_partition_of(std::string_view key) const {
    if (custom_ == nullptr) return 0;
    return database_.has_prefix() ? custom_->partition_of(database_.prefix().append(key), partitions_)
                                  : custom_->partition_of(key, partitions_);
  }

 private:
  const dht::Partitioner* custom_;
  std::uint32_t partitions_;
  dht::RedisDatabase database_;
};

inline std::uint32_t slot_of_group(KeyGroup group) noexcept {
  return static_cast<std::uint32_t>(group) % dht::kHashSlots;
}

/// The result is out of range if a custom partitioner is faulty, or if `map` is of another cluster than `group`.
inline dht::PartitionId partition_of(KeyGroup group, const ClusterAdmin& admin, const dht::ClusterMap& map) noexcept {
  const auto number = static_cast<std::uint32_t>(group);
  return (admin.custom_partitioner() != nullptr ? number : number * map.settings.partitions) / dht::kHashSlots;
}

/// False if `map` shows that the partition's primary is down.
inline bool has_primary(dht::PartitionId partition, const dht::ClusterMap& map) noexcept {
  if (partition >= map.partitions.size()) return true;  // the table refuses the key at once
  const dht::NodeRecord* const primary = map.find(map.partitions[partition].primary);
  return primary != nullptr && primary->state != dht::NodeState::down;
}

/// False if `map` shows that the primary of these keys is down, or that their partition has too few copies.
inline bool has_serving_primary(KeyGroup keys, const ClusterAdmin& admin, const dht::ClusterMap& map) noexcept {
  const dht::PartitionId number = partition_of(keys, admin, map);
  return has_primary(number, map) && (number >= map.partitions.size() || !map.is_short(map.partitions[number]));
}

}  // namespace dhtd
