// Scrubber: decides when this node runs a pass of the scrub, and reports its findings.
//
// A request is the cluster time at which it was made. Members repeat it in their heartbeats, and the leader tells all
// members the newest one, so a request outlasts a change of the leader. A damaged member makes a request by itself.
//
// Thread rule: on the strand; `request` and `status` from any thread.
#pragma once

#include <optional>

#include <dht/node.h>

#include "base/mutex.h"
#include "membership/durable_record.h"
#include "node/scrub/scrub_pass.h"

namespace dht::node {

class Scrubber {
 public:
  struct Parts {
    const NodeOptions& options;
    Scheduler& strand;
    Storage& storage;
    Membership& membership;
    Function<PartitionTable&()> table;  ///< of the node's current session
  };

  explicit Scrubber(Parts parts);

  /// See `Node::verify`.
  ScrubRequest request();
  /// Call this at least once a second, and with each request that the leader tells.
  void run(ScrubRequest told = 0);
  /// Call this before the table is replaced.
  void leave_table();
  ScrubStatus status() const;
  void add_to(NodeReport& report, const PartitionTable& table) const;

 private:
  std::uint64_t cluster_ms() const { return parts_.membership.cluster_time(parts_.strand.now()).now_ms; }
  void enter(ClusterId table);
  void note_damage();
  void begin_due_pass(ScrubRequest newest);
  void end_pass();
  void save_progress(const PartitionTable& table);

  Parts parts_;
  const std::uint64_t interval_ms_;  ///< zero without regular passes
  wire::ScrubRecord record_;
  std::set<PartitionId> witnessed_;  ///< see ScrubPass; not stored
  cluster::DurableRecord stored_;
  std::optional<ScrubPass> pass_;
  ScrubRequest running_ = 0;  ///< the request that `pass_` serves
  ScrubRequest completed_ = 0;
  ScrubRequest for_damage_ = 0;
  std::uint32_t compared_partitions_ = 0;
  std::uint64_t skipped_at_ms_ = 0;  ///< the end of the last pass that could compare nothing, and so has kept the age

  mutable base::Mutex mutex_;
  ScrubRequest newest_ DHT_GUARDED_BY(mutex_) = 0;
  Instant repeats_until_ DHT_GUARDED_BY(mutex_){Duration::min()};
  ScrubStatus status_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
