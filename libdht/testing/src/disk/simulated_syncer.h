// SimulatedSyncer: the group commit of one process, on virtual time. One sync runs at a time, and serves all requests
// that wait. LogProgress and SyncQueue decide which requests are complete, as in RocksDB's storage.
//
// Thread rule: that of the scheduler.
#pragma once

#include <dht/scheduler.h>

#include "disk_log.h"
#include "late_calls.h"
#include "storage/log_progress.h"
#include "storage/sync_queue.h"

namespace dht::testing {

class SimulatedSyncer {
 public:
  class Device {
   public:
    /// False after a crash, when the log belongs to the next process.
    virtual bool is_in_use() const noexcept = 0;
    /// Makes the batches up to `batch` durable, and calls `done` later. After a crash it never calls `done`.
    virtual void flush(storage::BatchNumber batch, storage::SyncQueue::Done done) = 0;

   protected:
    ~Device() = default;
  };

  SimulatedSyncer(DiskLog& log, Device& device, Scheduler& scheduler) : log_(log), device_(device), calls_(scheduler) {}

  /// Writes the open batch without a sync.
  void write_batch() {
    if (log_.write()) progress_.note_write();
  }
  bool is_written(storage::BatchNumber batch) const noexcept { return batch <= progress_.written(); }
  bool is_synced(storage::BatchNumber batch) const noexcept { return batch <= progress_.synced(); }
  void submit(storage::BatchNumber batch, storage::SyncQueue::Done done);

 private:
  void sync();

  DiskLog& log_;
  Device& device_;
  LateCalls calls_;
  storage::LogProgress progress_;
  storage::SyncQueue waiting_;
  bool is_busy_ = false;
};

}  // namespace dht::testing
