#include "leader/requests/protocol_gate.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "leader/refusal.h"

namespace dht::cluster {
namespace {

constexpr std::size_t kMostNamedMembers = 10;

wire::Answer protocol_refusal(std::uint16_t version, std::string_view advice) {
  return refusal(Errc::incompatible,
                 fmt::format("{} need protocol version {} in the whole cluster. Nothing was changed.{}",
                             version >= kCopiesProtocol ? "Changes of the copies" : "Watches and consistent exports",
                             version, advice));
}

}  // namespace

std::string advice_on(std::string_view action, std::vector<std::string> names) {
  if (names.empty()) return {};
  std::ranges::sort(names);
  const std::size_t named = std::min(names.size(), kMostNamedMembers);
  std::string advice = fmt::format(" {}: {}", action, names.front());
  for (std::size_t index = 1; index < named; ++index)
    advice += ", " + names[index];
  if (named < names.size()) advice += fmt::format(" and {} more", names.size() - named);
  return advice + ".";
}

std::optional<wire::Answer> find_protocol_obstacle(std::uint16_t version, const LeaderContext& context) {
  std::vector<std::string> old;
  std::vector<std::string> keeping;
  std::vector<std::string> down;
  bool awaits_heartbeat = false;
  for (const NodeRecord& node : context.map->nodes) {
    const TrackedMember& member = context.members.of(node.id);
    // A member that is down may come back with an older release.
    if (node.state == NodeState::down) {
      down.push_back(node.name);
    } else if (member.protocol == 0) {
      awaits_heartbeat = true;
    } else if (member.protocol < version) {
      old.push_back(node.name);
    } else if (member.keeps_protocol) {
      keeping.push_back(node.name);
    }
  }
  if (awaits_heartbeat) return refusal_for_now(Errc::not_applied, "a member has not told its protocol version yet");
  const std::string advice = advice_on("Upgrade these members", std::move(old)) +
                             advice_on("Restart these members without --keep-protocol", std::move(keeping)) +
                             advice_on("Start or forget these members, which are down", std::move(down));
  return advice.empty() ? std::nullopt : std::optional(protocol_refusal(version, advice));
}

wire::Answer ProtocolGate::ask(std::uint16_t version, const LeaderContext& context) {
  if (context.map->least_protocol >= version) return {.map = context.map};
  if (auto refused = find_protocol_obstacle(version, context)) return *std::move(refused);
  wanted_ = version;
  return refusal_for_now(Errc::not_applied, "the protocol version is being raised");
}

void ProtocolGate::raise(const LeaderContext& context, MapChange& change) {
  const std::uint16_t version = std::exchange(wanted_, 0);
  if (version > context.map->least_protocol && !find_protocol_obstacle(version, context))
    change.raise_protocol(version);
}

wire::Answer refusal_by_old_leader(std::string_view name) {
  return protocol_refusal(kWatchProtocol,
                          fmt::format(" Upgrade the leader {}, and all other members of release 0.2.0.", name));
}

}  // namespace dht::cluster
