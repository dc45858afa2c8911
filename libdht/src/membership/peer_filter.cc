#include "membership/peer_filter.h"

#include <fmt/format.h>

#include "leader/refusal.h"
#include "map/lineage.h"
#include "membership/local_member.h"

namespace dht::cluster {
namespace {

wire::Answer refusal_of_fork() {
  wire::Answer refused = refusal(Errc::incompatible, "the node belongs to another copy of this cluster");
  refused.is_forked = true;
  return refused;
}

}  // namespace

bool PeerFilter::may_send(const wire::Call& call, const Address& to) const {
  return !confinement_.is_fenced(to) || (call.kind == wire::CallKind::hello && call.node.address == Address{});
}

std::optional<wire::Sender> PeerFilter::self(wire::CallKind kind) const {
  const MapWithDigest& newest = member_.history().newest();
  const bool tells_time = kind == wire::CallKind::hello || kind == wire::CallKind::prepare;
  // A cluster in memory has no directories to copy, so its heartbeats stay short.
  if (!tells_time && !member_.is_durable() && !newest.map->is_durable(newest.map->leader)) return std::nullopt;
  wire::Sender sender{.node = member_.id(),
                      .cluster = newest.map->cluster,
                      .revision = newest.map->revision,
                      .digest = newest.digest,
                      .claims = rollbacks_.stored_claims(),
                      .gap = rollbacks_.last_gap()};
  if (tells_time) member_.clock().tell_time(sender);
  return sender;
}

void PeerFilter::describe(wire::Call& call) const {
  if (!call.wants_no_map) call.sender = self(call.kind);
  confinement_.list_fenced(call.map, call.fenced);
}

void PeerFilter::describe(wire::Answer& answer, wire::CallKind kind) const {
  answer.sender = self(kind);
  confinement_.list_fenced(answer.map, answer.fenced);
  if (answer.reply) confinement_.list_fenced(answer.reply->map, answer.fenced);
}

std::optional<wire::Answer> PeerFilter::check_caller(const wire::Call& call) {
  if (is_forked(call.sender, false)) return refusal_of_fork();
  if (call.sender && is_superseded(*call.sender)) {
    wire::Answer refused = refusal(Errc::conflict, "a process with a copy of this node's directory is the member");
    refused.remembered = rollbacks_.remembered(call.sender->node);
    return refused;
  }
  confinement_.release(call.node.address);
  if (call.sender) {
    note(*call.sender, call.kind);
  } else if (call.kind == wire::CallKind::hello && !call.wants_no_map) {
    member_.clock().poll_wall_clock(call.node.id, call.wall_ms);
  }
  return std::nullopt;
}

std::optional<wire::Answer> PeerFilter::check_map(const wire::Call& call) {
  if (!call.map || !is_newer(*call.map, *member_.map())) return std::nullopt;
  if (is_forked(call.sender, is_forked(call.map))) return refusal_of_fork();
  confinement_.on_map(call.map, call.fenced);
  return std::nullopt;
}

bool PeerFilter::accepts(wire::Answer& answer, wire::CallKind kind) {
  const ClusterMapPtr accepted = answer.reply ? answer.reply->map : nullptr;
  answer.is_forked = is_forked(answer.sender, answer.is_forked || is_forked(answer.map) || is_forked(accepted));
  if (answer.is_forked) return false;
  confinement_.on_map(answer.map, answer.fenced);
  confinement_.on_map(accepted, answer.fenced);
  if (answer.sender && is_superseded(*answer.sender)) return false;
  if (answer.sender) note(*answer.sender, kind);
  if (!is_of_other_copy(answer.remembered, rollbacks_.claims(), rollbacks_.last_gap())) return true;
  if (on_superseded_) member_.later({}, [this] { on_superseded_(); });
  return false;
}

bool PeerFilter::is_superseded(const wire::Sender& sender) const {
  // A forced recovery may have begun from an older copy.
  return sender.cluster == member_.history().newest().map->cluster &&
         is_of_other_copy(rollbacks_.remembered(sender.node), sender.claims, sender.gap);
}

bool PeerFilter::is_forked(const ClusterMapPtr& map) const {
  const ClusterMap& own = *member_.history().newest().map;
  return map && is_newer(*map, own) && !may_descend(*map, own);
}

bool PeerFilter::is_forked(const std::optional<wire::Sender>& sender, bool is_proven) {
  constexpr std::size_t kMostRemembered = 4096;
  const ClusterMap& own = *member_.history().newest().map;
  if (!sender || sender->cluster != own.cluster) return is_proven;
  const std::tuple peer{sender->cluster, sender->node, sender->gap.end};
  const std::optional<std::uint64_t> digest = member_.history().digest_at(sender->revision);
  if (!is_proven && digest.value_or(sender->digest) == sender->digest) {
    if (digest) forked_.erase(peer);
    return forked_.contains(peer);
  }
  if (forked_.size() < kMostRemembered && forked_.insert(peer).second) {
    const NodeRecord* const record = own.find(sender->node);
    member_.log(
        LogLevel::error,
        fmt::format("{} belongs to another copy of this cluster: copied or restored data directories have "
                    "formed a second majority. This node ignores it, and keeps its own data. Choose the cluster "
                    "that goes on, and start the nodes of the other one with empty directories",
                    record != nullptr ? record->name : to_string(sender->node)));
  }
  return true;
}

void PeerFilter::note(const wire::Sender& sender, wire::CallKind kind) {
  if (sender.node == member_.id()) return;
  member_.clock().poll_time(sender);
  // A vote binds the member to this copy of its directory, before any heartbeat does.
  const bool is_vote = kind == wire::CallKind::accept || kind == wire::CallKind::confirm;
  if (is_vote && sender.claims > sender.gap.end) rollbacks_.remember(sender.node, sender.gap.end);
}

}  // namespace dht::cluster
