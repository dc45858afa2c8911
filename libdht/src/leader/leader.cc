#include "leader/leader.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "base/assert.h"
#include "leader/map_delivery.h"
#include "leader/member_addresses.h"
#include "leader/moves/absence.h"
#include "leader/moves/failover.h"
#include "leader/refusal.h"
#include "leader/requests/admission.h"
#include "leader/requests/automatic_minimum.h"
#include "leader/requests/step_aside.h"
#include "map/voters.h"

namespace dht::cluster {

using wire::CallKind;

namespace {

/// After `advance` the leader pauses and only collects events. Each node and each unsettled partition adds this time to
/// the pause. Without the pause, a message from each of N nodes would cause N passes over N nodes.
constexpr Duration kPausePerItem = std::chrono::microseconds(3);
/// A shorter pause is skipped: it would delay hand-overs and save little work.
constexpr Duration kShortestLeaderPause = std::chrono::milliseconds(2);

MoveLimits move_limits(const LeaderOptions& options, const ClusterSettings& settings) {
  if (options.max_moves_per_node) return {*options.max_moves_per_node, *options.max_moves_per_node};
  return {.usual = std::max(128U, settings.partitions / 32), .small = std::max(128U, settings.partitions / 8)};
}

}  // namespace

Leader::Leader(NodeId self, ClusterMapPtr map, const LeaderOptions& options, Instant now, Duration wait)
    : self_(self),
      lease_(options.lease),
      return_patience_(options.return_patience),
      map_(std::move(map)),
      grants_(self, options.lease, *map_, now, wait),
      members_(self, *map_),
      conditions_(options.seed),
      exclusions_(options.lease),
      relief_(options.warnings, now),
      joins_(options.max_clock_skew_ms),
      protocol_(options.protocol_raise_in, now),
      moves_(move_limits(options, map_->settings), options.return_patience, options.lease,
             options.balances_bytes && map_->settings.when_full != WhenFull::evict),
      cluster_time_zero_(now - options.cluster_time) {
  DHT_ASSERT(map_->leader == self && !violation(*map_));
  DHT_ASSERT(options.lease > Duration{0} && options.max_moves_per_node != 0U);
  exclusions_.inherit(options.symptoms, *map_, now);
  joins_.adopt(*map_, now);
  leaves_.adopt(*map_, now);
}

Leader::~Leader() = default;

const ClusterMapPtr& Leader::map() const noexcept { return map_; }

void Leader::on_join(Ticket ticket, const wire::Call& call, std::uint64_t wall_ms, Instant now,
                     LeaderActions& effects) {
  const LeaderContext at = begin_call(CallKind::join, ticket, call.node.id, now, effects);
  if (resigned_) {
    waiting_.answer(CallKind::join, call.node.id, closed_for_now(), effects);
  } else {
    joins_.ask(call, wall_ms, at);
  }
  advance(now, effects);
}

void Leader::on_activate(Ticket ticket, NodeId node, Instant now, LeaderActions& effects) {
  joins_.ask_activation(node, begin_call(CallKind::activate, ticket, node, now, effects));
  advance(now, effects);
}

void Leader::on_settle(Ticket ticket, NodeId node, Instant now, LeaderActions& effects) {
  begin_call(CallKind::settle, ticket, node, now, effects);
  advance(now, effects);
}

void Leader::on_abandon(Ticket ticket, NodeId node, Instant now, LeaderActions& effects) {
  joins_.give_up(node, begin_call(CallKind::abandon, ticket, node, now, effects));
  advance(now, effects);
}

void Leader::on_leave(Ticket ticket, NodeId node, Instant now, LeaderActions& effects, bool checks_room) {
  DHT_ASSERT(node != self_);
  if (TrackedMember* member = members_.find(node)) {
    if (!member->bytes_at_leave || is_active(*map_, node)) member->bytes_at_leave = member->report.statistics.bytes;
    if (std::exchange(member->leave_checks_room, checks_room) != checks_room) moves_.note_room_news();
  }
  leaves_.ask(node, begin_call(CallKind::leave, ticket, node, now, effects));
  advance(now, effects);
}

void Leader::on_step_aside(Ticket ticket, const wire::Call& call, Instant now, LeaderActions& effects) {
  DHT_ASSERT(call.node.id != self_);
  begin_call(CallKind::step_aside, ticket, call.node.id, now, effects);
  if (TrackedMember* member = members_.find(call.node.id)) ask_to_step_aside(*member, call.boot, now);
  advance(now, effects);
}

void Leader::on_goodbye(Ticket ticket, const wire::Call& call, Instant now, LeaderActions& effects) {
  DHT_ASSERT(call.node.id != self_);
  begin_call(CallKind::goodbye, ticket, call.node.id, now, effects);
  grants_.release(call.node.id, call.boot, now);
  advance(now, effects);
}

void Leader::on_forget(Ticket ticket, const wire::Call& call, Instant now, LeaderActions& effects) {
  const LeaderContext at = begin_call(CallKind::forget, ticket, call.node.id, now, effects);
  forgets_.ask(call, at);
  advance(now, effects);
}

wire::Answer Leader::on_wanted_protocol(std::uint16_t version, Instant now, LeaderActions& effects) {
  advance_clock(now);
  if (!holds_lease(now)) return no_majority();
  wire::Answer answer = protocol_.ask(version, context(now, effects));
  if (answer.try_later) note_news();
  advance(now, effects);
  return answer;
}

wire::Answer Leader::on_wanted_copies(std::uint32_t replicas, std::uint32_t minimum, Instant now,
                                      LeaderActions& effects) {
  advance_clock(now);
  if (!holds_lease(now)) return no_majority();
  wire::Answer answer = copies_.ask({replicas, minimum}, context(now, effects));
  if (answer.try_later) note_news();
  advance(now, effects);
  return answer;
}

wire::Answer Leader::on_wanted_replacement(const wire::Call& call, Instant now, LeaderActions& effects) {
  advance_clock(now);
  if (!holds_lease(now)) return no_majority();
  const auto now_ms = static_cast<std::uint64_t>((now - cluster_time_zero_) / std::chrono::milliseconds(1));
  wire::Answer answer = replacements_.ask(call, now_ms, context(now, effects), !moves_.moves_left().empty());
  note_news();
  advance(now, effects);
  return answer;
}

void Leader::on_lease(Instant until, Instant now, LeaderActions& effects) {
  advance_clock(now);
  const bool had_ended = !holds_lease(now) && lease_until_.since_start != Duration::min();
  if (had_ended) grants_ = lease::LeaseTable(self_, lease_, *map_, now, lease_);
  const bool is_new = !holds_lease(now);
  lease_until_ = until;
  if (is_new) {
    note_news();
    update_exclusions(now, effects);
  }
  advance(now, effects);
}

void Leader::set_closed(bool closed) {
  joins_.set_closed(closed);
  note_news();
}

void Leader::on_acknowledged(NodeId node, Revision adopted, Instant now, LeaderActions& effects) {
  advance_clock(now);
  if (is_known(node) && grants_.note_acknowledged(node, now)) note_news();
  TrackedMember* member = members_.find(node);
  if (is_member(map_->find(node)) && member->acknowledge(adopted)) note_news();
  advance(now, effects);
}

void Leader::on_chosen(ClusterMapPtr map, Instant now, LeaderActions& effects) {
  DHT_ASSERT(map != nullptr);
  advance_clock(now);
  if (proposal_ != nullptr && map->revision >= proposal_->revision) proposal_ = nullptr;
  if (map->revision > map_->revision) adopt(std::move(map), now, effects);
  advance(now, effects);
}

void Leader::on_refused(ClusterMapPtr newest, Instant now, LeaderActions& effects) {
  advance_clock(now);
  proposal_ = nullptr;
  note_news();
  // If there is no newer map, do not propose again now: the new proposal could be refused, too. The next event makes
  // the leader propose again.
  if (newest == nullptr || newest->revision <= map_->revision) return;
  adopt(std::move(newest), now, effects);
  advance(now, effects);
}

void Leader::on_tick(Instant now, LeaderActions& effects) {
  advance_clock(now);
  update_exclusions(now, effects);
  push_map_again(context(now, effects));
  survey_members(context(now, effects));
  if (protocol_.update(context(now, effects))) note_news();
  // No other event tells that the wait for a voter is over.
  const auto is_overdue_voter = [&](NodeId voter) { return is_overdue(voter, *map_, members_, now, return_patience_); };
  if (std::ranges::any_of(map_->voters, is_overdue_voter) && count_members(*map_) >= kFewestSafeVoters) note_news();
  must_check_orders_ = true;
  advance(now, effects);
  if (has_news_ || resigned_ || !may_propose(now)) return;
  const std::set<NodeId> unfit = ineligible(now);
  if (!moves_.even_out(*map_, {grants_, members_, exclusions_, unfit, suspects_.partitions(), now})) return;
  note_news();
  advance(now, effects);
}

void Leader::resign() {
  resigned_ = true;
  note_news();
}

void Leader::resume(Instant now, LeaderActions& effects) {
  advance_clock(now);
  resigned_ = is_departing_ = false;
  note_news();
  advance(now, effects);
}

bool Leader::is_proposing() const noexcept { return proposal_ != nullptr; }

bool Leader::has_leaves(Instant now) const {
  const std::vector<NodeId> asking = waiting_.nodes(CallKind::leave);
  const bool asked =
      std::any_of(asking.begin(), asking.end(), [&](NodeId node) { return grants_.is_alive(node, now); });
  return asked || std::any_of(map_->nodes.begin(), map_->nodes.end(), [&](const NodeRecord& node) {
           return node.id != self_ && node.state == NodeState::leaving && grants_.is_alive(node.id, now);
         });
}

std::vector<NodeId> Leader::successors(Instant now) const {
  std::vector<NodeId> nodes;
  const std::set<NodeId> unfit = ineligible(now);
  for (const NodeRecord& node : map_->nodes) {
    if (node.id == self_ || node.state != NodeState::active || unfit.contains(node.id)) continue;
    if (waiting_.has(CallKind::leave, node.id)) continue;
    if (grants_.is_alive(node.id, now) && !exclusions_.contains(node.id)) nodes.push_back(node.id);
  }
  // Voters come first: any other node needs a change of voters to lead. Among equals, nodes with the newest map come
  // first.
  std::stable_partition(nodes.begin(), nodes.end(),
                        [this](NodeId node) { return members_.of(node).acknowledged >= map_->revision; });
  std::stable_partition(nodes.begin(), nodes.end(), [this](NodeId node) { return may_lead(*map_, node); });
  // A member whose leave was refused may ask again. Two such members would pass the leadership back and forth, and a
  // leader that wants to leave admits no joins.
  std::stable_partition(nodes.begin(), nodes.end(),
                        [this](NodeId node) { return !members_.of(node).leave_checks_room.has_value(); });
  return nodes;
}

void Leader::stop(LeaderActions& effects) {
  resigned_ = true;
  waiting_.answer_all(refusal_for_now(Errc::not_applied, "the cluster's leader has changed; ask again"), effects);
}

/// Notes which nodes have become silent, and whether a retry is due. Every event handler calls this first, and
/// `advance` last.
void Leader::advance_clock(Instant now) {
  if (grants_.advance_to(now)) note_news();
  if (const auto retry_at = moves_.retry_at(); retry_at && now >= *retry_at) note_news();
}

LeaderContext Leader::context(Instant now, LeaderActions& effects) {
  return {self_, map_, proposal_, grants_, members_, waiting_, now, effects};
}

/// Stores a call. The leader answers it when the map and the members are in the state that the caller waits for.
LeaderContext Leader::begin_call(CallKind kind, Ticket ticket, NodeId node, Instant now, LeaderActions& effects) {
  advance_clock(now);
  const NodeRecord* record = map_->find(node);
  // The call of a joining node is enough to count it as alive. The call of a member is not enough, because it does not
  // prove that the member hears this leader.
  if (record == nullptr || record->state == NodeState::joining) grants_.note_heard(node, now);
  note_news();
  waiting_.add(kind, node, ticket, effects);
  return context(now, effects);
}

bool Leader::is_known(NodeId node) const { return map_->find(node) != nullptr || joins_.knows(node); }

bool Leader::is_down_in_proposal(NodeId node) const {
  if (proposal_ == nullptr) return false;
  const NodeRecord* record = proposal_->find(node);
  return record == nullptr || record->state == NodeState::down;
}

wire::LeaseGrant Leader::grant(NodeId node, const wire::LeaseRequest& ask, bool may_grant, Instant now) {
  if (!is_known(node)) return lease::LeaseTable::nothing(ask);
  if (grants_.on_ask(node, ask, now)) note_news();
  if (!may_grant || is_down_in_proposal(node)) return lease::LeaseTable::nothing(ask);
  return grants_.grant(node, ask, now, lease_until_);
}

void Leader::update_exclusions(Instant now, LeaderActions& effects) {
  if (!holds_lease(now)) return;
  if (exclusions_.update(context(now, effects))) note_news();
  if (relief_.update(context(now, effects))) note_news();
  grants_.fence(exclusions_.fenced());
}

/// Adopts a newer chosen map, which this leader or another node has proposed.
void Leader::adopt(ClusterMapPtr map, Instant now, LeaderActions& effects) {
  members_.adopt(*map_, *map);
  map_ = std::move(map);
  note_news();
  grants_.adopt(*map_, now);
  conditions_.keep_only(*map_);
  joins_.adopt(*map_, now);
  leaves_.adopt(*map_, now);
  push_new_map(context(now, effects));
}

/// Proposes a map change if one is needed. Then sends the orders and answers that are due. If it is called before
/// `next_advance_`, it only notes that this work is pending.
void Leader::advance(Instant now, LeaderActions& effects) {
  is_advance_deferred_ = now < next_advance_;
  if (is_advance_deferred_) return;
  const LeaderContext at = context(now, effects);
  const bool is_busy = has_news_ || !waiting_.empty();
  joins_.close_abandoned(at);
  if (has_news_ && may_propose(now)) propose(at);
  joins_.answer(at, joins_.awaits_quiet(waiting_) && is_quiet(at));
  // These answers depend on which members are alive. A leader without a lease cannot know that.
  if (holds_lease(now)) {
    answer_step_asides(at);
    leaves_.answer(at);
    forgets_.answer(at);
  }
  if (std::exchange(must_check_orders_, false)) order(now, effects);
  const Duration pause = kPausePerItem * static_cast<Duration::rep>(map_->nodes.size() + moves_.unsettled());
  if (is_busy && pause >= kShortestLeaderPause) next_advance_ = now + pause;
}

bool Leader::is_draining(NodeId node, Instant now) const {
  return is_stepping_aside(members_.of(node), now) || exclusions_.is_drained(node) || members_.of(node).is_damaged();
}

/// Returns the active nodes that must not get a partition, a vote or the leadership.
std::set<NodeId> Leader::ineligible(Instant now) const {
  std::set<NodeId> nodes = joins_.starting_over(*map_);
  for (const auto& [node, member] : members_.all()) {
    if (member.joined_at || member.returned_at || is_draining(node, now)) nodes.insert(node);
  }
  return nodes;
}

bool Leader::may_propose(Instant now) const noexcept {
  const bool has_more_to_do = !resigned_ || !map_->next_voters.empty();
  // A leader without a lease may be cut off from the cluster. So it cannot know which members are alive.
  return proposal_ == nullptr && has_more_to_do && map_->leader == self_ && holds_lease(now);
}

/// Proposes one map change with everything that is ready.
void Leader::propose(const LeaderContext& at) {
  has_news_ = false;
  must_check_orders_ = true;  // the plan may change
  MapChange change(*map_);
  change_all(at, change);
  if (change.empty()) return;
  proposal_ = std::make_shared<const ClusterMap>(std::move(change).finish());
  at.effects.propose = proposal_;
}

void Leader::change_all(const LeaderContext& at, MapChange& change) {
  if (resigned_) return change.finish_voter_change();
  protocol_.raise(at, change);
  copies_.set_requested(at, change);
  forgets_.judge(at);
  joins_.remove_failed(at, change);
  joins_.activate(change);
  change_states(at, change);
  change_addresses(members_, exclusions_, change);
  leaves_.begin(at, change);
  std::set<NodeId> ineligible = this->ineligible(at.now);
  for (const NodeRecord& node : change.map().nodes) {
    // Give nothing yet to a node that becomes a member by this change: it does not know this yet, and would refuse.
    // Also give nothing yet to a durable member that comes back: it must first report its old copies.
    const NodeRecord* before = map_->find(node.id);
    const bool joins = before != nullptr && before->state == NodeState::joining;
    const bool comes_back = before != nullptr && before->state == NodeState::down && node.is_durable;
    if (is_member(&node) && (joins || comes_back) && node.id != self_) ineligible.insert(node.id);
  }
  change_voters(at, change);
  relief_.apply(at, change.map(), !moves_.warnings().empty());
  const MoveInputs inputs{
      grants_, members_, exclusions_, ineligible, suspects_.partitions(), at.now, is_departing_ ? self_ : NodeId{}};
  remove_backups_without_copy(at, change);
  suspects_.resolve(at, change);
  fail_over(at, exclusions_, return_patience_, change);
  hand_over_to_backups_ahead(at, change);
  moves_.finish(*map_, inputs, change);
  takeover_.take_over(at, ineligible, return_patience_, change);
  forgets_.carry_out(at, ineligible, change);
  leaves_.remove(at, change);
  remove_replaced(change);
  joins_.admit(at, change);
  moves_.begin(*map_, inputs, change);
  CopyChanges::note_progress(at, change);
  fit_automatic_minimum(at, change);
  joins_.count_moves(change.map(), moves_.moves_left());
  replacements_.choose(at, moves_.holds_back() || !moves_.moves_left().empty(), change);
}

/// Marks silent members as down. Marks members that were down and are alive again as active.
void Leader::change_states(const LeaderContext& at, MapChange& change) const {
  for (const NodeRecord& node : map_->nodes) {
    const bool is_alive = at.is_alive(node.id);
    if (node.state == NodeState::down && is_alive) {
      change.mark_active(node.id);
      reopen_partitions_of(node.id, change);
    }
    if (is_member(&node) && !is_alive) change.mark_down(node.id);
  }
}

/// Removes each down member that has no role if another member has its name: the down member will not return.
void Leader::remove_replaced(MapChange& change) const {
  for (const NodeId node : replaced_nodes(change.map())) {
    if (is_removable(change.map(), node)) change.remove_node(node);
  }
}

void Leader::order(Instant now, LeaderActions& effects) {
  if (resigned_ || map_->leader != self_) return;
  const std::set<NodeId> ineligible = this->ineligible(now);
  moves_.order(*map_, proposal_.get(), {grants_, members_, exclusions_, ineligible, suspects_.partitions(), now},
               effects);
}

/// True if no move is planned or running and all living members have the map.
bool Leader::is_quiet(const LeaderContext& at) const {
  return may_propose(at.now) && !has_news_ && !moves_.holds_back() && moves_.moves_left().empty() &&
         everybody_has(map_->revision, at);
}

}  // namespace dht::cluster
