// DiskRelief: names the members whose syncs are far slower than those of the others, and takes work away from them.
// Such a member keeps its lease. exclusions.h deals with a disk that hangs.
//
// A member that stays slow hands its primaries over. The copies of such members move away in turn, and only while the
// fast members can hold all copies in as many zones. An idle disk may look fast, so each relapse lengthens the relief.
//
// A disk is slow if its usual wait for a sync is ten times that of the other members. After 10 s above 20 ms it gets a
// warning, and after 30 s above 100 ms the relief. The 30 s begin again while the member sends or receives copies,
// because a repair loads its disk. The relief ends when the disk has been fast for a minute. Each relapse within a day
// makes this time four times as long, up to 17 hours.
//
// Thread rule: that of the Leader.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "leader/leader_context.h"

namespace dht::cluster {

class DiskRelief {
 public:
  /// Continues the reliefs in `told`, the warnings of the former leader.
  DiskRelief(const std::vector<Warning>& told, Instant now);

  /// Follows the members' reports. Returns true if a relief begins or ends.
  bool update(const LeaderContext& at);
  /// Sets `TrackedMember::relief`, before the moves of the map `next` are planned. `lacks_room` says that copies wait
  /// for room.
  void apply(const LeaderContext& at, const ClusterMap& next, bool lacks_room);
  std::vector<Warning> warnings(const LeaderContext& at) const;

 private:
  struct Disk {
    Warning warning{};  ///< `count` is the number of reliefs so far, and `duration_ms` zero while the disk is fast
    Instant last_slow{};
    std::optional<Instant> noticed_since{};
    std::optional<Instant> slow_since{};
    bool is_relieved = false;
    bool has_had_turn = false;  ///< its copies move, or have moved
    bool lacks_room = false;    ///< the other members cannot take the copies during this relief
  };

  void measure(const LeaderContext& at);

  std::map<NodeId, Disk> disks_;
};

}  // namespace dht::cluster
