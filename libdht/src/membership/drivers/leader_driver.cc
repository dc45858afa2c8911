#include "membership/drivers/leader_driver.h"

#include <memory>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "agreement/quorum.h"
#include "base/assert.h"
#include "leader/refusal.h"
#include "lease/rules.h"
#include "map/voters.h"

namespace dht::cluster {
namespace {

constexpr Duration kTryAgain = std::chrono::milliseconds(50);

bool is_for_leader(wire::CallKind kind) {
  using enum wire::CallKind;
  return kind == join || kind == activate || kind == settle || kind == abandon || kind == leave || kind == heartbeat ||
         kind == forget || kind == step_aside || kind == goodbye;
}

}  // namespace

LeaderDriver::LeaderDriver(LocalMember& member, VoterDriver& voter) : member_(member), voter_(voter) {}

LeaderDriver::~LeaderDriver() = default;

bool LeaderDriver::holds_lease() const { return lease_ && member_.scheduler().now() < lease_->until(); }

void LeaderDriver::begin_leading(ClusterMapPtr map, Duration wait, bool is_elected) {
  DHT_ASSERT(map->leader == member_.id());
  ++times_led_;
  member_.clock().trust();
  const Instant now = member_.scheduler().now();
  const LeaderOptions options{.lease = member_.lease(),
                              .max_moves_per_node = member_.options().max_moves_per_node,
                              .return_patience = member_.options().return_patience,
                              .seed = member_.scheduler().random(),
                              .symptoms = member_.view().symptoms,
                              .cluster_time = member_.clock().at(now),
                              .warnings = member_.view().warnings,
                              .balances_bytes = member_.options().balances_bytes,
                              .protocol_raise_in = member_.view().protocol_raise_in};
  leads_since_ = now;
  is_looking_ = false;
  claimants_.clear();
  lease_.emplace(options.lease);
  elections_ = lease::ElectionPolicy(options.lease);
  // A winner may hear of its election from another member first.
  if (is_elected || now < voter_.former_leases_end()) elections_.note_election(now);
  leader_.emplace(member_.id(), map, options, now, wait);
  leader_->set_closed(closed_);
  member_.note_leader_heard(map->cluster);
  renew();
  acknowledge_own(map->revision, {});
}

void LeaderDriver::acknowledge_own(Revision revision, LeaderActions effects) {
  if (member_.data().has_applied_all()) {
    leader_->on_acknowledged(member_.id(), revision, member_.scheduler().now(), effects);
    return carry_out(std::move(effects));
  }
  carry_out(std::move(effects));
  member_.data().when_applied([this, revision, times_led = times_led_] {
    if (leader_ && times_led == times_led_) on_acknowledged(member_.id(), revision);
  });
}

void LeaderDriver::on_acknowledged(NodeId node, Revision revision) {
  LeaderActions effects;
  leader_->on_acknowledged(node, revision, member_.scheduler().now(), effects);
  carry_out(std::move(effects));
}

void LeaderDriver::stop_leading() {
  if (!leader_) return;
  LeaderActions effects;
  leader_->stop(effects);
  carry_out(std::move(effects));
  leader_.reset();
  lease_.reset();
  confirm_timer_.reset();
}

void LeaderDriver::learn(ClusterMapPtr map) {
  if (!leader_ || map->revision <= leader_->map()->revision) return;
  LeaderActions effects;
  leader_->on_chosen(std::move(map), member_.scheduler().now(), effects);
  carry_out(std::move(effects));
}

void LeaderDriver::set_closed(bool closed) {
  closed_ = closed;
  if (leader_) leader_->set_closed(closed_);
}

void LeaderDriver::on_call(wire::Call call, Answerer answer) {
  if (!leader_) return answer(not_leading());
  const bool sets_copies = call.kind == wire::CallKind::statistics && call.requested.min_copies;
  if (call.wanted_protocol != 0 || sets_copies || call.hello.replacement_obstacle) {
    LeaderActions effects;
    const Instant now = member_.scheduler().now();
    wire::Answer given;
    if (call.hello.replacement_obstacle) {
      given = leader_->on_wanted_replacement(call, now, effects);
    } else if (sets_copies) {
      given = leader_->on_wanted_copies(call.requested.replicas.value_or(0), *call.requested.min_copies, now, effects);
    } else {
      given = leader_->on_wanted_protocol(call.wanted_protocol, now, effects);
    }
    carry_out(std::move(effects));
    return answer(std::move(given));
  }
  if (call.kind == wire::CallKind::statistics) {
    return answer({.statistics = std::make_shared<ClusterStatistics>(leader_->statistics(member_.scheduler().now()))});
  }
  if (!is_for_leader(call.kind)) {
    return answer(refusal(Errc::invalid_argument, "this call is not one that a leader answers"));
  }
  const bool goes = call.kind == wire::CallKind::leave || call.kind == wire::CallKind::step_aside ||
                    call.kind == wire::CallKind::goodbye;
  if (goes && call.node.id == member_.id()) {
    return answer(refusal(Errc::conflict, "the leader cannot leave before another member leads"));
  }
  if (call.kind == wire::CallKind::join) answer = logged(call.node, std::move(answer));
  if (call.kind == wire::CallKind::heartbeat && call.heartbeat.lease_ask)
    return on_heartbeat(std::move(call), std::move(answer));
  pass_to_leader(call, std::move(answer));
}

wire::Answer LeaderDriver::not_leading() const {
  wire::Answer later = refusal_for_now(Errc::not_applied, "this node does not lead its cluster");
  later.map = member_.map();
  return later;
}

void LeaderDriver::pass_to_leader(const wire::Call& call, Answerer answer) {
  if (!leader_) return answer(not_leading());
  const Ticket ticket = ++last_ticket_;
  waiting_.emplace(ticket, std::move(answer));
  LeaderActions effects;
  dispatch(call, ticket, effects);
  carry_out(std::move(effects));
}

void LeaderDriver::dispatch(const wire::Call& call, Ticket ticket, LeaderActions& effects) {
  const Instant now = member_.scheduler().now();
  switch (call.kind) {
    case wire::CallKind::join:
      return leader_->on_join(ticket, call, member_.scheduler().wall_ms(), now, effects);
    case wire::CallKind::activate:
      return leader_->on_activate(ticket, call.node.id, now, effects);
    case wire::CallKind::settle:
      return leader_->on_settle(ticket, call.node.id, now, effects);
    case wire::CallKind::abandon:
      return leader_->on_abandon(ticket, call.node.id, now, effects);
    case wire::CallKind::leave:
      return leader_->on_leave(ticket, call.node.id, now, effects, call.checks_room);
    case wire::CallKind::heartbeat:
      return leader_->on_heartbeat(ticket, call, now, effects, is_verified(call));
    case wire::CallKind::forget:
      return leader_->on_forget(ticket, call, now, effects);
    case wire::CallKind::step_aside:
      return leader_->on_step_aside(ticket, call, now, effects);
    case wire::CallKind::goodbye:
      return leader_->on_goodbye(ticket, call, now, effects);
    default:
      break;
  }
}

/// Each node counts its lease requests, among other claims, and sends the count. If the count has not grown, this
/// heartbeat comes from an older process, or a later heartbeat has arrived before it.
bool LeaderDriver::is_superseded(const wire::Call& call) {
  const std::uint64_t claims = call.heartbeat.lease_ask->claims;
  return claims != 0 && call.node.id != member_.id() && claims <= rollbacks_.remembered(call.node.id);
}

/// Remembers the caller's number of claims, and adds the claims of other members to the answer. The first lease of a
/// process needs its claim on this leader's disk, because that keeps out a process with a copy of the directory.
/// Renewals wait for no disk.
void LeaderDriver::on_heartbeat(wire::Call call, Answerer answer) {
  const NodeId caller = call.node.id;
  if (is_superseded(call)) {
    wire::Answer superseded = refusal(Errc::conflict, "another process of this node was started later");
    superseded.remembered = rollbacks_.remembered(caller);
    return answer(std::move(superseded));
  }
  const std::uint64_t claims = call.heartbeat.lease_ask->claims;
  const std::uint64_t boot = call.heartbeat.lease_ask->boot;
  if (caller != member_.id()) rollbacks_.remember(caller, claims);
  // After an early election, another process with a copy of the directory may still hold a lease of the former leader.
  const bool must_wait = call.node.is_durable && !call.heartbeat.lease_ask->holds_lease &&
                         member_.scheduler().now() < voter_.former_leases_end();
  answer = [this, caller, must_wait, answer = std::move(answer)](wire::Answer given) mutable {
    if (must_wait && given.heartbeat.grant) given.heartbeat.grant->length_ms = 0;
    given.heartbeat.member_claims = claims_to_store(caller);
    answer(std::move(given));
  };
  const auto known = claimants_.find(caller);
  // Without a claim, a replaced process whose disk hangs cannot be told from a new one. Neither may report for the
  // node.
  const bool is_other_process = known != claimants_.end() && known->second.boot != boot;
  if (claims == 0 && is_other_process && has_joined(*leader_->map(), caller))
    return answer(refusal_for_now(Errc::conflict, "this process of the node has not stored a claim yet"));
  if (claims == 0 || (known != claimants_.end() && !is_other_process)) return pass_to_leader(call, std::move(answer));

  if (claimants_.size() > 2 * leader_->map()->nodes.size())
    std::erase_if(claimants_, [this](const auto& item) { return leader_->map()->find(item.first) == nullptr; });
  claimants_[caller] = {.boot = boot};
  rollbacks_.when_durable([this, caller, boot] {
    const auto still = claimants_.find(caller);
    if (still != claimants_.end() && still->second.boot == boot) still->second.is_stored = true;
  });
  rollbacks_.when_durable_or_after(lease::claim_patience(member_.lease()),
                                   [this, call = std::move(call), answer = std::move(answer)]() mutable {
                                     pass_to_leader(call, std::move(answer));
                                   });
}

bool LeaderDriver::is_verified(const wire::Call& call) const {
  if (!call.node.is_durable || !call.heartbeat.lease_ask) return true;
  const auto found = claimants_.find(call.node.id);
  return found != claimants_.end() && found->second.boot == call.heartbeat.lease_ask->boot && found->second.is_stored;
}

/// Returns the counts of claims that `caller` must store. In a large cluster only the voters store all counts, because
/// a restarted node needs only their answers. The other members store only the leader's count.
wire::NodeNumbers LeaderDriver::claims_to_store(NodeId caller) {
  wire::NodeNumbers counts;
  const ClusterMapPtr map = member_.map();
  if (caller == member_.id()) return counts;
  if (rollbacks_.stored_claims() != 0) counts.emplace_back(member_.id(), rollbacks_.stored_claims());
  if (map->nodes.size() > kSmallCluster && !map->is_voter(caller)) return counts;
  for (const NodeRecord& node : map->nodes) {
    const std::uint64_t claims = rollbacks_.remembered(node.id);
    if (claims != 0 && node.id != caller) counts.emplace_back(node.id, claims);
  }
  return counts;
}

LeaderDriver::Answerer LeaderDriver::logged(const NodeRecord& joiner, Answerer answer) {
  return [this, joiner, answer = std::move(answer)](wire::Answer given) mutable {
    if (given.error && !given.try_later) {
      member_.log(LogLevel::info, fmt::format("refused the join of {} at {}: {}", joiner.name,
                                              to_string(joiner.address), given.message));
    }
    answer(std::move(given));
  };
}

void LeaderDriver::on_tick() {
  if (!leader_) return;
  if (holds_lease()) member_.note_leader_heard(leader_->map()->cluster);
  LeaderActions effects;
  leader_->on_tick(member_.scheduler().now(), effects);
  carry_out(std::move(effects));
  hand_over_if_excluded();
}

void LeaderDriver::carry_out(LeaderActions effects) {
  if (effects.propose) propose(std::move(effects.propose));
  if (leader_) push(leader_->map(), effects.push);
  for (const LeaderActions::Order& order : effects.orders)
    this->order(order);
  for (LeaderActions::Reply& reply : effects.replies)
    this->reply(std::move(reply));
  if (leader_) arm();
}

void LeaderDriver::arm() {
  const Instant now = member_.scheduler().now();
  const std::optional<Instant> at = leader_->look_again_at();
  if (!at || *at <= now || (looks_again_at_ && *looks_again_at_ <= *at)) return;
  looks_again_at_ = at;
  member_.later(*at - now, [this, at] {
    if (looks_again_at_ != at) return;  // an earlier timer has replaced this one
    looks_again_at_.reset();
    on_tick();
  });
}

void LeaderDriver::propose(ClusterMapPtr map) {
  voter_.maps().compare_and_set(
      map->revision - 1, map, [this, map, times_led = times_led_](std::error_code error, const ClusterMapPtr& newest) {
        if (leader_ && times_led == times_led_) on_proposed(map, error, newest);
      });
}

void LeaderDriver::on_proposed(const ClusterMapPtr& map, std::error_code error, const ClusterMapPtr& newest) {
  if (error == Errc::stopped) return;
  // Until the outcome is known, keep the proposal: nodes that it marks as down get no lease.
  if (error == Errc::outcome_unknown) return find_out(map);
  if (error) return refuse(newest);
  const Instant now = member_.scheduler().now();
  LeaderActions effects;
  leader_->on_chosen(map, now, effects);
  member_.adopt(map);
  if (!leader_) return;  // the new map names another leader
  acknowledge_own(map->revision, std::move(effects));
}

void LeaderDriver::find_out(const ClusterMapPtr& map) {
  voter_.maps().read([this, map, times_led = times_led_](std::error_code error, const ClusterMapPtr& newest) {
    if (!leader_ || times_led != times_led_ || error == Errc::stopped) return;
    if (error) {
      return member_.later(member_.jittered(kTryAgain), [this, map, times_led] {
        if (leader_ && times_led == times_led_) find_out(map);
      });
    }
    *newest == *map ? on_proposed(map, {}, newest) : refuse(newest);
  });
}

/// Drops the proposed change: it was not made, or a newer map has replaced it. `newest` may be null.
void LeaderDriver::refuse(const ClusterMapPtr& newest) {
  LeaderActions effects;
  leader_->on_refused(newest ? newest : leader_->map(), member_.scheduler().now(), effects);
  carry_out(std::move(effects));
  if (newest) member_.adopt(newest);
}

void LeaderDriver::push(const ClusterMapPtr& map, const std::vector<NodeId>& nodes) {
  for (const NodeId node : nodes) {
    wire::Call call = member_.make_call(wire::CallKind::push_map);
    call.map = map;
    member_.calls().send_map(member_.addresses().peer_of(*map, node), std::move(call), member_.options().step_timeout,
                             [this, node, revision = map->revision, times_led = times_led_](
                                 std::error_code error, const wire::Answer& answer) {
                               if (!error && !answer.error && leader_ && times_led == times_led_)
                                 on_acknowledged(node, revision);
                             });
  }
}

void LeaderDriver::order(const LeaderActions::Order& order) {
  if (order.primary == member_.id()) return member_.hand_over(order.hand_overs);
  wire::Call call = member_.make_call(wire::CallKind::hand_over);
  call.hand_overs = order.hand_overs;
  // Ignore the answer: the leader's logic repeats the order until the primary has reported that it stopped.
  member_.calls().call(*leader_->map(), order.primary, std::move(call), member_.options().step_timeout);
}

void LeaderDriver::reply(LeaderActions::Reply reply) {
  const auto found = waiting_.find(reply.ticket);
  DHT_ASSERT(found != waiting_.end());
  Answerer answer = std::move(found->second);
  waiting_.erase(found);
  reply.answer.cluster_time_ns = static_cast<std::uint64_t>(member_.clock().at(member_.scheduler().now()).count());
  answer(std::move(reply.answer));
}

void LeaderDriver::renew() {
  confirm_timer_.reset();
  if (!leader_ || ask_voters() != lease::Election::early || !leader_) return;
  confirm_timer_ = member_.scheduler().call_later(lease::confirm_interval(member_.lease()), [this] {
    if (!member_.is_stalled()) ask_voters();
  });
}

lease::Election LeaderDriver::ask_voters() {
  const ClusterMapPtr map = leader_->map();
  const Instant now = member_.scheduler().now();
  const std::uint64_t ask = lease_->ask(now);
  // Fewer voters elect nobody without this leader.
  const lease::Election rule = map->voters.size() < kFewestSafeVoters ? lease::Election::after_lease
                                                                      : elections_.rule(leader_->sync_median(), now);
  for (const NodeId voter : agreement::all_voters(*map)) {
    wire::Call call;
    call.kind = wire::CallKind::confirm;
    call.voter = {.cluster = map->cluster,
                  .voter = voter,
                  .leader_term = map->leader_term,
                  .allows_early_election = rule == lease::Election::early};
    auto on_answer = [this, ask, now, voter, times_led = times_led_](std::error_code error,
                                                                     const wire::Answer& answer) {
      if (!leader_ || times_led != times_led_ || error || !answer.reply) return;
      const Instant answered = member_.scheduler().now();
      elections_.note_round_trip(answered - now, answered);
      on_confirmed(ask, voter, *answer.reply);
    };
    if (voter == member_.id()) {
      call.node.id = voter;
      voter_.on_call(call, true, [on_answer](const wire::Answer& answer) { on_answer({}, answer); });
    } else {
      voter_.ask(*map, voter, std::move(call), std::move(on_answer));
    }
  }
  return rule;
}

void LeaderDriver::on_confirmed(std::uint64_t ask, NodeId voter, const wire::VoterReply& reply) {
  const Instant before = lease_->until();
  lease_->on_reply(ask, voter, reply, *leader_->map());
  const bool has_successor = reply.leader_term > leader_->map()->leader_term;
  if (!holds_lease() && (has_successor || reply.revision > leader_->map()->revision)) return look_for_newest();
  // After an early election the members must hear of the new leader while their leases last.
  if (has_successor && !leader_->has_resigned()) look_for_newest();
  if (lease_->until() == before) return;
  LeaderActions effects;
  leader_->on_lease(lease_->until(), member_.scheduler().now(), effects);
  carry_out(std::move(effects));
}

/// Reads which map is chosen, because a voter has accepted a map that this leader does not know. That map may name
/// another leader, or voters that this leader does not ask for confirmation. Then perhaps no node leads.
void LeaderDriver::look_for_newest() {
  if (std::exchange(is_looking_, true)) return;
  voter_.maps().read([this, times_led = times_led_](std::error_code, const ClusterMapPtr& newest) {
    if (!leader_ || times_led != times_led_) return;
    is_looking_ = false;
    if (newest) member_.adopt(newest);
  });
}

}  // namespace dht::cluster
