#include "membership/bootstrap/found_peers.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/sip_hash.h"
#include "map/node_roles.h"
#include "membership/context/address_book.h"
#include "membership/join/peer_search.h"

namespace dht::cluster {

std::optional<FoundPeer> to_found_peer(const wire::Answer& answer, Instant asked_at) {
  const bool is_seeker = answer.hello.seeker && is_valid_name(answer.hello.seeker->name) && answer.hello.seeker->id &&
                         answer.hello.seeker->id == answer.hello.who;
  if (answer.error || (!answer.map && !is_seeker)) return std::nullopt;
  return FoundPeer{.node = answer.hello.who,
                   .seeker = answer.map ? std::nullopt : answer.hello.seeker,
                   .map = answer.map,
                   .accepted = answer.reply ? answer.reply->map : nullptr,
                   .holds_lease = answer.map && answer.hello.holds_lease,
                   .has_entries = answer.hello.has_entries || answer.hello.serves_old_copy,
                   .recovers = answer.hello.recovers,
                   .is_joining = answer.try_later,
                   .has_left = answer.hello.has_left,
                   .use = answer.hello.has_entries ? TableUse::used : answer.use.value_or(TableUse::unknown),
                   .asked_at = asked_at,
                   .allowed_protocol = std::max(answer.hello.allowed_protocol, kCopiesProtocol),
                   .seeds_digest = answer.hello.seeds_digest,
                   .is_refusing = answer.hello.is_refusing};
}

FoundPeers::FoundPeers(const NodeRecord& self, const std::vector<NamedAddress>& list, std::uint32_t expected)
    : self_(self.id), expected_(expected), met_{{self.id, self}} {
  for (const NamedAddress& peer : list)
    names_.try_emplace(peer.address, Name{.fault = "not resolved yet"});
}

std::vector<Address> FoundPeers::names() const {
  std::vector<Address> names;
  for (const auto& [name, found] : names_)
    names.push_back(name);
  return names;
}

std::set<Address> FoundPeers::addresses() const {
  std::set<Address> addresses;
  for (const auto& [address, place] : places_)
    addresses.insert(address);
  for (const auto& [address, caller] : callers_)
    addresses.insert(address);
  return addresses;
}

void FoundPeers::on_resolved(const Address& name, std::vector<Address> addresses, std::string fault) {
  const Name resolved{.addresses = {addresses.begin(), addresses.end()}, .fault = std::move(fault)};
  if (std::exchange(names_[name], resolved).addresses == resolved.addresses) return;
  std::map<Address, AddressResult> places;
  for (const auto& [other, found] : names_) {
    for (const Address& address : found.addresses) {
      const auto known = places_.find(address);
      if (known != places_.end()) places.try_emplace(address, known->second);
      places.try_emplace(address);
    }
  }
  places_ = std::move(places);
}

void FoundPeers::on_answer(const Address& address, FoundPeer peer) {
  if (!peer.map) callers_.erase(address);
  if (const auto caller = callers_.find(address); caller != callers_.end()) caller->second.peer = peer;
  const auto place = places_.find(address);
  if (place == places_.end()) return;
  if (peer.seeker) met_[peer.node] = *peer.seeker;
  place->second = {.peer = std::move(peer), .fault = {}};
}

void FoundPeers::on_silence(const Address& address, std::string fault) {
  callers_.erase(address);
  const auto place = places_.find(address);
  if (place != places_.end()) place->second = {.fault = std::move(fault)};
}

void FoundPeers::forget_answers() {
  for (auto& [address, place] : places_)
    place = {};
  callers_.clear();
}

bool FoundPeers::add_caller(const NodeRecord& caller, Instant now) {
  constexpr std::size_t kMostCallers = 3;
  if (const auto known = callers_.find(caller.address); known != callers_.end()) known->second.called_at = now;
  const bool is_at_seed = is_seed(caller.address) || std::ranges::any_of(places_, [&](const auto& item) {
                            return item.second.peer && item.second.peer->node == caller.id;
                          });
  return !is_at_seed && callers_.size() < kMostCallers && callers_.try_emplace(caller.address, Caller{now}).second;
}

void FoundPeers::forget_old_callers(ClusterId own, Instant now) {
  // A cached name may lead a stranger here for a while.
  constexpr Duration kLongestPauseOfCaller = std::chrono::seconds(25);
  std::erase_if(callers_, [&](const auto& item) {
    const auto& [called_at, peer] = item.second;
    return (peer && peer->map->cluster == own) || now - called_at > kLongestPauseOfCaller;
  });
}

std::uint64_t FoundPeers::digest() const {
  std::uint64_t digest = 0;
  for (const auto& [name, found] : names_)
    digest = base::sip_hash(digest, name.port, name.host);
  return digest | 1U;
}

bool FoundPeers::has_member_at(const Address& address, const ClusterMap& map) const {
  const auto place = places_.find(address);
  return place != places_.end() && place->second.peer && is_member(map.find(place->second.peer->node));
}

std::vector<Address> FoundPeers::names_without_member(const ClusterMap& map) const {
  const auto has_member = [&](const Address& address) { return has_member_at(address, map); };
  std::vector<Address> names;
  for (const auto& [name, found] : names_) {
    // A node may listen on only one of its IPv4 and IPv6 addresses.
    const bool is_taken = are_several_nodes({found.addresses.begin(), found.addresses.end()})
                              ? std::ranges::all_of(found.addresses, has_member)
                              : std::ranges::any_of(found.addresses, has_member);
    if (!is_taken) names.push_back(name);
  }
  return names;
}

std::set<Address> FoundPeers::twins(const std::set<Address>& reached) const {
  std::set<Address> twins;
  for (const auto& [name, known] : names_) {
    std::set<Address> families[2];
    std::size_t answering[2]{};
    for (const Address& address : known.addresses) {
      const bool is_ipv6 = address.host.find(':') != std::string::npos;
      families[is_ipv6].insert(address);
      answering[is_ipv6] += reached.contains(address) ? 1 : 0;
    }
    if (families[0].empty() || families[1].empty()) continue;
    const bool keeps_ipv6 =
        answering[0] == answering[1] ? families[1].size() < families[0].size() : answering[1] > answering[0];
    twins.merge(families[keeps_ipv6 ? 0 : 1]);
  }
  return twins;
}

std::size_t FoundPeers::remove_twins(std::set<Address>& reached) const {
  const std::set<Address> uncounted = twins(reached);
  std::erase_if(reached, [&](const Address& address) { return uncounted.contains(address); });
  return places_.size() - uncounted.size();
}

std::set<Address> FoundPeers::answering() const {
  std::set<Address> answering;
  for (const auto& [address, place] : places_) {
    if (place.peer) answering.insert(address);
  }
  return answering;
}

bool FoundPeers::is_quorum(const std::set<NodeId>& nodes) const {
  std::set<Address> reached;
  std::set<NodeId> counted;
  for (const auto& [address, place] : places_) {
    if (!place.peer || !nodes.contains(place.peer->node)) continue;
    reached.insert(address);
    counted.insert(place.peer->node);
  }
  const auto names = static_cast<std::size_t>(std::ranges::count_if(names_, [&](const auto& item) {
    return std::ranges::any_of(item.second.addresses,
                               [&](const Address& address) { return reached.contains(address); });
  }));
  // If the list names only the other nodes, this node counts as one more name with one address.
  const bool is_listed = names_.size() == 1 || std::ranges::any_of(places_, [this](const auto& item) {
                           return item.second.peer && item.second.peer->node == self_;
                         });
  const std::size_t self = is_listed ? 0 : 1;
  const std::size_t self_in = !is_listed && nodes.contains(self_) ? 1 : 0;
  const std::size_t founders = counted.size() + self_in;
  const std::size_t addresses = remove_twins(reached);
  return founders >= expected_ && 2 * (names + self_in) > names_.size() + self &&
         2 * (reached.size() + self_in) > addresses + self;
}

bool FoundPeers::is_complete() const {
  std::set<Address> reached = answering();
  const std::size_t addresses = remove_twins(reached);
  return reached.size() == addresses &&
         std::ranges::none_of(names_, [](const auto& item) { return item.second.addresses.empty(); });
}

std::vector<SearchedAddress> FoundPeers::counted_seeds() const {
  std::vector<SearchedAddress> seeds;
  for (const auto& [name, known] : names_) {
    if (known.addresses.empty()) seeds.push_back({.address = name, .fault = "the name does not resolve"});
  }
  const std::set<Address> uncounted = twins(answering());
  for (const auto& [address, place] : places_) {
    if (!uncounted.contains(address)) seeds.push_back({.address = address});
  }
  return seeds;
}

FoundPeers::Seekers FoundPeers::seekers() const {
  Seekers seekers;
  for (const auto& [address, place] : places_) {
    const std::optional<FoundPeer>& peer = place.peer;
    if (peer && peer->seeker) seekers.try_emplace(peer->node, Seeker{*peer->seeker, address, peer->allowed_protocol});
  }
  return seekers;
}

bool FoundPeers::is_behind_list(const NodeRecord& node) const {
  return met_.contains(node.id) || names_.contains(node.address) || places_.contains(node.address) ||
         std::ranges::any_of(met_, [&](const auto& item) {
           return item.second.name == node.name || item.second.address == node.address;
         });
}

bool FoundPeers::is_gone(const NodeRecord& node, const ClusterMap& map) const {
  if (node.is_durable || is_here(node.id, map)) return false;
  return std::ranges::any_of(places_, [&](const auto& item) {
    const std::optional<FoundPeer>& peer = item.second.peer;
    if (!peer || (peer->map && peer->map->is_or_was(map.cluster))) return false;
    // If `node` is still a seeker, it is not gone: it may enter its cluster late.
    if (peer->node == node.id) return peer->map != nullptr;
    const NodeRecord* other = peer->map ? peer->map->find(peer->node) : &*peer->seeker;
    return other != nullptr && other->name == node.name && other->address == node.address;
  });
}

bool FoundPeers::is_here(NodeId node, const ClusterMap& map) const {
  return std::ranges::any_of(places_, [&](const auto& item) {
    const std::optional<FoundPeer>& peer = item.second.peer;
    return peer && peer->node == node && peer->map && peer->map->is_or_was(map.cluster);
  });
}

std::vector<FoundMember> FoundPeers::members() const {
  std::vector<FoundMember> members;
  for (const auto& [address, place] : places_) {
    if (place.peer && place.peer->map) members.emplace_back(address, &*place.peer);
  }
  for (const auto& [address, caller] : callers_) {
    if (caller.peer) members.emplace_back(address, &*caller.peer);
  }
  return members;
}

std::optional<FoundMember> FoundPeers::host() const {
  std::optional<FoundMember> best;
  for (const FoundMember& member : members()) {
    const bool is_better = !best || is_preferred(*member.second->map, *best->second->map);
    if (member.second->holds_lease && member.second->node != self_ && is_better) best = member;
  }
  return best;
}

SearchView FoundPeers::view() const {
  SearchView view;
  std::set<NodeId> found;
  for (const auto& [name, known] : names_) {
    if (known.addresses.empty()) view.addresses.push_back({.address = name, .fault = known.fault});
  }
  for (const auto& [address, place] : places_) {
    view.addresses.push_back({.address = address, .fault = place.fault});
    if (place.peer) found.insert(place.peer->node);
  }
  std::set<Address> reached = answering();
  const std::size_t unresolved = view.addresses.size() - places_.size();
  const std::size_t majority = (remove_twins(reached) + unresolved) / 2 + 1;
  const std::size_t addresses_per_node = found.empty() ? 1 : std::max<std::size_t>(1, reached.size() / found.size());
  view.found = static_cast<std::uint32_t>(found.size());
  view.needed =
      std::max(expected_, static_cast<std::uint32_t>((majority + addresses_per_node - 1) / addresses_per_node));
  return view;
}

}  // namespace dht::cluster
