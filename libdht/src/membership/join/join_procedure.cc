#include "membership/join/join_procedure.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "leader/refusal.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

constexpr Duration kBackOff = std::chrono::milliseconds(100);

/// If no peer answers, say hello up to this many times: a peer that refuses the connection may still be starting.
constexpr int kHelloRounds = 3;
/// Do not say hello again after this time: the peers were silent instead of refusing the connection.
constexpr Duration kHelloPatience = std::chrono::seconds(1);

constexpr std::string_view kLeavesUnusedCluster =
    "This node refuses requests while it moves from its unused cluster into the cluster at its seed addresses.";

}  // namespace

JoinProcedure::JoinProcedure(MembershipParts parts)
    : parts_(parts),
      member_(parts.member),
      leader_(parts.leader),
      leave_(parts, LeaveProcedure::Purpose::join_another) {}

Task<Status> JoinProcedure::run(std::vector<NamedAddress> peers, JoinGoal goal, ClusterId only_table) {
  running_ = Running{.goal = goal, .only_table = only_table};
  if (goal == JoinGoal::one_peer_by_force) running_ = Running{.conflicts = JoinConflicts::newer_wins};
  Status status = co_await repeat_attempts(std::move(peers));
  if (running_->refuses_clients) member_.set_misplaced({});
  running_.reset();
  co_return status;
}

Task<Status> JoinProcedure::repeat_attempts(std::vector<NamedAddress> peers) {
  const Instant began = member_.scheduler().now();
  int unanswered_rounds = 0;
  for (;;) {
    const FoundCluster found = co_await search_.run(peers, running_->goal);
    if (!found.cluster && !found.home && !found.unreached.empty()) {
      ++unanswered_rounds;
      const Duration waited = member_.scheduler().now() - began;
      // A join waits for the passes of a restarted peer, as the requests of that peer's clients do.
      const bool awaits_peer = found.is_undecided && waited < member_.options().step_timeout;
      if (!awaits_peer && (unanswered_rounds >= kHelloRounds || waited >= kHelloPatience)) {
        co_return Status{Errc::unreachable,
                         fmt::format("no peer can be joined ({}). {} Check the addresses, and that a dhtd runs there.",
                                     found.unreached, kept())};
      }
      co_await member_.sleep_about(kBackOff);
      continue;
    }

    const Outcome outcome = co_await attempt(found);
    if (const auto* status = std::get_if<Status>(&outcome)) co_return *status;
    if (found.cluster) running_->last_found = found.cluster;
    if (std::holds_alternative<GreetAgain>(outcome)) continue;

    if (member_.scheduler().now() - began > member_.options().step_timeout) {
      const wire::Answer& refusal = std::get<TryLater>(outcome).refusal;
      const std::string reason = refusal.message.empty() ? "another node is joining this one" : refusal.message;
      co_return Status{
          refusal.error.value_or(Errc::conflict),
          fmt::format("the cluster could not take this node in time ({}). {} Try again later.", reason, kept())};
    }
    set_registering(false);
    // Pause for a random time, so that two nodes do not block each other for ever.
    co_await member_.sleep_about(kBackOff);
  }
}

