// KeyPartitions tells judges and clients the partition of a key, by the partitioner that the nodes have.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <dht/partitioner.h>
#include <dht/testing/cluster.h>

namespace dht::testing::simulation {

/// `partitioner` is null for the default.
inline PartitionId partition_by(const Partitioner* partitioner, std::string_view key, std::uint32_t partitions) {
  return partitioner != nullptr ? partitioner->partition_of(key, partitions)
                                : HashSlotPartitioner().partition_of(key, partitions);
}

class KeyPartitions {
 public:
  explicit KeyPartitions(const Partitioner* of_options) noexcept : of_options_(of_options) {}

  /// A hook may give a process a partitioner that ends with the process. It is used only while the result exists.
  std::shared_ptr<void> learn_from(const NewProcess& process) {
    partitions_ = process.options.partitions.value_or(default_partition_count(process.options.expect));
    std::erase_if(of_processes_, [](const auto& known) { return known.expired(); });
    auto partitioner = std::make_shared<const Partitioner*>(process.parts.partitioner);
    of_processes_.push_back(partitioner);
    return partitioner;
  }

  PartitionId of(std::string_view key) const {
    for (const auto& known : of_processes_) {
      if (const auto partitioner = known.lock()) return partition_by(*partitioner, key, partitions_);
    }
    return partition_by(of_options_, key, partitions_);
  }

  /// Returns `key` if it is in the partition of `anchor`. Otherwise, as with a partitioner that ignores hash tags,
  /// searches that partition for a key that begins with `anchor` and contains `key`.
  std::string key_beside(std::string_view anchor, std::string_view key) const {
    const PartitionId wanted = of(anchor);
    std::string found(key);
    for (std::uint32_t number = 0; of(found) != wanted && number < most_tries(); ++number)
      found.assign(anchor).append(key).append("#").append(std::to_string(number));
    return found;
  }

  /// Ends a search for keys, because a partitioner need not spread them over all partitions.
  std::uint32_t most_tries() const noexcept { return 256 * partitions_; }

 private:
  const Partitioner* of_options_;
  std::vector<std::weak_ptr<const Partitioner*>> of_processes_;
  std::uint32_t partitions_ = default_partition_count(1);
};

}  // namespace dht::testing::simulation
