// Exclusions: chooses the members to exclude although they still reach the leader: a member whose disk hangs, and one
// end of each broken link.
//
// An excluded member gets no lease. So it is marked down when its lease ends, and failover does the rest. There are two
// exceptions. A member with the last usable copy of a partition keeps its lease, and is drained until another member
// has a copy; if its disk is sick, its other partitions fail over first. An excluded leader keeps its lease, too, and
// hands the leadership over.
//
// If half of the members or more would have to go, the fault is general, and nobody is excluded. A restarted member
// that finds a broken link before it serves does not count: it simply stays out.
//
// An exclusion ends two leases after its last cause. Each relapse within ten minutes doubles this time, because each
// return may cost another failover. A new leader needs little history, because the members repeat their reports.
//
// The member with the most broken links is excluded. Among equals the leader prefers to keep, in this order: itself, a
// member with a last copy, the member that has reported the link, and a voter. A sick leader hands over because it
// would blame healthy peers for its own fault. If no majority accepts the hand-over, it keeps leading.
//
// The wait before a return ends early if the member restarts, or if all other copies of one of its partitions are lost,
// unless its disk hangs. A member whose syncs take less than four leases also returns while the others are too few for
// the minimum of copies. With a minimum of M, each of the last M copies counts as a last copy.
//
// A disk is still reported for two leases after its last slow sync, so its member returns after about four.
//
// Limits with several faults at once:
// - The leader lists at most 16 symptoms. If more members are sick, some may return too early and be excluded again.
// - With disks and two copies, a partition that was written during an exclusion has one current copy for
//   `return_patience`. If the member with this copy crashes meanwhile, the partition waits for that member.
// - After a crash, an excluded member may have a last copy. It then serves again, and requests over its broken link
//   wait until the copy has moved. They wait for the repair if the leader does not reach the member, or if a wrong MTU
//   keeps it from sending the copy.
// - If a member crashes while the disk of another voter is slow, the failover waits for about twenty syncs of this
//   disk. Three members have no majority if one crashes while the disk of another hangs.
// - Each link is judged separately. So when the whole network fails or returns, a minority of the members may seem to
//   be the cause, and be excluded for some seconds.
//
// No node relays messages around a broken link. That would keep both ends in service, but it needs a new protocol,
// makes the outcome of a write depend on two connections, and does not help with a disk.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include <dht/scheduler.h>
#include <dht/symptom.h>
#include <dht/types.h>

#include "leader/health/broken_links.h"
#include "leader/health/slow_disks.h"
#include "leader/leader_context.h"

namespace dht::cluster {

class Exclusions {
 public:
  explicit Exclusions(Duration lease) noexcept : lease_(lease), links_(lease) {}

  /// Continues the exclusions for broken links that `told`, the former leader's list, names and `map` marks as down.
  /// A link counts only when this leader has heard both ends, and until then the member would return.
  void inherit(const std::vector<Symptom>& told, const ClusterMap& map, Instant now);
  /// Follows the members' newest reports. Returns true if the leader may have to change the map. Call this regularly,
  /// but only while the leader holds its lease.
  bool update(const LeaderContext& at);

  bool contains(NodeId node) const { return excluded_.contains(node); }
  /// The excluded members that get no lease.
  std::set<NodeId> fenced() const;
  /// True if the member is excluded, and its partitions must move to other members.
  bool is_drained(NodeId node) const;
  /// True while the leader must keep `backup`, although `primary` has given it up: the fault may be the primary's.
  /// Otherwise both ends of a broken link would drop each other, and both would hold last copies.
  bool protects(NodeId backup, NodeId primary, Instant now) const;
  const BrokenLinks& links() const noexcept { return links_; }

  /// What each member is told. The list is short, so that heartbeats do not grow with the cluster.
  const std::vector<Symptom>& symptoms() const noexcept { return symptoms_; }
  std::uint64_t sync_median_ms() const noexcept { return sync_median_ms_; }
  std::uint32_t write_pressure() const noexcept { return write_pressure_; }

 private:
  struct Cause {
    NodeId peer{};  ///< the other end of a broken link; none for a disk
    bool is_confirmed = false;
  };
  using Culprits = std::map<NodeId, Cause>;

  struct Exclusion {
    NodeId peer{};
    std::uint64_t boot = 0;  ///< the excluded process, or zero until it is heard; a restart ends the exclusion
    Instant since{};
    Instant last_cause_at{};
    unsigned relapses = 0;
    bool is_fenced = false;
    bool is_drained = false;
    bool has_failed_over = false;  ///< each partition that had a usable backup has another primary
  };
  struct Former {
    Instant ended_at{};
    unsigned relapses = 0;
  };

  /// If the fault is general, returns only members that are down already.
  Culprits find_culprits(const SlowDisks& disks, const LeaderContext& at) const;
  /// Adds one end of each broken link to `culprits`. Stops when there are more than `most`.
  void cover_links(const LeaderContext& at, std::size_t most, Culprits& culprits) const;
  void exclude(const Culprits& culprits, const LeaderContext& at);
  void end_expired(const LeaderContext& at);
  /// True if the member has a slow disk that still works, and the minimum of copies cannot be reached without it.
  bool is_needed_for_minimum(NodeId node, const LeaderContext& at) const;
  void fence_or_drain(const LeaderContext& at);
  /// True for a living member that is not excluded.
  bool can_serve(NodeId node, const LeaderContext& at) const;
  /// The members that hold a partition of which the others have fewer usable copies than the minimum.
  std::set<NodeId> last_holders(const LeaderContext& at) const;
  void list_symptoms(const LeaderContext& at);

  Duration lease_;
  BrokenLinks links_;
  std::map<NodeId, Exclusion> excluded_;
  std::map<NodeId, Former> former_;
  std::vector<Symptom> symptoms_;
  std::uint64_t sync_median_ms_ = 0;
  std::uint32_t write_pressure_ = 0;
  Instant updated_at_{};
};

}  // namespace dht::cluster
