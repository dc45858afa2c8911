// MemberTracker: what the leader knows about each node in the map, besides the map itself and the node's lease
// (lease/lease_table.h). A new leader begins with empty records, because nodes repeat their reports and calls.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/membership.h>
#include <dht/scheduler.h>

#include "leader/room_doubt.h"
#include "wire/report.h"

namespace dht::cluster {

struct TrackedMember {
  /// A request of a member that will soon stop; see step_aside.h.
  struct PlannedRestart {
    std::uint64_t boot = 0;  ///< identifies the process that asks
    Instant last_progress{};
    std::uint64_t sent_bytes = 0;  ///< by the primaries of the partitions that need the member
    std::size_t needed_for = 0;    ///< the number of these partitions
    Instant last{};
  };
  /// The absence of a durable member that may return with its copies; see absence.h.
  struct Absence {
    Instant since{};
    bool was_down = false;               ///< the map has listed the member as down; it is back when it is active again
    std::set<PartitionId> partitions{};  ///< the partitions from which the member was removed
  };

  /// The request of a damaged member to replace its directory; see replacements.h.
  struct Replacement {
    Instant until{Duration::min()};  ///< the request ends then, unless the member repeats it
    std::string obstacle{};
  };

  // What the node reports.
  NodeReport report{};
  std::optional<Revision> reported_at{};  ///< revision of the node's map at its last report; nullopt before the first
  std::optional<NodeRecord> moved_to{};   ///< the name and address that the node reports, if they differ from the map
  std::uint16_t protocol = 0;             ///< the newest version that the node speaks; zero before its first heartbeat
  bool keeps_protocol = false;
  bool skips_syncs = false;
  bool is_returning = false;  ///< see `wire::Call::is_returning`
  std::vector<wire::EligibleCopies> eligible_copies{};
  RoomDoubt room_doubt{};
  Instant reported_time{Duration::min()};      ///< when the last report came
  std::uint64_t wall_ms = 0;                   ///< the node's wall clock in that report
  std::optional<Instant> suspect_since{};      ///< when the member first reported its suspect copies
  Revision suspect_since_revision = 0;         ///< of the leader's map at that time
  Instant differences_since{Duration::min()};  ///< when `report.differences` has last changed

  // Which map the node has.
  Revision acknowledged = 0;
  std::optional<Instant> map_sent{};
  /// The map revision that made the node a member. It is reset when the node acknowledges that map: until then the node
  /// may not know that it is a member, and may refuse partitions. It is not set for nodes that were members before this
  /// leader began.
  std::optional<Revision> joined_at{};
  /// The map revision that made a durable member active again. Reports made with an older map may not list all old
  /// copies.
  std::optional<Revision> returned_at{};
  /// For a durable member: the leader's first map, until the member has reported with it. The member may just have
  /// returned with old copies.
  std::optional<Revision> awaited_report{};
  /// For a member that keeps old copies: the partitions that it has lost since its last report, each with the revision
  /// of the map that took it. The member keeps these copies, too, but its report does not list them yet.
  std::map<PartitionId, Revision> released_at{};

  // For a node that stops or leaves.
  bool is_draining = false;                 ///< as of the last tick: it is about to stop, excluded or damaged
  std::optional<bool> leave_checks_room{};  ///< empty until the node asks this leader for its leave
  std::optional<PlannedRestart> step_aside{};
  std::optional<Absence> absence{};
  Replacement replacement{};
  Warning::Relief relief = Warning::Relief::none;  ///< see disk_relief.h
  std::optional<std::uint64_t> bytes_at_leave{};   ///< how many bytes the node held when it asked to leave

