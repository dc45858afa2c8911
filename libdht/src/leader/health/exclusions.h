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
