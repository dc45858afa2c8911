// The factories of the memory storage.
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>

#include <dht/storage.h>

#include "storage/built_in.h"
#include "storage/key_hash.h"
#include "storage/memory_partition.h"
#include "storage/memory_total.h"
#include "storage/moved_records.h"

namespace dht {
namespace {

class MemoryStorage final : public Storage {
 public:
  MemoryStorage() { detail::BuiltInStorage::mark(*this); }

  /// Entries do not outlive their PartitionStorage, so a partition always opens empty.
  std::unique_ptr<PartitionStorage> open(const StoredPartitionId&, const PartitionOptions& options) override {
    const storage::KeyPosition& hash = position_hash(options.scan_seed);
    if (options.notes_reads) return std::make_unique<storage::ReadMarkingPartition>(hash, &total_, moved_);
    return std::make_unique<storage::MemoryPartition>(hash, &total_);
  }

  std::uint64_t memory_bytes() const noexcept override { return total_.bytes(); }

 private:
  /// The partitions of one cluster share a hash.
  const storage::KeyPosition& position_hash(std::uint64_t scan_seed) {
    const std::lock_guard lock(mutex_);
    return hashes_.try_emplace(scan_seed, scan_seed).first->second;
  }

  std::mutex mutex_;
  std::map<std::uint64_t, storage::KeyPosition> hashes_;  ///< by seed
  storage::MemoryTotal total_;
  storage::MovedRecords moved_;
};

}  // namespace

std::unique_ptr<Storage> make_memory_storage() { return std::make_unique<MemoryStorage>(); }

}  // namespace dht
