#include "membership/bootstrap/address_pass.h"

#include <algorithm>
#include <utility>

#include <dht/error.h>

namespace dht::cluster {

Sighting to_sighting(std::error_code error, const wire::Answer& answer, std::string fault) {
  using enum Sighting::Kind;
  if (error == std::errc::connection_refused) return {.kind = refusal, .fault = "nothing listens there"};
  // The same silence ends with either of two timeouts, and its message should not change.
  if (error == Errc::unreachable || error == Errc::outcome_unknown) return {.fault = "no answer"};
  if (error == std::errc::protocol_error) return {.kind = other_program, .fault = std::move(fault)};
  if (error || answer.error || (!answer.map && !answer.hello.seeker)) return {.fault = std::move(fault)};
  if (!answer.map) return {.kind = no_cluster, .node = answer.hello.who};
  if (answer.hello.has_left)
    return {.kind = has_left, .node = answer.hello.who, .fault = "the node has left its cluster"};
  return {.kind = member, .node = answer.hello.who, .table = answer.map->table()};
}

AddressPass::Place& AddressPass::add(const Address& address) {
  const auto [place, is_new] = places_.try_emplace(address);
  if (is_new) order_.push_back(address);
  return place->second;
}

void AddressPass::add(const wire::Referral& referral) {
  tables_.insert(referral.table);
  for (const wire::KnownMember& member : referral.members) {
    if (member.address == own_) continue;
    Place& place = add(member.address);
    if (member.has_disk) place.has_disk = true;
  }
}

std::optional<Address> AddressPass::take_next() {
  while (taken_ < order_.size()) {
    const Address& address = order_[taken_];
    ++taken_;
    if (!places_.at(address).sighting) return address;
  }
  return std::nullopt;
}

bool AddressPass::has_member() const {
  return std::ranges::any_of(places_, [this](const auto& item) {
    const Place& place = item.second;
    if (!place.sighting || place.sighting->kind != Sighting::Kind::member) return false;
    return place.is_seed || tables_.contains(place.sighting->table);
  });
}

std::vector<SearchedAddress> AddressPass::gaps(const ProofRules& rules) const {
  using enum Sighting::Kind;
  std::vector<SearchedAddress> gaps;
  for (const auto& [address, place] : places_) {
    const Sighting sighting = place.sighting.value_or(Sighting{.fault = "not asked yet"});
    const bool is_trusted = rules.trusts_refusals && !place.is_seed;
    const bool may_have_disk = (rules.has_disk || place.has_disk) && !is_trusted;
    // A node that has left a seed address is like a stopped one: its former cluster may be on disks elsewhere.
    const bool is_vacant = sighting.kind == refusal || (sighting.kind == has_left && place.is_seed);
    if (sighting.kind == silence || (sighting.kind == other_program && place.is_seed)) {
      gaps.push_back({.address = address, .fault = sighting.fault});
    } else if (is_vacant && may_have_disk) {
      gaps.push_back({.address = address, .fault = sighting.fault + ", but a disk there may have a table"});
    }
  }
  return gaps;
}

}  // namespace dht::cluster