Task<JoinProcedure::Outcome> JoinProcedure::attempt(FoundCluster found) {
  std::optional<Outcome> obstacle = judge(found);
  if (!obstacle) obstacle = co_await check_members(*found.cluster, found.peer);
  if (obstacle) co_return *std::move(obstacle);
  const OwnTable table = co_await inspect_own_table();
  // Do not disturb the other cluster with a join that must fail.
  const bool is_used = table.is_used || parts_.heartbeats.table_use() == TableUse::used;
  if (is_used && precondition() == JoinPrecondition::unused_table) {
    co_return Status{Errc::conflict,
                     fmt::format("this node's table is in use, so it joins only on request ('dht join'). {}", kept())};
  }
  if (must_wait(found, table)) co_return TryLater{};

  // Register. A node with other members only asks whether it could, and leaves them if so.
  const bool is_trial = !is_alone(*member_.map(), member_.id());
  if (!is_trial) set_registering(true);
  const Instant asked = member_.scheduler().now();
  const wire::Answer registered = co_await ask_to_join(*found.cluster, table, is_trial);
  if (is_trial && !registered.error) co_return co_await leave_first();
  if (registered.error && registered.try_later) co_return TryLater{registered};
  if (registered.error || !registered.map || registered.map->find(member_.id()) == nullptr)
    co_return Status{registered.error.value_or(Errc::not_applied), fmt::format("{}. {}", registered.message, kept())};
  member_.set_target(registered.map);
  member_.clock().note_time(registered.map->cluster, registered, asked);
  member_.note_leader_heard(registered.map->cluster);
  if (member_.map()->nodes.size() > 1) {
    // Another node has registered with this node, just before this node refused joins. Let that node join first.
    abandon();
    member_.set_target(nullptr);
    co_return TryLater{};
  }

  Status failure = co_await copy_entries(registered.drop_copies);
  if (failure) co_return co_await roll_back(failure);

  const wire::Answer activated = co_await ask_leader(member_.target(), wire::CallKind::activate);
  if (activated.error || !activated.map) {
    failure = {activated.error.value_or(Errc::not_applied),
               fmt::format("the cluster did not make this node a full member ({})", activated.message)};
    co_return co_await roll_back(failure);
  }
  co_await become_member(activated.map);

  const wire::Answer settled = co_await ask_leader(member_.map(), wire::CallKind::settle);
  if (settled.error) {
    co_return Status{
        *settled.error,
        fmt::format("this node is a member of the cluster, but may not have its share of the partitions yet ({})",
                    settled.message)};
  }
  if (running_->goal == JoinGoal::one_peer) co_return Status{};
  co_return GreetAgain{};  // other peers may be in a third cluster
}

std::optional<JoinProcedure::Outcome> JoinProcedure::judge(const FoundCluster& found) {
  if (found.home && is_newer(*found.home, *member_.map())) {
    // Take the newer map: perhaps all members in this node's map have left, or the cluster has removed this node.
    member_.adopt(found.home);
    if (found.home->find(member_.id()) == nullptr) return TryLater{};
  }
  if (!found.cluster) return Status{};
  const ClusterMapPtr own = member_.map();
  // If a forced recovery has given this node's cluster a new id, wait until this node has moved there or was removed.
  if (found.cluster->is_or_was(own->cluster)) return TryLater{};
  if (running_->only_table && found.cluster->table() != running_->only_table)
    return Status{Errc::not_applied,
                  fmt::format("the peer is no longer in the cluster that was found there. {}", kept())};
  if (has_peer_left(found)) {
    return Status{
        Errc::not_applied,
        fmt::format("the peer has left its cluster during the join. {} Join through another member.", kept())};
  }
  // The search begins the next join as soon as that makes sense. Meanwhile a user may recover this node.
  if (running_->only_table && !found.holds_lease && !running_->has_left)
    return Status{Errc::not_applied,
                  fmt::format("the cluster has no majority of its voters at the moment. {}", kept())};
  if (is_elsewhere(*own, found)) {
    return Status{
        Errc::incompatible,
        fmt::format(
            "this node's directory belongs to cluster {} with {} members, but all peers are in cluster {}. {} Start "
            "the node with a directory of that cluster or an empty one, or let it leave its own cluster first.",
            to_string(own->cluster), own->nodes.size(), to_string(found.cluster->cluster), kept())};
  }
  if (running_->has_moved || stays_with(*own, *found.cluster)) {
    return Status{Errc::conflict,
                  "some of the peers are in another cluster; this node waits until they join its own cluster"};
  }
  return std::nullopt;
}

/// A join means the cluster in which it has first found the peer. Only a peer that was alone takes its table along when
/// it joins another cluster, and this node then follows it.
bool JoinProcedure::has_peer_left(const FoundCluster& found) const {
  const ClusterMapPtr& before = running_->last_found;
  if (running_->goal != JoinGoal::one_peer || !before || before->find(found.peer) == nullptr) return false;
  if (before->table() == found.cluster->table()) return false;
  return found.has_left || count_members(*before) > 1;
}

