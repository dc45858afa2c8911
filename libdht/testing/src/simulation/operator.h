// Operator gives up members that are down, and so accepts the loss of entries that only they had. It recovers the
// cluster by force if a majority of its voters is gone for good.
//
// Thread rule: that of the timeline; none of it is called from inside a node's handlers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "dice.h"
#include "lifecycle.h"
#include "losses.h"
#include "operation_recorder.h"
#include "trace.h"

namespace dht::testing::simulation {

class Operator {
 public:
  /// `lease`: of the home cluster.
  Operator(OperationRecorder& recorder, Lifecycle& lifecycle, Losses& losses, const Trace& trace, Duration lease,
           std::uint64_t seed)
      : recorder_(recorder), lifecycle_(lifecycle), losses_(losses), trace_(trace), lease_(lease), dice_(seed) {}

  /// Gives up one or all of the members that are down, whether they run or not. Returns false if there is none.
  bool give_up_any();
  /// Gives up all members that are down and do not run in the home cluster, unless they are being given up already.
  void give_up_dead();
  /// Sets random numbers of copies, with at least this minimum. Returns false if no member can be asked.
  bool change_copies(std::uint32_t least_minimum);
  /// Lowers the minimum of copies if too few nodes are left for it.
  void fit_minimum();
  /// If a member has long had no lease, and knows no address of a serving member, tells it an address that it lacks.
  void guide_lost();
  /// Takes each new map of the home cluster.
  void learn(const ClusterMap& map) { recoveries_ = std::max(recoveries_, map.former.size()); }
  /// Recovers the cluster by force if for a long time no member has served, or the map has not changed although it
  /// should. Call this repeatedly.
  void recover_if_lost();

 private:
  std::vector<NodeRecord> down();
  /// Gives up all `nodes` in one command, since one may have an old copy of another's entries.
  bool give_up(const std::vector<NodeRecord>& nodes);
  bool set_copies(CopyCounts counts);

  OperationRecorder& recorder_;
  Lifecycle& lifecycle_;
  Losses& losses_;
  const Trace& trace_;
  const Duration lease_;
  Dice dice_;
  std::set<NodeId> asked_;  ///< members that are being given up
  bool is_recovering_ = false;
  bool is_fitting_minimum_ = false;
  std::optional<Instant> unserved_since_;
  Revision last_revision_ = 0;
  Instant last_change_{};
  /// By place: the incarnation that was seen without a lease, and since when.
  std::map<std::size_t, std::pair<unsigned, Instant>> lost_since_;
  /// The number of recoveries in the newest map ever seen. A member that does not know the last recovery will hear of
  /// it from the others, and must not be recovered itself.
  std::size_t recoveries_ = 0;
};

}  // namespace dht::testing::simulation