  /// Notes that the node has the map of `revision`. Returns true if this map tells the node that it is a member.
  bool acknowledge(Revision revision);
  /// Takes only the symptoms from the report of a member that is down. They decide whether the member may return.
  void take_symptoms(const NodeReport& newer);
  /// The node's report about the partition, or null.
  const PartitionReport* find(PartitionId partition) const;
  bool is_damaged() const noexcept { return !report.damage.empty(); }
  /// True if the member gets no copies, but keeps each of its copies until another member has replaced it.
  bool sheds_copies() const noexcept { return is_damaged() || relief == Warning::Relief::copies; }
  bool asks_for_replacement(Instant now) const noexcept { return now < replacement.until; }
  bool has_hole(PartitionId partition) const;
  /// True if this member has scrubbed its copies since the damage of `damaged` was found, and they are whole.
  bool is_verified_for(const TrackedMember& damaged) const;
  const RetainedCopy* find_old_copy(PartitionId partition) const;
  /// The position of the node's old copy of the partition; nullopt if the node has no old copy.
  std::optional<ReplicaPosition> old_copy(PartitionId partition) const;
  /// True if the node's report lists the old copies that it had at `revision`, or later ones.
  bool has_reported_since(Revision revision) const noexcept { return !returned_at && reported_at >= revision; }
  /// True if the node may hold copies of entries of the cluster `of`, or if the node has not reported yet.
  bool may_hold_copies(ClusterId of) const;
};

/// Also compares the names, zones and metadata.
bool has_same_address(const NodeRecord& a, const NodeRecord& b);

class MemberTracker {
 public:
  MemberTracker(NodeId self, const ClusterMap& map);

  /// The node's record, or an empty one if the map does not list the node.
  const TrackedMember& of(NodeId node) const;
  /// The node's record, or null if the map does not list the node.
  TrackedMember* find(NodeId node);
  std::map<NodeId, TrackedMember>& all() noexcept { return records_; }
  const std::map<NodeId, TrackedMember>& all() const noexcept { return records_; }
  /// Updates the records to a newer map; `before` is the previous map. Drops the records of nodes that left the map.
  void adopt(const ClusterMap& before, const ClusterMap& map);

  /// Stores the member's newer report, which it has made with the map of `revision`. Returns true if it is the first
  /// report, has news about partitions, old copies, differences or the weight, or says that the member has become full.
  bool take_report(TrackedMember& member, NodeReport report, Revision revision);
  bool have_reported(const std::vector<NodeId>& nodes) const {
    return std::ranges::all_of(nodes, [this](NodeId node) { return of(node).reported_at.has_value(); });
  }
  /// The members with a copy that differs from two equal ones, by the last reports of all members. An outlier keeps its
  /// copies. But it is a primary only where no other member can be, so that neither clients nor new copies get them.
  const std::set<NodeId>& outliers() const noexcept { return outliers_; }
  /// True if `backup` is an outlier, and `primary` is not.
  bool is_worse(NodeId backup, NodeId primary) const {
    return outliers_.contains(backup) && !outliers_.contains(primary);
  }
  /// True if a member reports that `node` has followed another chain of maps.
  bool is_forked(NodeId node) const;
  /// The number of entries of all members except `node`.
  std::uint64_t entries_besides(NodeId node) const { return entries_ - of(node).report.statistics.entries; }
  std::uint64_t expiring_besides(NodeId node) const { return expiring_ - expiring_in(of(node).report); }
  /// The `eviction_ppm` of the members that must evict and are backups of `primary`. `map` is the last adopted map.
  wire::NodeNumbers evicting_backups(NodeId primary, const ClusterMap& map);

  /// The primaries' reports about the present epochs, by partition. Valid until the next report.
  std::map<PartitionId, const PartitionReport*> reports_of_primaries(const ClusterMap& map) const;
  /// A backup that takes no more changes in the present epoch, because its primary is down.
  struct SealedBackup {
    NodeId backup{};
    ReplicaPosition at{};
  };
  /// The backups that are sealed in the present epoch, by partition. A suspect copy must not win a failover.
  std::map<PartitionId, std::vector<SealedBackup>> sealed_backups(const ClusterMap& map) const;
  struct LocatedCopy {
    NodeId node{};
    ReplicaPosition at{};
  };
  /// Of the members that are not down; nullopt if they have no old copy of the partition.
  std::optional<LocatedCopy> newest_old_copy(PartitionId partition, const ClusterMap& map) const;

 private:
  static std::uint64_t expiring_in(const NodeReport& report) noexcept {
    return std::min(report.usage.expiring_entries, report.statistics.entries);
  }
  void count_entries(const ClusterMap& map);
  void collect_outliers();
  void follow(const NodeRecord* before, const NodeRecord& node, Revision revision);

  NodeId self_;
  std::map<NodeId, TrackedMember> records_;
  std::set<NodeId> outliers_;
  std::uint64_t entries_ = 0;   ///< the number of entries, summed over all reports
  std::uint64_t expiring_ = 0;  ///< how many of `entries_` have an expiry
  /// By primary: the backups of its partitions. Made when it is first needed after a new map.
  std::map<NodeId, std::set<NodeId>> backups_of_;
};

}  // namespace dht::cluster
