#include "twin_watch.h"

#include <fmt/format.h>

#include "wire/control.h"
#include "wire/message_type.h"

namespace dht::testing::simulation {

TwinWatch::TwinWatch(TwinSite& site, Findings& findings) : site_(site), findings_(findings) {
  site_.cluster().network().set_filter([this](const Address& from, const Address& to, Lane, Frame frame) {
    on_frame(from, to, frame);
    return true;
  });
}

void TwinWatch::on_frame(const Address& from, const Address& to, Frame frame) {
  const auto type = static_cast<wire::MessageType>(frame.type);
  if (type == wire::MessageType::answer) {
    const auto answer = wire::decode_answer(frame.payload);
    if (answer && answer->heartbeat.grant && answer->heartbeat.grant->length_ms != 0) lease_issuers_[to] = from;
  } else if (is_drill_ && site_.is_original(from) != site_.is_original(to)) {
    const auto call = type == wire::MessageType::call ? wire::decode_call(frame.payload) : std::nullopt;
    if (call && call->hello.wants_no_map && call->node.address == Address{}) return;
    findings_.add("confined drills", fmt::format("{} sends a frame of type {} to {}", from.host, frame.type, to.host));
  }
}

void TwinWatch::look() {
  Cluster& cluster = site_.cluster();
  for (std::size_t a = 0; a < cluster.size(); ++a) {
    if (!cluster.is_running(a)) continue;
    const bool has_new_map = note_map(a);
    for (std::size_t b = 0; b < cluster.size(); ++b) {
      if (has_new_map) check_chains(a, b);
      const bool are_twins = b < a && cluster.is_running(b) && cluster.node(a).id() == cluster.node(b).id();
      if (are_twins && site_.is_ready(a) && site_.is_ready(b) && lease_issuer_of(a) == lease_issuer_of(b))
        findings_.add("one process", fmt::format("node{} and node{} serve as one member under one leader", a, b));
    }
  }
}

bool TwinWatch::note_map(std::size_t place) {
  const Node& node = site_.cluster().node(place);
  const ClusterMapPtr map = node.map();
  Directory& directory = directories_[place];
  if (directory.node != node.id() || directory.maps.begin()->second->cluster != map->cluster)
    directory = {.node = node.id()};
  // A crash may have lost the last maps.
  directory.maps.erase(directory.maps.upper_bound(map->revision), directory.maps.end());
  if (!directory.maps.emplace(map->revision, map).second) return false;
  site_.trace().line("node{} has revision {}, led by {} in term {}", place, map->revision,
                     map->find(map->leader)->address.host, map->leader_term);
  return true;
}

void TwinWatch::check_chains(std::size_t a, std::size_t b) {
  const auto& others = directories_[b].maps;
  bool has_forked = false;
  for (const auto& [revision, map] : directories_[a].maps) {
    const auto other = others.find(revision);
    if (other == others.end()) continue;
    if (*other->second != *map) {
      has_forked = true;
    } else if (has_forked) {
      findings_.add("chains apart", fmt::format("node{} and node{} share revision {} after a fork", a, b, revision));
    }
  }
}

Address TwinWatch::lease_issuer_of(std::size_t place) {
  const Node& node = site_.cluster().node(place);
  const Address& own = site_.cluster().address(place);
  return node.map()->leader == node.id() ? own : lease_issuers_.try_emplace(own, own).first->second;
}

}  // namespace dht::testing::simulation
