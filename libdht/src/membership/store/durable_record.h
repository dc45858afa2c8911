// DurableRecord: a few bytes that a node keeps on disk about itself.
//
// A change is written at once, unless the caller allows a delay. Changes that come during a write are written together
// after it. If the storage is not durable, every change counts as durable at once.
//
// Thread rule: the membership's strand. The strand outlives the record, and runs no task of a destroyed record.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/storage.h>

namespace dht::cluster {

class DurableRecord {
 public:
  /// `place` is a record of dht/storage.h. `encode` returns the bytes to write; what it refers to must outlive this
  /// object. If `storage` is null or not durable, nothing is stored.
  /// `on_stored`, if set, is called when the last result of `encode` is on disk.
  DurableRecord(Storage* storage, const StoredPartitionId& place, Scheduler& strand, Function<std::string()> encode,
                Function<void()> on_stored = nullptr);
  ~DurableRecord();
  DurableRecord(const DurableRecord&) = delete;
  DurableRecord& operator=(const DurableRecord&) = delete;

  bool is_durable() const noexcept { return stored_ != nullptr; }
  /// The bytes that an earlier process of the node has stored; empty if there are none.
  std::string stored() const { return stored_ ? stored_->state() : std::string(); }

  /// The write may wait for up to `delay`, so that it covers further changes.
  void note_change(Duration delay = {});
  /// Calls `then` when all changes so far are on disk, perhaps before this function returns.
  void when_durable(Function<void()> then);
  /// Like `when_durable`, but calls `then` after `patience` at the latest, and at once if a write is that late already.
  void when_durable_or_after(Duration patience, Function<void()> then);
  /// When the write that is in flight has begun.
  std::optional<Instant> writing_since() const noexcept { return writing_since_; }
  /// The median time of the last writes, which one pause of the process does not change.
  Duration usual_write_time() const;
  /// Drops the functions that wait in `when_durable`. Does not repeat a write that has failed.
  void stop();

 private:
  struct Waiter {
    std::uint64_t version = 0;  ///< waits until this version is on disk
    Function<void()> then{};
    std::unique_ptr<Scheduler::Timer> timeout{};
  };

  void end_delay();
  void write();
  void on_written(std::uint64_t version);

  Scheduler& strand_;
  Function<std::string()> encode_;
  Function<void()> on_stored_;
  std::uint64_t version_ = 0;  ///< the number of changes so far
  std::uint64_t due_ = 0;      ///< the changes up to this number must be written without further delay
  std::uint64_t durable_ = 0;
  std::optional<Instant> writing_since_;
  std::array<Duration, 7> write_times_{};  ///< the newest last
  std::uint64_t last_waiter_ = 0;
  std::map<std::uint64_t, Waiter> waiting_;  ///< in the order of their arrival, and so of their versions
  std::unique_ptr<Scheduler::Timer> try_again_;
  std::unique_ptr<Scheduler::Timer> delay_;  ///< set while a change waits for further changes
  /// Null if nothing is stored. This must be the last field: its destructor runs first, and waits for handlers that use
  /// the other fields.
  const std::unique_ptr<PartitionStorage> stored_;
};

}  // namespace dht::cluster
