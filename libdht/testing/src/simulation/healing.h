// Healing: the last part of a run, without faults. Dead members are given up, and nodes outside of the cluster join.
// The cluster must come to rest within a bounded time, and then serve every key on every member.
//
// Thread rule: that of the timeline, but outside of its tasks, since Healing runs them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "dice.h"
#include "lifecycle.h"
#include "operation_recorder.h"
#include "operator.h"
#include "setting.h"
#include "storage_watch.h"
#include "trace.h"
#include "workload.h"

namespace dht::testing::simulation {

class Healing {
 public:
  Healing(OperationRecorder& recorder, Workload& workload, Lifecycle& lifecycle, Operator& an_operator,
          const StorageWatch& storage_watch, const Setting& setting, const Trace& trace, std::uint64_t seed);

  /// Adds a finding if the cluster fails. Returns true if the cluster is at rest and serves every key.
  bool run();
  /// Call this after `run`. Ends all members of one zone for good. The others must then serve every key, without an
  /// operator. Returns false if the cluster has too few zones or copies to promise this, or does not stay at rest.
  bool lose_zone();

 private:
  bool come_to_rest();
  /// Ends a voter for good, if its zone has another member. Then waits until the map promises again to survive the
  /// loss of a zone. Partitions may still move at that time. Returns false after a finding.
  bool lose_voter();
  void end_clients();
  /// All entries that have a time to live must end, on every copy, although nobody reads them.
  void await_ends();
  void use_every_key();
  /// Makes the operation and waits for the answer, which must be a success. For a waiting read it must be `unchanged`.
  /// With `may_repeat`, a write whose outcome is unknown gets a second attempt. The first write over a connection needs
  /// this, because the connection may be half-open since the primary's machine rebooted.
  void use(std::size_t place, const std::string& key, Operation operation, bool may_repeat = false);

  /// Why the cluster is not at rest.
  std::optional<Finding> restlessness();
  /// A sync that a fault has set to fail may end the last member after the faults.
  void restart_ended();
  void bring_home();
  std::vector<NodeStatus> members();
  Duration patience() const;
  /// The time between two looks at the cluster.
  Duration glance() const;
  void stall(std::string reason);
  bool run_until(Function<bool()> predicate, Duration limit);

  OperationRecorder& recorder_;
  World& world_;
  Workload& workload_;
  Lifecycle& lifecycle_;
  Operator& operator_;
  const StorageWatch& storage_watch_;
  const Setting setting_;
  const Trace& trace_;
  Dice dice_;
};

}  // namespace dht::testing::simulation
