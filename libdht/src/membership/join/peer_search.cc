#include "membership/join/peer_search.h"

#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "map/node_roles.h"

namespace dht::cluster {

std::string why_silent(std::error_code error) {
  if (error == Errc::unreachable) return "no dht node answers there";
  if (error == Errc::outcome_unknown) return "it has not answered in time";
  if (error == Errc::incompatible) return "the node uses another version of the protocol";
  if (error == Errc::access_denied) return "the cluster secret or TLS does not fit, as this node's log explains";
  return error.message();
}

bool is_preferred(const ClusterMap& cluster, const ClusterMap& over) noexcept {
  if (cluster.nodes.size() != over.nodes.size()) return cluster.nodes.size() > over.nodes.size();
  return cluster.cluster < over.cluster;
}

void PeerSearch::start(const std::vector<NamedAddress>& peers, JoinGoal goal, Handler handler) {
  peers_ = peers;
  goal_ = goal;
  greetings_.assign(peers.size(), {});
  handler_ = std::move(handler);
  // If one peer is enough, ask the peers one after the other: the first that answers decides.
  outstanding_ = goal == JoinGoal::one_peer ? 1 : peers.size();
  for (std::size_t index = 0; index < outstanding_; ++index)
    greet(index);
}

void PeerSearch::greet(std::size_t index) {
  member_.calls().call(
      Peer{.address = peers_[index].address}, member_.make_call(wire::CallKind::hello), member_.options().step_timeout,
      [this, index](std::error_code error, const wire::Answer& answer) { on_greeted(index, error, answer); });
}

void PeerSearch::on_greeted(std::size_t index, std::error_code error, const wire::Answer& answer) {
  if (!handler_) return;
  if (error == Errc::stopped) return finish(error);
  Greeting& greeting = greetings_[index];
  if (error || answer.error || !answer.map) {
    greeting.failure = error ? why_silent(error) : answer.seeker ? "the node has no cluster yet" : answer.message;
  } else {
    member_.note_address(answer.who, peers_[index].address);
    greeting = {.peer = answer.who, .map = answer.map, .is_busy = answer.try_later, .failure = {}};
  }
  const bool decides = greeting.map && !is_self(*greeting.map);
  if (goal_ == JoinGoal::one_peer && !decides && index + 1 < peers_.size()) return greet(index + 1);
  if (--outstanding_ == 0) finish({});
}

bool PeerSearch::is_self(const ClusterMap& map) const {
  const ClusterMapPtr own = member_.map();
  return map.cluster == own->cluster && is_alone(*own, member_.id());
}

void PeerSearch::finish(std::error_code error) {
  Result result;
  const ClusterMapPtr own = member_.map();
  for (std::size_t i = 0; i < greetings_.size(); ++i) {
    const Greeting& greeting = greetings_[i];
    if (!greeting.map) {
      if (greeting.failure.empty()) continue;
      if (!result.unreached.empty()) result.unreached += "; ";
      result.unreached += fmt::format("{}: {}", to_string(peers_[i].address), greeting.failure);
    } else if (own->is_or_was(greeting.map->cluster) && greeting.map->cluster != own->cluster) {
      // The peer is in this node's cluster, but does not know yet that a forced recovery has given it a new id.
      if (!result.home) result.home = own;
    } else if (greeting.map->cluster == own->cluster) {
      const bool is_newest = !result.home || is_newer(*greeting.map, *result.home);
      if (is_newest && !is_self(*greeting.map)) result.home = greeting.map;
    } else if (!result.cluster || is_preferred(*greeting.map, *result.cluster)) {
      result.cluster = greeting.map;
      result.peer = greeting.peer;
      result.is_busy = greeting.is_busy;
    }
  }
  std::exchange(handler_, nullptr)(error, std::move(result));
}

}  // namespace dht::cluster
