// TreeCoverage counts the cases of large collections that a simulation has reached, so that a campaign can fail if it
// misses one. All counts except the first three are taken at the storages, so each copy counts.
//
// Thread rule: one object, one thread.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include <dht/storage.h>
#include <dht/testing/simulated_disk.h>

namespace dht::testing::simulation {

struct TreeCoverage {
  std::uint64_t watched_summaries = 0;  ///< events with a head
  std::uint64_t joined_trees = 0;       ///< trees of a joining node, which the cluster has afterwards
  std::uint64_t evicted_trees = 0;      ///< trees that have gone while no client erased them
  std::uint64_t late_page_reads = 0;    ///< that the storage has answered later
  std::uint64_t deep_trees = 0;         ///< heads that were stored with three levels of pages or more
  std::uint64_t flattened_trees = 0;    ///< heads that a flat collection has replaced
  std::uint64_t marked_trees = 0;       ///< heads that were marked as copies, in a leave or a failed join
  std::uint64_t paged_intents = 0;      ///< intents with pages
  std::uint64_t inner_sweeps = 0;       ///< inner pages that a sweep has erased

  /// Call this before `changes` are applied to `entries`.
  void note(const SimulatedDisk::Entries& entries, std::span<const StorageChange> changes);
  std::map<std::string, std::uint64_t> by_name() const;
};

}  // namespace dht::testing::simulation
