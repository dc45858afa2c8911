// RocksdbStorage: the storage that `make_rocksdb_storage` returns. Tests create it directly, with another tuning.
//
// Thread rule: that of dht/storage.h.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/storage.h>

#include "base/fork_guard.h"
#include "database.h"
#include "files/set_aside.h"
#include "partition/durable_partition.h"
#include "partition/ingester.h"
#include "partition/syncer.h"
#include "thread_pool.h"
#include "upkeep/disk_meter.h"
#include "upkeep/disk_space_reclaimer.h"
#include "upkeep/file_scrubber.h"
#include "upkeep/mutable_options.h"

namespace dht::rocks {

class RocksdbStorage final : public Storage, public base::KeptAfterFork<RocksdbStorage> {
 public:
  /// Throws OpenError.
  RocksdbStorage(const RocksdbOptions& options, const Tuning& tuning);
  ~RocksdbStorage() override;

  using Storage::open;
  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& name, const PartitionOptions& options) override;
  bool is_durable() const noexcept override { return true; }
  std::vector<StoredPartitionId> stored() const override { return stored_; }
  bool is_full() const noexcept override { return meter_.is_full(); }
  std::uint64_t reserve_bytes() const noexcept override {
    return database_.reserve().bytes() != 0 ? database_.reserve().bytes() : Storage::reserve_bytes();
  }
  std::uint64_t cache_bytes() const noexcept override { return cache_bytes_; }
  std::uint32_t write_pressure() const noexcept override { return write_pressure_; }
  void on_failure(Function<void(std::string)> handler) override;
  std::error_code raise_format() override { return raise_format_for(kTransactionsProtocol); }
  std::error_code raise_format_for(std::uint16_t protocol) override;
  bool syncs_answers() const noexcept override { return database_.syncs_answers(); }
  std::uint64_t free_disk_bytes() const noexcept override { return meter_.room_bytes(); }
  std::optional<DiskUsage> disk_usage() const noexcept override { return meter_.usage(); }
  void scrub_files(std::uint64_t cursor, std::uint64_t bytes_per_s) override { scrubber_.begin(cursor, bytes_per_s); }
  FileScrub file_scrub() const override { return scrubber_.progress(); }
  std::string damage() const override { return database_.damage().text(); }
  bool may_have_lost_writes() const noexcept override { return database_.unsynced().is_suspect(); }
  bool stopped_uncleanly() const noexcept override { return database_.stopped_uncleanly(); }
  void note_copies_compared() override { database_.note_copies_compared(); }
  ReplacementStatus replacement() const noexcept override { return set_aside_.status(); }
  void note_origin(const DataOrigin& origin) noexcept override { set_aside_.note_origin(origin); }
  void remove_old_files() noexcept override { set_aside_.request_removal(); }
  std::error_code request_set_aside() noexcept override { return set_aside_.request(); }

  /// Writes the open batch, and returns the database.
  rocksdb::DB& rocks() noexcept {
    batches_.write_all();
    return database_.rocks();
  }

 private:
  class Partition;

  void watch_disk_and_memory(std::chrono::milliseconds each);
  void fit_to_disk();
  void divide_cache();
  void measure_write_pressure();

  /// Called when a partition is closed. Keeps its record for the next `open`.
  void close(StoredPartitionId name, DurablePartition::Closed closed);

  // The order matters: each member uses the members above it.
  const std::string directory_;
  EntryCacheBudget entry_caches_;
  const std::uint64_t cache_limit_bytes_;
  PatchedEntries patched_{cache_limit_bytes_ / 8};
  std::atomic<std::uint64_t> cache_bytes_ = 0;     ///< set by `watcher_`, because asking RocksDB takes a lock
  std::atomic<std::uint32_t> write_pressure_ = 0;  ///< likewise
  Database database_;
  const std::uint64_t open_table_files_ = static_cast<std::uint64_t>(database_.rocks().GetDBOptions().max_open_files);
  SetAside set_aside_;
  OpenBatch batches_;
  std::map<StoredPartitionId, StoredPartitionState> closed_;  ///< records of partitions that are not open
  DiskMeter meter_;
  MutableOptions options_;
  DiskSpaceReclaimer reclaimer_;
  FileScrubber scrubber_;
  Ingester ingester_;
  Syncer syncer_;
  ThreadPool writer_;
  ThreadPool readers_;
  ThreadPool scanners_;
  ThreadPool counter_;
  ThreadPool watcher_;
  ThreadPool finders_;
  const SharedStorageParts engine_;

  std::vector<StoredPartitionId> stored_;
  std::mutex mutex_;  ///< guards `closed_` and the members below
  std::set<StoredPartitionId> open_;
  OpenBatch::Number last_batch_of_closed_ = batches_.newest();  ///< at first that of the corrections
};

}  // namespace dht::rocks
