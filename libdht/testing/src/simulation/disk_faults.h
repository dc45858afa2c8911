// DiskFaults: a member loses its disk, gets back an old snapshot of its directory, or finds a second process that uses
// a copy of the directory.
//
// A node recognizes an old directory if the other nodes remember more of its claims than the directory has
// (membership/store/rollback_detector.h). So an old directory is put back only if all others remember more. Until the
// node has recognized the old directory, no other disk may lose anything.
//
// With a minimum of two copies a directory also returns to a very recent state, which the node may not recognize. It
// forgets writes, but no map and no vote, because only a disk run can follow a fork of the maps.
//
// A second process with a copy of a directory must notice this in the same way, and end. It must never serve while the
// first process does.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "dice.h"
#include "findings.h"
#include "lifecycle.h"
#include "planned_tasks.h"
#include "trace.h"
#include "world.h"

namespace dht::testing::simulation {

class DiskFaults {
 public:
  DiskFaults(World& world, Findings& findings, Lifecycle& lifecycle, Duration lease, const Trace& trace,
             std::uint64_t seed)
      : world_(world),
        findings_(findings),
        lifecycle_(lifecycle),
        lease_(lease),
        trace_(trace),
        dice_(seed),
        planned_(world.timeline()) {}

  // Each ends the member's process and returns its place, or returns nullopt if the fault was not possible.

  std::optional<std::size_t> lose_disk(std::optional<NodeId> member);  ///< nullopt: any member
  /// Also takes the snapshots for later calls.
  std::optional<std::size_t> put_back_directory();
  /// Puts back the last snapshot of `take_recent_snapshot`.
  std::optional<std::size_t> put_back_recent_snapshot();

  /// Returns false if the cluster does not promise to survive the return of this snapshot.
  bool take_recent_snapshot();
  /// Starts the second process. Returns false if that was not possible.
  bool double_directory();
  void end_duplicate();

 private:
  struct Snapshot {
    NodeId node{};
    std::unique_ptr<SimulatedDisk> disk{};
  };

  void put_back(std::size_t place, const SimulatedDisk& snapshot);
  /// True if each node of `map` is a member with its own, current directory.
  bool are_all_disks_sound(const ClusterMap& map);
  /// The places whose disk belongs to the home cluster, with or without a process. Nodes that were given up may be
  /// among them.
  std::vector<std::size_t> rememberers();
  /// The `rememberers` that are members, neither joining nor leaving.
  std::vector<std::size_t> members();
  /// The places that would recognize an old directory; empty if too few of them exist. Slow: reads every disk.
  std::vector<std::size_t> witnesses();
  /// Whether all other witnesses remember more claims of this node than the disk has.
  bool is_recognizable(std::size_t place, const SimulatedDisk& disk, const std::vector<std::size_t>& witnesses);

  struct Duplicate {
    std::size_t place = 0;
    std::size_t original = 0;
    unsigned incarnation = 0;  ///< of the original
    Instant since{};
    bool was_recognizable = false;
  };
  void watch_duplicate();

  World& world_;
  Findings& findings_;
  Lifecycle& lifecycle_;
  const Duration lease_;
  const Trace& trace_;
  Dice dice_;
  PlannedTasks planned_;
  std::map<std::size_t, Snapshot> snapshots_;               ///< by place
  std::optional<std::pair<std::size_t, Snapshot>> recent_;  ///< with its place
  std::optional<Duplicate> duplicate_;                      ///< the second process, while it runs
  unsigned duplicates_ = 0;
};

}  // namespace dht::testing::simulation