/// True if this restarted node has other members in its cluster, but all peers are in another cluster. Then the `join`
/// list does not belong to this data directory.
bool JoinProcedure::is_elsewhere(const ClusterMap& own, const FoundCluster& found) const {
  const bool was_told_at_start = running_->goal != JoinGoal::one_peer;
  const bool is_restarted = member_.has_past() && member_.options().past->map->cluster == own.cluster;
  return was_told_at_start && is_restarted && own.nodes.size() > 1 && !found.home && found.unreached.empty();
}

bool JoinProcedure::stays_with(const ClusterMap& own, const ClusterMap& other) const {
  return running_->goal == JoinGoal::all_peers_patiently && own.nodes.size() > 1 && is_preferred(own, other);
}

Task<std::optional<JoinProcedure::Outcome>> JoinProcedure::check_members(const ClusterMap& target, NodeId peer) {
  std::optional<Outcome> obstacle;
  for (NodeRecord node : target.nodes) {
    if (!is_member(&node) || node.state == NodeState::down || node.id == member_.id()) continue;
    node.address = member_.addresses().peer_of(target, node.id).address;
    if (node.address == member_.options().address && node.id == peer) {
      survey_.cancel();
      co_return Status{
          Errc::conflict,
          fmt::format("{} and this node both advertise {}. {} Start each node with its own --advertise HOST:PORT",
                      node.name, to_string(node.address), kept())};
    }
    const auto note = [&obstacle](std::optional<wire::Answer> refused) {
      if (refused) obstacle = TryLater{*std::move(refused)};
    };
    const auto note_either = [this, &obstacle, note](std::optional<wire::Answer> refused) {
      if (!refused || refused->try_later) return note(std::move(refused));
      obstacle = Status{Errc::conflict, fmt::format("{}. {}", refused->message, kept())};
    };
    // The leader checks this node's address when it admits the node.
    if (node.id != target.leader && target.nodes.size() <= kSmallCluster) {
      survey_.check_both_addresses(node, member_.options().step_timeout / 4, note_either);
    } else {
      survey_.check_address(node, member_.options().step_timeout / 4, note);
    }
  }
  co_await survey_.done();
  co_return obstacle;
}

Task<JoinProcedure::OwnTable> JoinProcedure::inspect_own_table() {
  const auto inspect = [](const MembershipCallbacks& node, auto done) {
    const NodeReport report = node.report();
    done(OwnTable{.is_whole = node.is_table_whole(),
                  .has_entries = report.statistics.entries != 0,
                  .is_used = report.use == TableUse::used});
  };
  return member_.data().run<OwnTable>(inspect);
}

JoinPrecondition JoinProcedure::precondition() const {
  if (!running_->only_table) return JoinPrecondition::none;
  const bool has_own_table = !member_.store().has_left() && !member_.store().is_seeking();
  return has_own_table ? JoinPrecondition::unused_table : JoinPrecondition::only_copies;
}

bool JoinProcedure::must_wait(const FoundCluster& found, const OwnTable& table) const {
  const ClusterMapPtr own = member_.map();
  if (std::ranges::count(own->nodes, NodeState::joining, &NodeRecord::state) != 0) return true;
  // A node that is alone may not be ready to join: it may still be copying its entries, or restarting.
  if (is_alone(*own, member_.id())) return !leader_.is_leading() || !table.is_whole;
  // A busy peer is itself joining a cluster, perhaps this node's cluster. Wait for the result before this node leaves.
  return found.is_busy;
}

void JoinProcedure::set_registering(bool is_registering) {
  parts_.lifecycle.set_registering(is_registering);
  leader_.set_closed(!parts_.lifecycle.admits_joins());
}

Task<wire::Answer> JoinProcedure::ask_to_join(const ClusterMap& target, const OwnTable& table, bool is_trial) {
  const bool copies_entries = precondition() == JoinPrecondition::none;
  wire::Call call = member_.make_join_call(copies_entries && table.has_entries);
  call.from = member_.map()->cluster;
  call.is_trial = is_trial;
  if (copies_entries) call.report.statistics = parts_.heartbeats.entries_for(target);
  Task<wire::Answer> answered;
  // The call names the leader and its cluster. So no other node at that address can take this node into another
  // cluster.
  member_.calls().call(target, target.leader, std::move(call), member_.options().step_timeout,
                       [done = answered.handler()](std::error_code error, const wire::Answer& answer) {
                         if (error != Errc::stopped) done(error ? leader_unreachable(error) : answer);
                       });
  return answered;
}

