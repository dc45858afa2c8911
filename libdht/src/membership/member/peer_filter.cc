#include "membership/member/peer_filter.h"

#include <algorithm>
#include <cstddef>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/cluster_map.h>

#include "agreement/quorum.h"
#include "leader/refusal.h"
#include "map/node_roles.h"
#include "membership/member/local_member.h"

namespace dht::cluster {
namespace {

wire::Answer refusal_of_fork() {
  wire::Answer refused = refusal(Errc::incompatible, "the node belongs to another copy of this cluster");
  refused.is_forked = true;
  return refused;
}

bool may_succeed(const PartitionRecord& later, const PartitionRecord& earlier) {
  if (later.epoch < earlier.epoch || later.empty_from < earlier.empty_from) return false;
  if (later.primary_term != earlier.primary_term) return later.primary_term > earlier.epoch;
  return later.primary == earlier.primary && (later.epoch > earlier.epoch || later.backups == earlier.backups);
}

/// Recognizes a map from another chain. Two chains under one cluster id exist if copies of data directories have formed
/// a second majority.
/// False if no sequence of changes leads from `earlier` to `later`. Requires `is_newer(later, earlier)`.
bool may_descend(const ClusterMap& later, const ClusterMap& earlier) {
  if (later.leader_term < earlier.leader_term || later.least_protocol < earlier.least_protocol) return false;
  if (later.leader_term == earlier.leader_term && later.leader != earlier.leader) return false;
  return std::ranges::all_of(later.partitions.differing_indices(earlier.partitions),
                             [&](std::size_t p) { return may_succeed(later.partitions[p], earlier.partitions[p]); });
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
  if (!call.hello.wants_no_map) call.sender = self(call.kind);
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
  if (call.sender) note(*call.sender, call.kind);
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
  std::vector<wire::Sender>& forks = record_.content().forks;
  // The end of the gap tells the copies of a directory apart.
  const auto known = std::ranges::find_if(forks, [&](const wire::Sender& fork) {
    return fork.cluster == sender->cluster && fork.node == sender->node && fork.gap.end == sender->gap.end;
  });
  const std::optional<std::uint64_t> digest = member_.history().digest_at(sender->revision);
  const bool differs = is_proven || digest.value_or(sender->digest) != sender->digest;
  if (known != forks.end() && !differs && digest) {
    forks.erase(known);
  } else if (known == forks.end() && differs && forks.size() < kMostRemembered) {
    forks.push_back(*sender);
    member_.log(LogLevel::error,
                fmt::format("{} belongs to another copy of this cluster: copied or restored data directories have "
                            "formed a second majority. This node ignores it. Each side may have writes that the other "
                            "lacks, so keep all data directories, and see data_directories.md",
                            name_in(own, sender->node)));
  } else {
    return differs || known != forks.end();
  }
  record_.note_change();
  on_map();
  return differs;
}

std::vector<NodeId> PeerFilter::forked_members() const {
  const ClusterMap& own = *member_.history().newest().map;
  std::vector<NodeId> nodes;
  for (const wire::Sender& fork : record_.content().forks) {
    if (fork.cluster == own.cluster && fork.node != member_.id() && has_joined(own, fork.node) && !is_superseded(fork))
      nodes.push_back(fork.node);
  }
  return nodes;
}

void PeerFilter::add_warnings(std::vector<Warning>& warnings) const {
  for (const NodeId node : forked_members()) {
    const Warning warning{.kind = Warning::Kind::forked_member, .node = node};
    if (is_down(*member_.map(), node) && !std::ranges::contains(warnings, warning)) warnings.push_back(warning);
  }
}

void PeerFilter::on_map() {
  if (record_.content().forks.empty() && outage().empty()) return;
  const ClusterMap& own = *member_.history().newest().map;
  const std::vector<NodeId> forked = forked_members();
  std::set<NodeId> others;
  std::set<std::string> names;
  for (const NodeId voter : agreement::all_voters(own)) {
    if (!std::ranges::contains(forked, voter)) {
      others.insert(voter);
    } else {
      names.insert('"' + name_in(own, voter) + '"');
    }
  }
  const std::lock_guard lock(mutex_);
  outage_ =
      agreement::is_quorum(own, others)
          ? ""
          : fmt::format(
                "This node has no majority, because {} continued in another copy of this cluster: a data directory "
                "was copied or has returned to an earlier state. The directory of this node may have the only copy "
                "of acknowledged writes, so keep it. See \"A member has another history\" in data_directories.md.",
                fmt::join(names, " and "));
}

std::string PeerFilter::outage() const {
  const std::lock_guard lock(mutex_);
  return outage_;
}

void PeerFilter::note(const wire::Sender& sender, wire::CallKind kind) {
  if (sender.node == member_.id()) return;
  member_.clock().poll_time(sender);
  // A vote binds the member to this copy of its directory, before any heartbeat does.
  const bool is_vote = kind == wire::CallKind::accept || kind == wire::CallKind::confirm;
  if (is_vote && sender.claims > sender.gap.end) rollbacks_.remember(sender.node, sender.gap.end);
}

}  // namespace dht::cluster
