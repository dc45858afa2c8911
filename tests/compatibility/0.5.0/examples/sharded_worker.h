// ShardedWorker: runs one job for each partition that its node owns. When nodes join, leave or crash, the jobs move.
//
//   dht::Node node{{.join = "workers:9876", .expect = 3}};
//   ShardedWorker worker{node.placement(), [](const dht::Ownership& owned) { return std::make_unique<MyJob>(owned); }};
//
// A job may still run for a moment beside its successor, and for longer if its process is paused. So it passes
// `Ownership::term` with each effect, and the system that it works on refuses old terms, as `TermFence` does.
//
// Thread rule: the jobs are made and destroyed one at a time, in the Placement's handler or in the destructor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <utility>

#include <dht/placement.h>

/// The constructor starts the work, and the destructor stops it.
class Job {
 public:
  virtual ~Job() = default;
};

class ShardedWorker {
 public:
  using StartJob = std::function<std::unique_ptr<Job>(const dht::Ownership&)>;

  ShardedWorker(dht::Placement& placement, StartJob start_job)
      : start_job_(std::move(start_job)),
        observation_(placement.observe([this](const dht::PlacementChange& change) { follow(change); })) {}
  ShardedWorker(const ShardedWorker&) = delete;
  ShardedWorker& operator=(const ShardedWorker&) = delete;

 private:
  void follow(const dht::PlacementChange& change) {
    for (const dht::PartitionId partition : change.lost)
      jobs_.erase(partition);
    for (const dht::Ownership& owned : change.gained)
      jobs_[owned.partition] = start_job_(owned);
  }

  const StartJob start_job_;
  std::map<dht::PartitionId, std::unique_ptr<Job>> jobs_;
  dht::Observation observation_;  // the last member, because its handler uses the others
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
