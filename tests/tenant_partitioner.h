// TenantPartitioner: the partitioner of libdht/doc/reference/extending.md. It separates "anna/{x}" and "bert/{x}",
// which share a hash slot.
//
// Thread rule: immutable.
#pragma once

#include <cstdint>
#include <string_view>

#include <dht/partitioner.h>

namespace dhtd::testing {

class TenantPartitioner final : public dht::Partitioner {
 public:
  std::string_view name() const noexcept override { return "tenant-v1"; }
  dht::PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override {
    return dht::hash_slot(key.substr(0, key.find('/'))) % partitions;
  }
};

}  // namespace dhtd::testing
