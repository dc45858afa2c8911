// CheckedPartitioner: keeps the results of a program's own partitioner within the table.
//
// Thread rule: any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include <fmt/format.h>

#include <dht/partitioner.h>

#include "node/parts/broken_rules.h"

namespace dht::node {

class CheckedPartitioner final : public Partitioner {
 public:
  CheckedPartitioner(const Partitioner& inner, BrokenRules& rules) : inner_(inner), rules_(rules) {}

  /// False if the key has no partition. The node refuses it, because a corrected partitioner would not find it.
  bool places(std::string_view key, std::uint32_t partitions) const {
    if (inner_.partition_of(key, partitions) < partitions) return true;
    rules_.report(fmt::format(
        "the partitioner \"{}\" breaks its contract: partition_of must return less than the number of partitions, {}. "
        "Requests for such keys fail as invalid, and change nothing. Correct the partitioner",
        name(), partitions));
    return false;
  }

  std::string_view name() const noexcept override { return inner_.name(); }
  PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override {
    return inner_.partition_of(key, partitions) % partitions;
  }

 private:
  const Partitioner& inner_;
  BrokenRules& rules_;
};

}  // namespace dht::node
