// BrokenLinks: the links that members report as broken, while both ends still reach the leader.
//
// A peer that has crashed or is paused answers no probe either, but it loses its lease anyway. So a report counts only
// if the leader has heard from the peer during the silence, and from the reporter after that.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <dht/scheduler.h>
#include <dht/symptom.h>
#include <dht/types.h>

#include "leader/leader_context.h"

namespace dht::cluster {

class BrokenLinks {
 public:
  struct Link {
    Symptom symptom{};  ///< `node` has reported it
    /// True if the report has lasted for a quarter of a lease. Until then it may be withdrawn, and other members'
    /// reports of the same fault may be missing.
    bool is_confirmed = false;
  };

  explicit BrokenLinks(Duration lease) noexcept : lease_(lease) {}

  /// Follows the members' newest reports.
  void update(const LeaderContext& at);

  /// The links that counted at the last `update`.
  const std::vector<Link>& links() const noexcept { return links_; }
  /// True if a link between the two members counts, whichever end has reported it.
  bool is_broken(NodeId one, NodeId other) const;
  /// True if such a link was first reported less than two leases ago. The leader may still exclude one of its ends.
  bool is_undecided(NodeId one, NodeId other, Instant now) const;

 private:
  struct Report {
    Instant since{};
    std::optional<Instant> peer_heard_at{};
  };
  using Ends = std::pair<NodeId, NodeId>;  ///< reporter and peer

  const Report* find(const Ends& ends) const;

  Duration lease_;
  std::map<Ends, Report> reports_;
  std::vector<Link> links_;
};

}  // namespace dht::cluster
