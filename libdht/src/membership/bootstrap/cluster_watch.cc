#include "membership/bootstrap/cluster_watch.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "base/refusal_notice.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

/// How long another cluster must exist before the user is told: it may be about to join this one.
constexpr Duration kMergePatience = std::chrono::seconds(15);
constexpr const char* kKeepRecovered =
    " But if this cluster has force-removed the other nodes, keep this one, because deleted keys would return.";

}  // namespace

ClusterWatch::ClusterWatch(MembershipParts parts)
    : parts_(parts), member_(parts.member), may_return_(member_.has_past()) {}

std::optional<FoundMember> ClusterWatch::consider(const FoundPeers& peers, bool are_fresh) {
  const bool holds_lease = parts_.heartbeats.holds_lease();
  look_for_split_brain(peers, holds_lease);
  return holds_lease && !suspects_split_brain() ? look_for_other_origin(peers, are_fresh) : std::nullopt;
}

void ClusterWatch::reset() {
  end_split_brain();
  warn_of_other_origin({}, {});
}

void ClusterWatch::refuse_for(ClusterId table, const std::optional<Address>& address) {
  member_.store().keep_refusal(table);
  member_.set_misplaced(fmt::format(
      "{} with the table {}, but has another table, which is in use. All entries are kept. To merge them into that "
      "cluster, run 'dht join {}' at each node that says this, with --force unless it is the last one. To serve them "
      "here again, run 'dht recover --force' at each of these nodes instead.",
      base::kRefusalNotice, to_string(table), address ? to_string(*address) : "MEMBER"));
}

void ClusterWatch::add_to(MembershipView& view) const {
  const std::lock_guard lock(mutex_);
  view.other_cluster = other_cluster_;
  if (!outage_.empty()) view.outage = outage_;
}

void ClusterWatch::look_for_split_brain(const FoundPeers& peers, bool holds_lease) {
  const ClusterMapPtr own = member_.map();
  auto rivals = peers.members();
  std::erase_if(rivals, [&](const auto& item) { return judge(*item.second, peers) != ClusterVerdict::split_brain; });
  if (rivals.empty()) return end_split_brain();
  if (refuses_requests()) return;
  if (!holds_lease) return split_seen_at_.reset();
  if (!split_seen_at_) split_seen_at_ = member_.scheduler().now();
  // One sight is no proof: after a recovery, members of the former cluster hold their leases for up to a lease.
  const auto [address, rival] = std::ranges::max(rivals, {}, [](const auto& item) { return item.second->asked_at; });
  if (rival->asked_at < *split_seen_at_ + member_.lease()) return;
  const std::string outage = fmt::format(
      "Two clusters of one origin are running, so this node refuses requests: {} of size {}, to which this node "
      "belongs, and {} of size {} at {}. Both may have taken writes. Choose the cluster that goes on, and kill all "
      "nodes of the other one. Start these again only with empty data directories.",
      to_string(own->cluster), count_members(*own), to_string(rival->map->cluster), count_members(*rival->map),
      to_string(address));
  member_.log(LogLevel::error, outage);
  refuses_requests_.store(true, std::memory_order_release);
  const std::lock_guard lock(mutex_);
  outage_ = outage;
}

void ClusterWatch::end_split_brain() {
  split_seen_at_.reset();
  if (!refuses_requests()) return;
  {
    const std::lock_guard lock(mutex_);
    outage_.clear();
  }
  resumed_at_ns_.store(member_.scheduler().now().since_start.count(), std::memory_order_relaxed);
  refuses_requests_.store(false, std::memory_order_release);
  member_.log(LogLevel::info, "this node sees no second cluster of its origin any more, and takes requests again");
  member_.data().notify([](MembershipCallbacks& node) { node.on_lease(); });
}

ClusterVerdict ClusterWatch::judge(FoundPeer peer, const FoundPeers& peers) const {
  // Each member decides at its own time, but a cluster refuses as a whole.
  const auto has_refusing_member = [members = peers.members()](ClusterId cluster) {
    return std::ranges::any_of(members, [cluster](const FoundMember& member) {
      return member.second->is_refusing && member.second->map->cluster == cluster;
    });
  };
  peer.is_refusing = has_refusing_member(peer.map->cluster);
  const OwnCluster own{.self = member_.id(),
                       .map = member_.map(),
                       .use = parts_.heartbeats.table_use(),
                       .has_left = member_.store().has_left(),
                       .may_return = may_return_,
                       .seeds_digest = peers.digest(),
                       .has_refusing_member = has_refusing_member(member_.map()->cluster),
                       .tolerated = member_.store().tolerated()};
  return judge_cluster(own, peer, member_.former_members());
}

std::optional<FoundMember> ClusterWatch::look_for_other_origin(const FoundPeers& peers, bool are_fresh) {
  sees_others_move_ = false;
  std::string warning;
  Instant seen_at{};
  for (const FoundMember& other : peers.members()) {
    const ClusterVerdict verdict = judge(*other.second, peers);
    if (verdict == ClusterVerdict::ignore || verdict == ClusterVerdict::split_brain) continue;
    if (verdict == ClusterVerdict::join) {
      may_return_ = true;  // the join may end between its leave and its entry
      return other;
    }
    if (verdict == ClusterVerdict::stop && are_fresh && !member_.store().refused_for())
      refuse_for(other.second->map->table(), other.first);
    if (verdict == ClusterVerdict::ask_others) sees_others_move_ = true;
    warning = describe_other_origin(other, verdict == ClusterVerdict::report_leaver);
    seen_at = other.second->asked_at;
  }
  warn_of_other_origin(warning, seen_at);
  return std::nullopt;
}

std::string ClusterWatch::describe_other_origin(const FoundMember& other, bool is_leaver) const {
  const ClusterMapPtr own = member_.map();
  const auto& [address, peer] = other;
  const bool have_entries = peer->has_entries && parts_.heartbeats.cluster_has_entries();
  const std::string found = fmt::format(
      "There are two clusters{} at this node's seed addresses: {} of size {}, to which this node belongs, and {} of "
      "size {} at {}.",
      have_entries ? " with entries" : "", to_string(own->cluster), count_members(*own), to_string(peer->map->cluster),
      count_members(*peer->map), to_string(address));
  if (is_leaver) {
    return found +
           " That node has left its cluster, and serves an old copy. Stop it, or send POST /dht/join to it, with this "
           "node's address as the body. Do not let this node join it, because deleted keys would return.";
  }
  return fmt::format(
      "{} Choose the cluster that goes on, usually the larger one.{} Send POST /dht/join to each node of the other "
      "cluster, with a member's address as the body. If a key has two values, force=true keeps the newer one.",
      found, is_recovered(*own, member_.id()) ? kKeepRecovered : "");
}

/// An empty `warning` ends the present one. `seen_at` is when this node asked the other cluster.
void ClusterWatch::warn_of_other_origin(const std::string& warning, Instant seen_at) {
  if (warning.empty()) {
    other_seen_at_.reset();
  } else if (!other_seen_at_) {
    other_seen_at_ = seen_at;
  }
  if (other_seen_at_ && seen_at - *other_seen_at_ < kMergePatience) return;
  {
    const std::lock_guard lock(mutex_);
    if (std::exchange(other_cluster_, warning) == warning) return;
  }
  if (!warning.empty()) member_.log(LogLevel::warning, warning);
}

}  // namespace dht::cluster
