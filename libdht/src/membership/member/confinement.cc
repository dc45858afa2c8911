#include "membership/member/confinement.h"

#include <algorithm>
#include <utility>

#include "membership/data_plane/fenced_transport.h"
#include "membership/member/local_member.h"

namespace dht::cluster {
namespace {

std::set<Address> listed_addresses(const ClusterMapPtr& map) {
  std::set<Address> addresses;
  if (!map) return addresses;
  for (const NodeRecord& node : map->nodes)
    addresses.insert(node.address);
  return addresses;
}

}  // namespace

Confinement::Confinement(LocalMember& member, RestartRecord& record, bool has_moved)
    : member_(member), record_(record), fenced_(record.content().fenced) {
  const MemberOptions& options = member.options();
  const std::set<Address> before = std::exchange(fenced_, {});
  if (!options.past) return;
  for (const NamedAddress& seed : options.join)
    seeds_.insert(seed.address);
  const NodeRecord* const listed = options.past->map->find(options.id);
  const bool is_elsewhere = listed != nullptr ? listed->address != options.address : has_moved;
  const bool is_plain_move = is_elsewhere ? seeds_.empty() : before.contains(options.address);
  const bool fences_all = is_elsewhere && (has_moved || before.empty());
  std::set<Address> stored = listed_addresses(options.past->map);
  stored.merge(listed_addresses(options.past->voter.map));
  for (const Address& address : stored) {
    if (is_plain_move || (!fences_all && !before.contains(address))) continue;
    (before.contains(address) ? inherited_ : added_).names.insert(address);
    if (address != options.address) fenced_.insert(address);
  }
  release_what_seeds_lead_to();
  is_changed_ = fenced_ != before;
  apply();
}

void Confinement::start() {
  if (is_changed_) record_.note_change();
  if (fenced_.empty()) return;
  for (const Address& seed : seeds_)
    resolve(seed, seeds_);
  for (Group* const group : {&inherited_, &added_}) {
    for (const Address& name : group->names)
      resolve(name, group->resolved);
  }
}

void Confinement::resolve(const Address& name, std::set<Address>& results) {
  member_.transport().resolve(name, [this, name, &results](std::error_code error, std::vector<Address> addresses) {
    if (error) return member_.scheduler().post([this, name, &results] { resolve_later(name, results); });
    if (addresses == std::vector{name}) return;
    member_.scheduler().post([this, &results, addresses = std::move(addresses)] {
      results.insert(addresses.begin(), addresses.end());
      if (release_what_seeds_lead_to()) apply_and_store();
    });
  });
}

/// DNS may be late after a boot. Once the node has a leader, the maps release what it needs.
void Confinement::resolve_later(const Address& name, std::set<Address>& results) {
  const Duration pause = 5 * member_.lease();
  member_.later(pause, [this, name, &results, since = member_.scheduler().now()] {
    if (!fenced_.empty() && member_.leader_heard(member_.map()->cluster) < since) resolve(name, results);
  });
}

bool Confinement::release_what_seeds_lead_to() {
  const auto has_seed = [this](const Group& group) {
    return std::ranges::any_of(
        seeds_, [&](const Address& seed) { return group.names.contains(seed) || group.resolved.contains(seed); });
  };
  const bool releases_all = has_seed(inherited_);
  if (!releases_all && !has_seed(added_)) return false;
  return std::erase_if(fenced_, [&](const Address& one) { return releases_all || added_.names.contains(one); }) != 0;
}

void Confinement::release(const Address& address) {
  if (fenced_.erase(address) != 0) apply_and_store();
}

void Confinement::list_fenced(const ClusterMapPtr& map, std::set<Address>& list) const {
  if (!map || fenced_.empty()) return;
  for (const NodeRecord& node : map->nodes) {
    if (is_fenced(node.address)) list.insert(node.address);
  }
}

void Confinement::on_map(const ClusterMapPtr& map, const std::set<Address>& fenced_by_sender) {
  if (!map || (fenced_.empty() && fenced_by_sender.empty())) return;
  const std::set<Address> known = listed_addresses(fenced_by_sender.empty() ? nullptr : member_.map());
  bool is_changed = false;
  for (const NodeRecord& node : map->nodes) {
    if (!fenced_by_sender.contains(node.address)) {
      is_changed |= fenced_.erase(node.address) != 0;
    } else if (!known.contains(node.address) && node.address != member_.options().address) {
      is_changed |= fenced_.insert(node.address).second;
    }
  }
  if (is_changed) apply_and_store();
}

void Confinement::on_tick() {
  if (fenced_.empty() || member_.scheduler().now() < next_question_) return;
  next_question_ = member_.scheduler().now() + member_.lease() / 2;
  const ClusterMapPtr map = member_.map();
  const auto is_missed = [this](const NodeRecord& node) {
    return node.state != NodeState::down && is_fenced(node.address);
  };
  if (map->leader == member_.id() || std::ranges::none_of(map->nodes, is_missed)) return;
  member_.calls().call(*map, map->leader, member_.make_call(wire::CallKind::hello), member_.lease());
}

void Confinement::apply() {
  if (FencedTransport* const lanes = member_.options().data_lanes) lanes->set_fenced(fenced_);
}

void Confinement::apply_and_store() {
  apply();
  record_.note_change();
}

}  // namespace dht::cluster
