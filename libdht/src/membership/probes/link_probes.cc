#include "membership/probes/link_probes.h"

#include <algorithm>
#include <chrono>

#include "map/node_roles.h"

namespace dht::cluster {

namespace {
constexpr int kSmallAnswersForMtu = 2;
}  // namespace

void LinkProbes::on_tick(Duration elapsed, const std::vector<NodeId>& unresponsive, const std::set<NodeId>& excluded,
                         bool is_accused) {
  const ClusterMapPtr map = member_.map();
  const Instant now = member_.scheduler().now();
  const auto is_unresponsive = [&](NodeId peer) { return std::ranges::contains(unresponsive, peer); };
  if (is_returning_) survey();
  std::erase_if(links_, [&](const auto& item) {
    const auto& [peer, link] = item;
    const bool is_gone = !has_joined(*map, peer) || (is_down(*map, peer) && !excluded.contains(peer) && !is_returning_);
    return is_gone || (!link.is_broken && !link.is_surveyed && !link.is_in_flight && !is_unresponsive(peer));
  });
  close_stale_connections(*map);
  for (const NodeId peer : unresponsive)
    watch(peer);
  const auto misses_first_answer = [&](const auto& item) {
    return item.second.is_unanswered && item.second.silence == Duration{0} && is_unresponsive(item.first);
  };
  if (std::ranges::any_of(links_, misses_first_answer)) survey();
  bool has_broken_link = false;  // perhaps only to a peer that has crashed
  for (const auto& [peer, link] : links_) {
    has_broken_link = has_broken_link || link.is_broken;
    is_accused = is_accused || (link.is_broken && (link.has_small_answer || link.small_answers != 0));
  }
  for (auto& [peer, link] : links_) {
    const bool has_work = is_unresponsive(peer);
    const bool is_suspect = link.is_broken || link.is_surveyed || has_work;
    link.silence = is_suspect && link.is_unanswered ? link.silence + elapsed : Duration{0};
    // Without work, the second silent connection is that of the next probe. But if a link to a living peer is broken, a
    // false report can only decide which end is excluded, and a late one excludes the wrong end.
    const bool is_urgent = has_work || is_accused || (has_broken_link && !link.has_small_answer);
    Duration patience = member_.lease() / 2 + (is_urgent && !is_returning_ ? Duration{0} : member_.lease());
    // Nobody waits for this link, so its report must be there when the peer returns.
    if (is_returning_ && is_down(*map, peer)) patience = member_.lease() / 4;
    if (link.silence >= member_.lease()) link.has_succeeded = false;
    if (link.silence >= patience && !std::exchange(link.is_broken, true)) on_change_();
    if (is_suspect && !link.is_in_flight && now >= link.next_probe_at) probe(peer, link);
  }
}

/// An outage can end all connections to a peer without notice. A later probe on such a connection would then exclude
/// the member that has just returned.
void LinkProbes::close_stale_connections(const ClusterMap& map) {
  std::erase_if(connections_, [&](const auto& item) {
    const auto& [peer, address] = item;
    if (map.find(peer) == nullptr) return true;
    if (links_.contains(peer) || !is_down(map, peer)) return false;
    member_.transport().disconnect({.address = address});
    return true;
  });
}

void LinkProbes::clear() {
  links_.clear();
  for (const auto& [peer, address] : std::exchange(connections_, {}))
    member_.transport().disconnect({.address = address});
}

void LinkProbes::survey(NodeId peer) {
  const ClusterMapPtr map = member_.map();
  if (Link* link = watch(peer)) link->is_surveyed = true;
  // Each node begins with its neighbours, so that the probes of a large cluster are spread.
  const auto own =
      static_cast<std::size_t>(std::ranges::find(map->nodes, member_.id(), &NodeRecord::id) - map->nodes.begin());
  // Leave room for the links that have work.
  for (std::size_t i = 0; i < map->nodes.size() && links_.size() < kSmallCluster / 2; ++i) {
    const NodeId other = map->nodes[(own + i) % map->nodes.size()].id;
    if (Link* link = watch(other)) link->is_surveyed = true;
  }
}

bool LinkProbes::has_link_in_doubt() const {
  return std::ranges::any_of(links_, [map = member_.map()](const auto& item) {
    const auto& [peer, link] = item;
    return !link.is_broken && !link.has_succeeded && !is_down(*map, peer);
  });
}

LinkProbes::Link* LinkProbes::watch(NodeId peer) {
  // More links add little: a member with so many broken ones is the culprit anyway.
  const bool has_room = links_.size() < kSmallCluster || links_.contains(peer);
  const ClusterMapPtr map = member_.map();
  const bool may_run = is_returning_ ? has_joined(*map, peer) : is_member(map->find(peer));
  return has_room && peer != member_.id() && may_run ? &links_[peer] : nullptr;
}

void LinkProbes::probe(NodeId peer, Link& link) {
  link.probe = ++last_probe_;
  link.is_in_flight = link.is_unanswered = true;
  link.has_small_answer = false;
  const Peer as_member = member_.addresses().peer_of(*member_.map(), peer);
  wire::Call call = member_.make_call(wire::CallKind::hello);
  call.hello.wants_no_map = true;
  call.hello.wants_call_back = is_returning_ && !link.has_succeeded;
  const Duration timeout = member_.lease() * (call.hello.wants_call_back ? kLeasesForCallBack + 1 : 1);
  member_.calls().call(as_member, call, timeout,
                       [this, peer, number = link.probe](std::error_code error, const wire::Answer& answer) {
                         if (Link* still = find(peer, number)) still->has_small_answer = !error && !answer.error;
                         if (!error && !answer.error && answer.try_later) on_probed(peer, number, true);
                       });
  call.hello.is_padded = true;
  const Peer as_guest{.address = as_member.address};
  // A guest connection that no probe has opened may be from an outage, which has ended it without notice.
  if (connections_.insert_or_assign(peer, as_guest.address).second) member_.transport().disconnect(as_guest);
  member_.calls().call(as_guest, std::move(call), timeout,
                       [this, peer, as_guest, number = link.probe](std::error_code error, const wire::Answer& answer) {
                         if (error == Errc::stopped) return;
                         // TCP retransmits ever more rarely, so only a new connection sees a repair soon.
                         // And only a new one resolves an outdated name again.
                         if (error == Errc::outcome_unknown || (answer.hello.who && answer.hello.who != peer))
                           member_.transport().disconnect(as_guest);
                         on_probed(peer, number, !error && answer.hello.who == peer);
                       });
}

void LinkProbes::on_probed(NodeId peer, std::uint64_t probe, bool is_answered) {
  Link* link = find(peer, probe);
  if (link == nullptr) return;
  link->is_in_flight = false;
  link->small_answers = link->has_small_answer ? std::min(link->small_answers + 1, kSmallAnswersForMtu) : 0;
  link->has_succeeded = link->has_succeeded && is_answered;
  if (!is_answered) return;
  const bool was_broken = link->is_broken;
  const bool was_in_doubt = is_returning_ && has_link_in_doubt();
  *link = {.has_succeeded = true, .next_probe_at = member_.scheduler().now() + member_.lease() / 4};
  if (was_broken || (was_in_doubt && !has_link_in_doubt())) on_change_();
}

LinkProbes::Link* LinkProbes::find(NodeId peer, std::uint64_t probe) {
  const auto found = links_.find(peer);
  return found != links_.end() && found->second.probe == probe ? &found->second : nullptr;
}

void LinkProbes::add_symptoms(std::vector<Symptom>& symptoms) const {
  for (const auto& [peer, link] : links_) {
    if (!link.is_broken) continue;
    const auto silence_ms = static_cast<std::uint64_t>(link.silence / std::chrono::milliseconds(1));
    // A node that lacks CPU time answers a small frame on an open connection sooner than it accepts a new one.
    const bool is_mtu = link.small_answers == kSmallAnswersForMtu && link.silence >= member_.lease() * 3 / 2;
    const auto kind = is_mtu ? Symptom::Kind::small_frames_only : Symptom::Kind::broken_link;
    symptoms.push_back({kind, member_.id(), peer, silence_ms});
  }
}

}  // namespace dht::cluster