Task<JoinProcedure::Outcome> JoinProcedure::leave_first() {
  if (running_->only_table) {
    const bool is_unused = co_await close_unused_table();
    if (!is_unused)
      co_return Status{Errc::conflict, fmt::format("this node's cluster may be in use by now. {}", kept())};
  }
  const Status status = co_await leave_.leave();
  if (status) co_return Status{status.code, "the node could not leave its present cluster first: " + status.message};
  running_->has_left = true;
  co_return GreetAgain{};
}

/// A write through another member may still come, or be unknown here. The leave hands that entry over, so it stays with
/// the other members. The last of them has all partitions, finds its table used, and does not join.
Task<bool> JoinProcedure::close_unused_table() {
  if (parts_.heartbeats.table_use() != TableUse::unused) co_return false;
  if (!member_.is_misplaced()) {
    running_->refuses_clients = true;
    member_.set_misplaced(std::string(kLeavesUnusedCluster));
  }
  const OwnTable table = co_await inspect_own_table();
  co_return !table.is_used && parts_.heartbeats.table_use() == TableUse::unused;
}

Task<Status> JoinProcedure::copy_entries(bool drop_copies) {
  // The cluster's copies of this node's entries may go only if the originals replace them.
  const JoinCopyOptions options{.drop_copies = drop_copies && precondition() == JoinPrecondition::none,
                                .time_ahead = member_.clock().target_time_ahead(),
                                .conflicts = running_->conflicts,
                                .precondition = precondition()};
  const auto copy = [target = member_.target(), options](MembershipCallbacks& node, StatusHandler done) {
    node.copy_into(target, options, [&node, done = std::move(done)](Status status) mutable {
      status ? done(std::move(status)) : node.finish_copy(std::move(done));
    });
  };
  return member_.data().run<Status>(copy);
}

Task<wire::Answer> JoinProcedure::ask_leader(ClusterMapPtr map, wire::CallKind kind) {
  return parts_.leader_calls.ask(std::move(map), member_.make_call(kind), member_.options().step_timeout);
}

Task<> JoinProcedure::become_member(ClusterMapPtr map) {
  leader_.stop_leading();
  // `switch_to` drops the node's own table, so the new membership must be on disk first.
  const StoredMembership as{member_.id(), map, agreement::newcomer_to(*map)};
  co_await member_.keep(as);
  running_->has_moved = true;
  enter_cluster(parts_, map, as.voter);
  member_.set_target(nullptr);  // only now, because the clock continues from that of the target
  member_.data().apply([map](MembershipCallbacks& node) { node.switch_to(map); });
  member_.set_misplaced({});
  running_->refuses_clients = false;
  co_await member_.data().applied();
}

void JoinProcedure::abandon() {
  member_.calls().call(*member_.target(), member_.target()->leader, member_.make_call(wire::CallKind::abandon),
                       member_.options().step_timeout);
}

Task<Status> JoinProcedure::roll_back(Status status) {
  if (status.code == Errc::stopped) co_return status;
  abandon();
  const auto undo = [](MembershipCallbacks& node, auto done) { node.abandon_join(std::move(done)); };
  co_await member_.data().run(undo);
  member_.set_target(nullptr);
  status.message = fmt::format("{}. {}", status.message, kept());
  if (!running_->only_table && status.code != Errc::conflict && status.code != Errc::incompatible)
    status.message += " Entries that were already copied into the other cluster stay there.";
  co_return status;
}

std::string_view JoinProcedure::kept() const {
  return running_->has_left
             ? "No entry is lost, but this node has left its former cluster and is now alone: join it again."
             : "Nothing is lost: this node goes on as before.";
}

void JoinProcedure::on_target_map(const ClusterMapPtr& map) {
  if (!member_.target() || !is_newer(*map, *member_.target())) return;
  member_.set_target(map);
  member_.data().notify([map](MembershipCallbacks& node) { node.on_target_map(map); });
}

bool JoinProcedure::may_host(ClusterId from) const {
  if (!running_) return true;
  if (member_.target()) return false;
  const ClusterMapPtr own = member_.map();
  return own->nodes.size() > 1 || own->cluster < from;
}

}  // namespace dht::cluster
