#include "agreement/operation.h"

#include <algorithm>
#include <utility>

namespace dht::agreement {

RegisterOperation::RegisterOperation(bool election, PaxosRound::Change change, Handler handler)
    : election_(election), change_(std::move(change)), handler_(std::move(handler)) {}

void RegisterOperation::on_proposed(const ClusterMapPtr& map) {
  if (proposed_.empty() || proposed_.back() != map) proposed_.push_back(map);
}

bool RegisterOperation::has_succeeded(const ClusterMap& newest) const {
  return std::any_of(proposed_.begin(), proposed_.end(), [&](const ClusterMapPtr& map) { return *map == newest; });
}

RegisterOutcome RegisterOperation::settled(const ClusterMapPtr& newest) const {
  if (has_succeeded(*newest)) return {.newest = newest, .confirmed_ms_ago = 0};
  if (is_read()) return {.newest = newest};
  return {.error = may_be_chosen_before_or_after(*newest) ? Errc::outcome_unknown : Errc::conflict, .newest = newest};
}

RegisterOutcome RegisterOperation::given_up(const ClusterMapPtr& known, Errc reason) const {
  if (has_succeeded(*known)) return {.newest = known, .confirmed_ms_ago = 0};
  return {.error = may_be_chosen_before_or_after(*known) ? Errc::outcome_unknown : reason};
}

/// True if a proposed map may have been chosen before `newest`, or may be chosen later. This is impossible for a map
/// with the same revision as `newest`, because only one map of each revision is chosen.
bool RegisterOperation::may_be_chosen_before_or_after(const ClusterMap& newest) const {
  return std::any_of(proposed_.begin(), proposed_.end(),
                     [&](const ClusterMapPtr& map) { return map->revision != newest.revision; });
}

}  // namespace dht::agreement
