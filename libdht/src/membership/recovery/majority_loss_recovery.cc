#include "membership/recovery/majority_loss_recovery.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/error.h>

#include "agreement/quorum.h"
#include "base/random_id.h"
#include "lease/rules.h"
#include "map/map_change.h"

namespace dht::cluster {
namespace {

/// A member counts as lost if it is silent for this time, or for the length of a lease if that is longer.
constexpr Duration kSurvey = std::chrono::seconds(1);
/// After this many lease lengths without a leader, a node follows its cluster to a new id.
constexpr int kPatience = 3;

}  // namespace

MajorityLossRecovery::MajorityLossRecovery(MembershipParts parts)
    : parts_(parts), member_(parts.member), began_(parts.member.scheduler().now()) {}

void MajorityLossRecovery::start(StatusHandler done) {
  done_ = std::move(done);
  obstacle_.clear();
  survivors_ = {member_.id()};
  newest_ = member_.map();
  asked_at_ = newest_->revision;
  consider(parts_.voter.accepted_map());
  std::vector<NodeRecord> others(newest_->nodes.begin(), newest_->nodes.end());
  std::erase_if(others,
                [this](const NodeRecord& node) { return node.id == member_.id() || node.state == NodeState::joining; });
  outstanding_ = others.size() + 1;
  for (const NodeRecord& node : others) {
    member_.calls().call(
        Peer{.address = member_.peer_of(*newest_, node.id).address}, member_.make_call(wire::CallKind::hello),
        std::max(kSurvey, member_.lease()),
        [this, node](std::error_code error, const wire::Answer& answer) { on_word(node, error, answer); });
  }
  member_.later({}, [this] { on_word({}, Errc::unreachable, {}); });
}

void MajorityLossRecovery::on_word(const NodeRecord& from, std::error_code error, const wire::Answer& answer) {
  if (!done_) return;
  if (error == Errc::stopped) return std::exchange(done_, nullptr)({error, "the node is being stopped"});
  const ClusterId own = member_.map()->cluster;
  const bool is_replaced = !answer.is_forked && member_.rollbacks().lacks(answer.remembered);
  if ((!error || is_replaced) && answer.map && answer.map->is_or_was(own)) {
    survivors_.insert(answer.who);
    if (answer.map->cluster != own) {
      obstacle_ = fmt::format("the cluster was recovered already, at {}: this node follows by itself", from.name);
    } else if (answer.holds_lease && !parts_.leader.is_leading()) {
      obstacle_ = fmt::format("{} holds a lease, so a majority of the voters runs", from.name);
    } else if (member_.rollbacks().lacks(answer.remembered)) {
      obstacle_ =
          fmt::format("the directory of this node is an old copy; recover the cluster at {} instead", from.name);
    }
    // Refuse if another node is recovering the cluster, too: the two nodes would make two clusters. Compare
    // `answer.who`, not `from.id`: `from` may be this node under a former id, and then this node has answered itself.
    if (answer.recovers && answer.who != member_.id()) {
      obstacle_ =
          fmt::format("{} was asked to recover at the same time; send the request again, to one node only", from.name);
    }
    consider(answer.map);
    if (answer.reply) consider(answer.reply->map);
  }
  if (--outstanding_ == 0) decide();
}

/// Keeps `map` if it is the newest so far, even if a voter has only accepted it: nodes may have acted on it.
void MajorityLossRecovery::consider(const ClusterMapPtr& map) {
  if (map && is_newer(*map, *newest_)) newest_ = map;
}

void MajorityLossRecovery::decide() {
  StatusHandler done = std::exchange(done_, nullptr);
  const NodeRecord* self = newest_->find(member_.id());
  if (obstacle_.empty() && member_.map()->revision > asked_at_)
    obstacle_ = "the cluster has changed meanwhile, so it has a leader";
  if (obstacle_.empty() && (self == nullptr || self->state == NodeState::joining))
    obstacle_ = "this node is not a member of its cluster; recover the cluster at another node";
  // During a change of voters, a majority of the old voters and a majority of the new voters are needed.
  const bool is_majority =
      agreement::is_quorum(*newest_, survivors_) && agreement::is_quorum(*member_.map(), survivors_);
  if (obstacle_.empty() && is_majority) {
    obstacle_ =
        "a majority of the voters answers, and elects a leader within seconds. If no leader is elected, tell each node "
        "the addresses of the others (join)";
  }
  if (!obstacle_.empty()) return done({Errc::conflict, obstacle_ + "; nothing was changed"});
  recover_from(*newest_, std::move(done));
}

void MajorityLossRecovery::recover_from(const ClusterMap& base, StatusHandler done) {
  const auto cluster = base::random_id<ClusterId>(member_.scheduler());
  const auto map =
      std::make_shared<const ClusterMap>(recover_cluster(base, cluster, member_.id(), member_.scheduler().wall_ms()));
  is_founding_ = true;
  go_on_in(parts_, {member_.id(), map, agreement::founder_of(map)}, [this, map, done = std::move(done)]() mutable {
    is_founding_ = false;
    parts_.leader.begin_leading(map, lease::length_of(map->settings));
    done({});
  });
}

bool MajorityLossRecovery::should_follow(const ClusterMap& map) const {
  const ClusterMapPtr own = member_.map();
  const Instant now = member_.scheduler().now();
  if (map.cluster == own->cluster || !map.is_or_was(own->cluster)) return false;
  const Instant heard = std::max(began_, member_.leader_heard(own->cluster));
  return !is_following_ && !done_ && !member_.target() && now - heard > kPatience * member_.lease();
}

bool MajorityLossRecovery::names_missing_partitions(const ClusterMap& map) const {
  const NodeId self = member_.id();
  const SharedList<PartitionRecord>& known = member_.map()->partitions;
  return !std::equal(known.begin(), known.end(), map.partitions.begin(), map.partitions.end(),
                     [self](const PartitionRecord& ours, const PartitionRecord& theirs) {
                       // A learner's copy is complete only if this learner has then become the primary.
                       const bool has_learned = ours.has_learner(self) && is_recovered_after(theirs, ours);
                       return theirs.primary != self || ours.is_held_by(self) || has_learned;
                     });
}

void MajorityLossRecovery::follow(const ClusterMapPtr& map) {
  is_following_ = true;
  go_on_in(parts_, {member_.id(), map, agreement::newcomer_to(*map)}, [this, map] {
    is_following_ = false;
    member_.log(LogLevel::warning,
                fmt::format("the cluster was recovered by force at {}: this node follows, with its copies",
                            map->find(map->leader)->name));
    parts_.heartbeats.send_soon();
  });
}

}  // namespace dht::cluster
