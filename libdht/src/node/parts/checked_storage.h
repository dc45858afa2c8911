// CheckedStorage: stands between a node and a program's own storage, and names the rule that the storage breaks.
//
// All nodes of a cluster probably have the same mistake. So a running node gives its storage up only where it would
// otherwise abort or hang, and logs other mistakes. A mistake that loses data at a restart refuses the start.
//
// Thread rule: as in dht/storage.h.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/storage_decorator.h>

#include "base/mutex.h"
#include "node/parts/broken_rules.h"

namespace dht::node {

class CheckedStorage final : public StorageDecorator {
 public:
  /// `storage` and `rules` must outlive this object. `max_memory_bytes` is that of the node.
  CheckedStorage(Storage& storage, BrokenRules& rules, std::uint64_t max_memory_bytes);

  /// Adds the copies of `self` in `map` to `stored`, if they exist but are not listed. None of them may be open.
  void find_unlisted(const ClusterMap& map, NodeId self);
  /// Throws std::invalid_argument if the storage has broken a rule. Until this call, `open` passes exceptions on.
  void end_start();

  using Storage::open;
  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& partition, const PartitionOptions& options) override;
  std::vector<StoredPartitionId> stored() const override;
  void on_failure(Function<void(std::string)> handler) override;
  std::error_code raise_format_for(std::uint16_t protocol) override;
  void scrub_files(std::uint64_t cursor, std::uint64_t bytes_per_s) override;
  FileScrub file_scrub() const override;
  std::string damage() const override;
  void note_copies_compared() override;

 private:
  class Partition;

  /// Returns the result of `call`. If that throws, fails the storage and returns `fallback`.
  template <typename Result, typename Call>
  Result guarded(std::string_view method, Result fallback, Call call) const;
  /// After this no read or write reaches the inner storage.
  void fail(std::string_view mistake) const;
  void throw_if_broken() const;
  void tell_failure(std::string message) const;
  void warn(std::string_view mistake) const;
  void refuse_start_or_warn(std::string_view mistake) const { is_starting_ ? fail(mistake) : warn(mistake); }
  void check_opened(const StoredPartitionId& id, const PartitionStorage& partition) const;

  BrokenRules& rules_;
  /// For the partitions that could not be opened. They stay empty, because the storage has failed.
  const std::unique_ptr<Storage> placeholders_ = make_memory_storage();
  std::vector<StoredPartitionId> unlisted_;
  std::atomic<bool> is_starting_ = true;
  /// After so many more written bytes, `memory_bytes` must not be zero. Not positive if nothing is to be checked.
  std::atomic<std::int64_t> bytes_until_memory_check_;
  mutable std::atomic<bool> is_broken_ = false;
  mutable base::Mutex mutex_;
  mutable std::string failure_ DHT_GUARDED_BY(mutex_);
  mutable Function<void(std::string)> handler_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
