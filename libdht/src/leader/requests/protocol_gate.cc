#include "leader/requests/protocol_gate.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "leader/refusal.h"

namespace dht::cluster {
namespace {

/// The names of the nodes that hold the version down.
struct ProtocolObstacles {
  std::vector<std::string> old{};
  std::vector<std::string> keeping{};
  std::vector<std::string> down{};  ///< such a member may come back with an older release
  bool lacks_reports = false;

  bool is_empty() const noexcept { return old.empty() && keeping.empty() && down.empty() && !lacks_reports; }
};

ProtocolObstacles find_protocol_obstacles(const LeaderContext& context) {
  // A node that waits to be admitted is not in the map yet, and may be older.
  ProtocolObstacles found{.lacks_reports = !context.waiting.nodes(wire::CallKind::join).empty()};
  for (const NodeRecord& node : context.map->nodes) {
    const TrackedMember& member = context.members.of(node.id);
    if (node.state == NodeState::down) {
      found.down.push_back(node.name);
    } else if (member.protocol == 0) {
      found.lacks_reports = true;
    } else if (member.protocol < kNewestProtocol) {
      found.old.push_back(node.name);
    } else if (member.keeps_protocol) {
      found.keeping.push_back(node.name);
    }
  }
  return found;
}

wire::Answer refusal_for(const ProtocolObstacles& obstacles) {
  if (obstacles.lacks_reports)
    return refusal_for_now(Errc::not_applied, "a member has not told its protocol version yet");
  return refusal(Errc::incompatible,
                 fmt::format("Nothing was changed: not all members are ready for protocol version {}.{}{}{}",
                             kNewestProtocol, advice_on("Upgrade these members", obstacles.old),
                             advice_on("Restart these members without --keep-protocol", obstacles.keeping),
                             advice_on("Start or forget these members, which are down", obstacles.down)));
}

}  // namespace

ProtocolGate::ProtocolGate(std::optional<Duration> time_left, Instant now) {
  if (time_left) due_ = now + *time_left;
}

wire::Answer ProtocolGate::ask(std::uint16_t version, const LeaderContext& context) {
  if (context.map->least_protocol >= version) return {.map = context.map};
  if (version > kNewestProtocol)
    return refusal(Errc::incompatible, "Nothing was changed: the leader runs an older release. Upgrade all members.");
  // A member of release 0.8.0 asks for version 6, which needs no request, and must not open the gate.
  if (version == kNewestProtocol) {
    const ProtocolObstacles obstacles = find_protocol_obstacles(context);
    if (!obstacles.is_empty()) return refusal_for(obstacles);
    confirm_reports(context);
  }
  return refusal_for_now(Errc::not_applied, "the protocol version is being raised");
}

bool ProtocolGate::update(const LeaderContext& context) {
  // Below version 6, a leader of release 0.8.0 has counted its day towards that version.
  if (context.map->least_protocol != kTransactionsProtocol) {
    due_.reset();
    return context.map->least_protocol < kTransactionsProtocol;
  }
  // A member that is only down begins no new day. One with an older release or the option does.
  const ProtocolObstacles obstacles = find_protocol_obstacles(context);
  if (!obstacles.old.empty() || !obstacles.keeping.empty()) due_.reset();
  if (!due_ && obstacles.is_empty()) due_ = context.now + kUntilProtocolIsRaised;
  const bool is_due = time_left(context.now) == Duration::zero() && obstacles.is_empty();
  return is_due && confirm_reports(context);
}

bool ProtocolGate::confirm_reports(const LeaderContext& context) {
  const std::chrono::milliseconds lease(context.map->settings.lease_ms);
  if (!confirming_since_ || context.now - *confirming_since_ > lease) confirming_since_ = context.now;
  is_confirmed_ = std::ranges::all_of(context.map->nodes, [&](const NodeRecord& node) {
    return node.state == NodeState::joining || context.members.of(node.id).reported_time > *confirming_since_;
  });
  return is_confirmed_;
}

void ProtocolGate::raise(const LeaderContext& context, MapChange& change) {
  const bool opens = std::exchange(is_confirmed_, false) && find_protocol_obstacles(context).is_empty();
  // Each member speaks version 6, so that raise ends no way back.
  const std::uint16_t version = opens ? kNewestProtocol : kTransactionsProtocol;
  if (version <= context.map->least_protocol) return;
  change.raise_protocol(version);
  // The members must not hear the old time with the new map, because a new leader goes on from that time.
  due_.reset();
}

std::optional<Duration> ProtocolGate::time_left(Instant now) const {
  if (!due_) return std::nullopt;
  return std::max(*due_ - now, Duration::zero());
}

}  // namespace dht::cluster
