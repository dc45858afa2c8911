// FileBoundaries: makes compactions begin a new table file at each of some keys.
//
// Thread rule: may be used from any thread.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <rocksdb/sst_partitioner.h>

namespace dht::rocks {

class FileBoundaries final : public rocksdb::SstPartitionerFactory {
 public:
  /// Holds for the compactions that begin from now on. `keys` must be sorted.
  void set(std::vector<std::string> keys);

  const char* Name() const override { return "dht.FileBoundaries"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override;

 private:
  mutable std::mutex mutex_;
  std::vector<std::string> keys_;
};

}  // namespace dht::rocks
