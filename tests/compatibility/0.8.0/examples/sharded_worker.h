// ShardedWorker: runs one job for each partition that its node owns. When nodes join, leave or crash, the jobs move.
//
//   dht::Node node{{.join = "workers:9876", .expect = 3}};
//   ShardedWorker worker{node.placement(), [&](const Shard& shard) { return std::make_unique<MyJob>(node, shard); }};
//   while (is_running) {
//     for (const std::string& error : worker.update())
//       std::cerr << error << '\n';
//     std::this_thread::sleep_for(50ms);
//   }
//
// Blocking calls of the table fail in the Placement's handler. So the handler only queues the changes, and `update`
// applies them. A job's constructor may therefore read its checkpoint, or list its keys.
//
// A job may still run beside its successor: until the next `update`, while another job starts, or if its process is
// paused. So it passes `Ownership::term` with each effect, and the system that it works on refuses old terms, as
// `TermFence` does.
//
// Thread rule: one thread of the program calls `update` and the destructor, which make and destroy the jobs.
#pragma once

#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <dht/placement.h>
#include <dht/table.h>

/// The part of the table that one job works on.
struct Shard {
  dht::Ownership owned{};
  std::uint32_t partitions = 0;  ///< of the whole table

  /// `table` must be the Node, or the table of the Server, because a Client cannot list one partition.
  std::vector<std::string> list_keys(dht::Table& table) const {
    const dht::ListOptions options{.with_values = false, .segment = owned.partition, .segments = partitions};
    std::vector<std::string> keys;
    dht::TableCursor cursor = 0;
    do {
      const dht::TablePage page = table.list(cursor, options);
      for (const dht::ListedEntry& listed : page.entries)
        keys.push_back(listed.key);
      cursor = page.next;
    } while (cursor != 0);
    return keys;
  }
};

/// The constructor starts the work, and the destructor stops it.
class Job {
 public:
  virtual ~Job() = default;
};

class ShardedWorker {
 public:
  using StartJob = std::function<std::unique_ptr<Job>(const Shard&)>;

  ShardedWorker(dht::Placement& placement, StartJob start_job)
      : start_job_(std::move(start_job)),
        observation_(placement.observe([this](const dht::PlacementChange& change) { enqueue(change); })) {}
  ShardedWorker(const ShardedWorker&) = delete;
  ShardedWorker& operator=(const ShardedWorker&) = delete;

  /// Stops the jobs of lost partitions, and starts those of gained ones. Returns an error message for each start that
  /// has thrown. The next call tries these jobs again.
  std::vector<std::string> update() {
    std::vector<std::string> errors;
    apply_changes();
    for (auto next = unstarted_.begin(); next != unstarted_.end();) {
      const dht::PartitionId partition = next->first;
      try {
        jobs_.emplace(partition, start_job_(next->second));
        unstarted_.erase(next);
      } catch (const std::exception& error) {
        errors.push_back("The job of partition " + std::to_string(partition) + " has not started: " + error.what());
      }
      apply_changes();  // a start can take seconds, in which partitions may be lost
      next = unstarted_.upper_bound(partition);
    }
    return errors;
  }

 private:
  void enqueue(const dht::PlacementChange& change) {
    const std::lock_guard lock(mutex_);
    changes_.push_back(change);
  }

  std::vector<dht::PlacementChange> take_changes() {
    const std::lock_guard lock(mutex_);
    return std::exchange(changes_, {});
  }

  void apply_changes() {
    for (const dht::PlacementChange& change : take_changes()) {
      for (const dht::PartitionId partition : change.lost) {
        jobs_.erase(partition);
        unstarted_.erase(partition);
      }
      for (const dht::Ownership& owned : change.gained)
        unstarted_[owned.partition] = {owned, change.after->settings.partitions};
    }
  }

  const StartJob start_job_;
  std::map<dht::PartitionId, std::unique_ptr<Job>> jobs_;
  std::map<dht::PartitionId, Shard> unstarted_;
  std::mutex mutex_;
  std::vector<dht::PlacementChange> changes_;  // guarded by `mutex_`
  dht::Observation observation_;               // the last member, because its handler uses the others
};

/// Belongs to the system that the jobs work on. In a database this is a column, and a condition of each update.
class TermFence {
 public:
  explicit TermFence(dht::ClusterId cluster) : cluster_(cluster) {}

  /// False if a later owner has been here. Terms of another cluster id do not compare, so they need a new fence.
  bool admits(const dht::Ownership& owned) {
    dht::Epoch& newest = newest_[owned.partition];
    if (owned.cluster != cluster_ || owned.term < newest) return false;
    newest = owned.term;
    return true;
  }

 private:
  const dht::ClusterId cluster_;
  std::map<dht::PartitionId, dht::Epoch> newest_;
};
