#include "membership/join/peer_search.h"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "map/node_roles.h"

namespace dht::cluster {
namespace {

/// For the look-up of a name, and for each of its addresses, of which some may belong to machines that are gone.
constexpr Duration kAddressPatience = std::chrono::seconds(3);

/// True if a node other than `self` has answered with a map. `own` is the map of `self`.
bool shows_cluster(const Greeting& greeting, const ClusterMap& own, NodeId self) {
  return greeting.map() && (greeting.map()->cluster != own.cluster || !is_alone(own, self));
}

FoundCluster find_cluster(const std::vector<Greeting>& greetings, const ClusterMapPtr& own, NodeId self) {
  FoundCluster result;
  for (const Greeting& greeting : greetings) {
    const ClusterMapPtr map = greeting.map();
    if (!map) {
      if (!greeting.error && greeting.answer.hello.seeker && !greeting.answer.hello.has_seeds)
        result.is_undecided = true;
      if (!result.unreached.empty()) result.unreached += "; ";
      result.unreached += fmt::format("{}: {}", to_string(greeting.address), greeting.fault());
    } else if (map->cluster == own->cluster) {
      const bool is_newest = !result.home || is_newer(*map, *result.home);
      if (is_newest && shows_cluster(greeting, *own, self)) result.home = map;
    } else if (own->is_or_was(map->cluster)) {
      // The peer is in this node's cluster, but does not know yet that a forced recovery has given it a new id.
      if (!result.home) result.home = own;
    } else if (!result.cluster || is_preferred(*map, *result.cluster)) {
      result.cluster = map;
      result.peer = greeting.answer.hello.who;
      result.has_left = greeting.answer.hello.has_left;
      result.holds_lease = greeting.answer.hello.holds_lease;
      result.is_busy = greeting.answer.try_later;
    }
  }
  return result;
}

}  // namespace

bool is_preferred(const ClusterMap& cluster, const ClusterMap& over) noexcept {
  if (cluster.nodes.size() != over.nodes.size()) return cluster.nodes.size() > over.nodes.size();
  return cluster.cluster < over.cluster;
}

Task<FoundCluster> PeerSearch::run(std::vector<NamedAddress> peers, JoinGoal goal) {
  peers_ = std::move(peers);
  greetings_.clear();
  address_greetings_.clear();
  greet_next_peer(goal);
  while (goal != JoinGoal::one_peer && greetings_.size() < peers_.size())
    greet_next_peer(goal);
  co_await survey_.done();
  greetings_.insert(greetings_.end(), address_greetings_.begin(), address_greetings_.end());
  co_return find_cluster(std::exchange(greetings_, {}), member_.map(), member_.id());
}

void PeerSearch::greet_next_peer(JoinGoal goal) {
  const std::size_t index = greetings_.size();
  greetings_.emplace_back();
  survey_.greet(peers_[index].address, member_.options().step_timeout, [this, index, goal](const Greeting& greeting) {
    if (greeting.map()) member_.addresses().note_address(greeting.answer.hello.who, greeting.address);
    greetings_[index] = greeting;
    // If one peer is enough, ask the peers one after the other: the first that answers decides.
    if (goal == JoinGoal::one_peer && shows_cluster(greeting, *member_.map(), member_.id())) return;
    greet_addresses_of(greeting.address);
    if (greetings_.size() < peers_.size()) greet_next_peer(goal);
  });
}

void PeerSearch::greet_addresses_of(const Address& name) {
  const auto on_resolved = [this](std::error_code, const std::vector<Address>& addresses) {
    if (!are_several_nodes(addresses)) return;
    for (const Address& address : addresses) {
      member_.identity().confinement.release(address);
      survey_.greet(address, kAddressPatience, [this](const Greeting& greeting) {
        if (greeting.map()) member_.addresses().note_address(greeting.answer.hello.who, greeting.address);
        address_greetings_.push_back(greeting);
      });
    }
  };
  survey_.resolve(name, on_resolved, kAddressPatience);
}

}  // namespace dht::cluster
