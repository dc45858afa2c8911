// Scrubber: decides when this node runs a pass of the scrub, and reports its findings. While this node or the leader
// knows of a difference, it suspends this node's reads at backups.
//
// A request is the cluster time at which it was made. Members repeat it in their heartbeats, and the leader tells all
// members the newest one, so a request outlasts a change of the leader. A damaged member makes a request by itself.
//
// Thread rule: on the strand; `request` and `status` from any thread.
#pragma once

#include <optional>

#include <dht/node.h>

#include "base/mutex.h"
#include "membership/store/durable_record.h"
#include "node/scrub/scrub_pass.h"
#include "node/session/reads/read_grants.h"

namespace dht::node {

class Scrubber {
 public:
  struct Parts {
    const NodeOptions& options;
    Scheduler& strand;
    Storage& storage;
    Membership& membership;
    Function<PartitionTable&()> table;    ///< of the node's current session
    Function<ReadGrants&()> read_grants;  ///< the same
  };

  explicit Scrubber(Parts parts);

  /// See `Node::verify`.
  ScrubRequest request();
  /// Call this at least once a second.
  void run(ScrubRequest told = 0);
  /// Call this with each answer of the leader.
  void on_view(const MembershipView& view);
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
  void on_new_differences();
  void update_read_grants();

  Parts parts_;
  const std::uint64_t interval_ms_;  ///< zero without regular passes
  wire::ScrubRecord record_;
  KnownDifferences differences_{record_.differences, [this] { on_new_differences(); }};
  bool leader_lists_difference_ = false;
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
