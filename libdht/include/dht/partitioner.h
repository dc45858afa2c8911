// Partitioner: decides which partition a key belongs to.
//
// Implementations: `HashSlotPartitioner`, the hash slots of the Redis Cluster specification.
//
// Thread rule: immutable, usable from any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include <dht/types.h>

namespace dht {

inline constexpr std::uint32_t kHashSlots = 16384;
/// The default of `ClusterSettings::partitions`, and so of a static membership. Other clusters have
/// `default_partition_count`, or the number that they were bootstrapped with; their map has it.
inline constexpr std::uint32_t kDefaultPartitions = 1024;
inline constexpr std::string_view kHashSlotPartitionerName = "hash-slots";

class Partitioner {
 public:
  virtual ~Partitioner() = default;
  /// Returns the name of the rule that maps keys to partitions. Each rule needs its own name, which `is_valid_name`
  /// accepts. All nodes of a cluster must use the same rule. So this name is compared when a node joins a cluster, and
  /// when a node opens its stored data.
  virtual std::string_view name() const noexcept = 0;
  /// Returns the partition of `key`, a number less than `partitions`. The result must be the same on every node and in
  /// every version of the program. `partitions` is a valid count (`is_valid_partition_count`).
  virtual PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept = 0;
};

/// Returns CRC16 (XMODEM) of the key, modulo 16384. If the key's first {tag} is not empty, only this tag is hashed.
/// Source: Redis Cluster specification, "Key distribution model" and "Hash tags".
std::uint32_t hash_slot(std::string_view key) noexcept;

/// True if the text contains a {tag} that is not empty. All keys that begin with this text are then in one hash slot.
bool has_hash_tag(std::string_view text) noexcept;

/// Returns that tag without its braces, or an empty text if there is none.
std::string_view hash_tag(std::string_view key) noexcept;

/// True for a power of two from 1 to 16384.
bool is_valid_partition_count(std::uint32_t partitions) noexcept;

/// The partitions of a new cluster of `nodes` nodes: 8 for each node, rounded up to a power of two, and at least 128.
/// Fewer partitions make writes of many keys cheaper, and more partitions spread the keys more evenly.
std::uint32_t default_partition_count(std::uint64_t nodes) noexcept;

/// Maps a key to the partition `hash_slot(key)` * partitions / 16384. So consecutive slots share a partition.
class HashSlotPartitioner final : public Partitioner {
 public:
  std::string_view name() const noexcept override { return kHashSlotPartitionerName; }
  PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override;
};

}  // namespace dht
