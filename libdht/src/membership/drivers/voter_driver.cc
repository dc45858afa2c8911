#include "membership/drivers/voter_driver.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include <dht/error.h>

#include "leader/moves/failover.h"
#include "leader/refusal.h"
#include "lease/rules.h"
#include "map/map_change.h"
#include "map/node_roles.h"
#include "map/voters.h"

namespace dht::cluster {

using wire::CallKind;

namespace {

constexpr int kRetriesPerLease = 8;

bool is_only_voter(const ClusterMap& map, NodeId id) {
  return map.voters == std::vector<NodeId>{id} && map.next_voters.empty();
}

}  // namespace

VoterDriver::VoterDriver(LocalMember& member, OnElected on_elected)
    : member_(member),
      on_elected_(std::move(on_elected)),
      register_(member.id(), member.boot(), member.scheduler(),
                [this](const ClusterMap& map, NodeId voter, wire::Call call, AnswerHandler handler) {
                  ask(map, voter, std::move(call), std::move(handler));
                }),
      duty_(member.lease(), member.scheduler().now(), member.scheduler().random()) {
  if (!member.has_past()) {
    register_.become(member.map(), agreement::founder_of(member.map()));
    return;
  }
  const StoredMembership& past = *member.options().past;
  register_.become(past.map, past.voter);
  has_just_restarted_ = true;
  // Without other voters, no other node can have been elected: do not wait for a leader.
  if (is_only_voter(*past.map, member.id()) && (!past.voter.map || is_only_voter(*past.voter.map, member.id()))) {
    duty_.forget_leader(member.scheduler().now());
  }
}

void VoterDriver::enter(const ClusterMapPtr& map, agreement::AcceptorState vote) {
  begin(*map);
  register_.become(map, std::move(vote));
}

void VoterDriver::learn(const ClusterMapPtr& map) {
  register_.learn(map);
  // If there is a new leader, end this node's election, which cannot succeed any more. The new leader may be this node:
  // then its map changes would have to wait for the end of the election.
  if (standing_in_ && map->leader_term != *standing_in_) register_.give_up_election();
}

void VoterDriver::begin(const ClusterMap& map) {
  ++stay_;
  standing_in_.reset();
  early_term_ = 0;
  duty_ = lease::ElectionTimer(lease::length_of(map.settings), member_.scheduler().now(), member_.scheduler().random());
}

void VoterDriver::ask(const ClusterMap& map, NodeId voter, wire::Call call, AnswerHandler handler) {
  call.node = member_.make_call(call.kind).node;
  if (call.map) member_.exclude_older_peers(*call.map);
  const Peer peer = voter == member_.id() ? Peer{.node = voter} : member_.addresses().peer_of(map, voter);
  if (call.kind != CallKind::prepare || !call.voter->election) return send(peer, std::move(call), std::move(handler));
  ask_patiently(peer, std::move(call), kRetriesPerLease, std::move(handler));
}

/// A voter that has heard the old leader a little later than this node refuses for just that time. Without a retry the
/// round would wait for the old leader's vote, until that call times out.
void VoterDriver::ask_patiently(const Peer& voter, wire::Call call, int retries, AnswerHandler handler) {
  auto on_answer = [this, voter, call, retries, handler = std::move(handler)](std::error_code error,
                                                                              wire::Answer answer) mutable {
    const bool is_awaited = awaits_starting_voters();
    const bool refuses_for_now = !error && answer.try_later && !answer.map;
    const bool asks_again = is_awaited || (answer.error == Errc::conflict && retries > 0);
    if (!refuses_for_now || !asks_again) return handler(error, std::move(answer));
    if (is_awaited) {
      register_.prolong_wait_for_minority();
    } else {
      --retries;
    }
    member_.later(
        member_.lease() / kRetriesPerLease, [this, voter, call, retries, handler = std::move(handler)]() mutable {
          const bool goes_on = standing_in_ && !duty_.forbids_election(member_.scheduler().now());
          goes_on ? ask_patiently(voter, std::move(call), retries, std::move(handler)) : handler(Errc::not_applied, {});
        });
  };
  send(voter, std::move(call), std::move(on_answer));
}

bool VoterDriver::awaits_starting_voters() const {
  return has_just_restarted_ && first_candidacy_ && member_.scheduler().now() < *first_candidacy_ + 2 * member_.lease();
}

void VoterDriver::send(const Peer& peer, wire::Call call, AnswerHandler handler) {
  if (peer.node == member_.id()) {
    return member_.later({}, [this, call = std::move(call), handler = std::move(handler)]() mutable {
      on_call(call, false,
              [handler = std::move(handler)](wire::Answer answer) mutable { handler({}, std::move(answer)); });
    });
  }
  const Duration timeout = timeout_of(call, peer.node);
  if (call.map) return member_.calls().send_map(peer, std::move(call), timeout, std::move(handler));
  member_.calls().call(peer, std::move(call), timeout, std::move(handler));
}

Duration VoterDriver::timeout_of(const wire::Call& call, NodeId voter) {
  const Duration lease = member_.lease();
  if (call.kind == CallKind::confirm) return lease;
  // A vote may take several syncs of a disk that is busy, but not yet reported as slow.
  const Duration longest = 2 * lease;
  if (!call.voter->election || voter != member_.map()->leader) return longest + others_allowance_;
  // The old leader is probably dead, so a round that needs its vote should soon make way for the next one.
  return std::min(lease / 4 * ++calls_to_old_leader_, longest) + others_allowance_;
}

void VoterDriver::set_disk_allowances(Duration own, Duration others) {
  own_allowance_ = own;
  others_allowance_ = others;
  register_.set_extra_patience(others);
}

void VoterDriver::on_call(const wire::Call& call, bool leads, Answerer answer) {
  // A confirmation waits for no disk. Its only promise is to elect nobody for a while, and a restarted voter keeps
  // that.
  if (call.kind == CallKind::confirm) return answer(confirm(call));
  wire::Answer given = judge(call, leads);
  member_.store().keep_voter(register_.acceptor().state());
  member_.identity().rollbacks.claim(
      [this, given = std::move(given), answer = std::move(answer)](std::uint64_t) mutable {
        member_.store().when_durable(
            [given = std::move(given), answer = std::move(answer)]() mutable { answer(std::move(given)); });
      });
}

/// A vote protects the winner from candidates that know of its election. Other candidates must go on, because the vote
/// may have elected nobody. If it has, they learn this and give up.
bool VoterDriver::refuses_candidate(const wire::VoterRequest& request, Instant now) const {
  const bool knows_vote = !accepted_map() || request.known >= accepted_map()->revision;
  return duty_.forbids_election(now) || (knows_vote && duty_.has_just_voted(now));
}

wire::Answer VoterDriver::judge(const wire::Call& call, bool leads) {
  const Instant now = member_.scheduler().now();
  if (call.kind == CallKind::prepare && call.voter->election && (leads || refuses_candidate(*call.voter, now))) {
    return refusal_for_now(Errc::conflict, "this voter had contact with the present leader a moment ago");
  }
  const Duration quiet = duty_.quiet_for(now);
  wire::Answer answer = register_.on_call(call);
  // Give the candidate time for its second phase: standing for election now would outbid it.
  const bool is_promised = call.kind == CallKind::prepare && answer.reply && answer.reply->yes;
  if (is_promised && call.voter->election && call.node.id != member_.id())
    duty_.note_attempt(now, member_.scheduler().random());
  if (call.kind == CallKind::accept && answer.reply && answer.reply->yes) {
    if (call.voter->election) {
      const auto quiet_ms = std::chrono::floor<std::chrono::milliseconds>(quiet).count();
      answer.reply->confirmed_ms_ago = static_cast<std::uint64_t>(quiet_ms);
    }
    // A leader's map shows that the leader lives. A candidate's map does not.
    const std::uint64_t random = member_.scheduler().random();
    call.voter->election ? duty_.note_vote(now, random) : duty_.note_yes(now, random, rule_of(call.map->leader_term));
  }
  return answer;
}

wire::Answer VoterDriver::confirm(const wire::Call& call) {
  const wire::VoterRequest& request = *call.voter;
  const agreement::Acceptor& acceptor = register_.acceptor();
  if (request.cluster != acceptor.state().cluster || request.voter != member_.id()) {
    return refusal(Errc::incompatible, "the request is for a voter of another cluster or for another node");
  }
  wire::Answer answer;
  answer.reply = acceptor.reply(false);
  // Say no if this node's map, or the map that it has accepted as a voter, has a newer leader term. This node's map
  // counts, because a new voter may have accepted no map yet. The accepted map counts only if it is newer: an older one
  // was chosen or never will be, and must not keep a leader from its lease for ever.
  const ClusterMap& chosen = *member_.map();
  const bool is_beyond = answer.reply->revision > chosen.revision;
  const std::uint64_t newest = std::max(is_beyond ? answer.reply->leader_term : 0, chosen.leader_term);
  answer.reply->yes = newest <= request.leader_term;
  if (!answer.reply->yes) return answer;
  has_just_restarted_ = false;
  const Instant now = member_.scheduler().now();
  early_term_ = request.allows_early_election ? request.leader_term : 0;
  call.node.id == member_.id() ? duty_.note_own_yes(now)
                               : duty_.note_yes(now, member_.scheduler().random(), rule_of(request.leader_term));
  return answer;
}

void VoterDriver::note_pause() {
  const Instant now = member_.scheduler().now();
  // A process that is always late must still stand for election.
  if (now > listens_until_ + member_.lease()) listens_until_ = now + lease::confirm_interval(member_.lease());
}

std::optional<Duration> VoterDriver::on_tick(Duration delay) {
  const ClusterMapPtr map = member_.map();
  const Instant now = member_.scheduler().now();
  const bool leads = map->leader == member_.id() && !member_.names_former_process(*map);
  if (standing_in_ || leads || !may_lead(*map, member_.id())) return std::nullopt;
  // A leaving voter goes last, because it would have to hand the leadership on.
  if (map->find(member_.id())->state == NodeState::leaving) delay = 2 * member_.lease() + others_allowance_;
  // A winner leads only after a sync. So a voter with a slow disk lets the others go first, and if all disks are slow,
  // it does not begin an election while the last winner still waits for its disk.
  const Instant due = std::max(duty_.takeover_at() + own_allowance_ + delay, listens_until_);
  if (now < due) return due - now;
  duty_.note_attempt(now, member_.scheduler().random());
  stand_for_election();
  return std::nullopt;
}

void VoterDriver::stand_for_election() {
  const std::uint64_t leader_term = member_.map()->leader_term;
  standing_in_ = leader_term;
  calls_to_old_leader_ = 0;
  if (!first_candidacy_) first_candidacy_ = member_.scheduler().now();
  // If a disk has lost its last vote in a power failure, a single voter may know the chosen map. The wait outlasts one
  // retry of `ask_patiently`.
  register_.set_wait_for_minority(has_just_restarted_ ? member_.lease() / 5 + others_allowance_ : Duration{0});
  const bool may_be_early = member_.map()->voters.size() >= kFewestSafeVoters;
  if (may_be_early) former_leases_end_ = member_.scheduler().now() + member_.lease();
  const auto succeed = [this, self = member_.id(), leader_term](const ClusterMapPtr& newest) {
    const NodeRecord* record = newest->find(self);
    const bool is_former_self = member_.names_former_process(*newest);
    const bool is_free = newest->leader_term == leader_term && (newest->leader != self || is_former_self);
    if (!is_free || !has_joined(*newest, self) || !may_lead(*newest, self)) return ClusterMapPtr{};
    // The map may list all voters that still run as leaving or down. So these can win, too, and become active.
    MapChange change(*newest);
    if (record->state == NodeState::leaving) change.cancel_leave(self);
    if (record->state == NodeState::down) {
      change.mark_active(self);
      reopen_partitions_of(self, change);
    }
    is_former_self ? change.lead_anew() : change.set_leader(self);
    return ClusterMapPtr(std::make_shared<const ClusterMap>(std::move(change).finish()));
  };
  register_.elect(succeed, [this, stay = stay_](std::error_code error, const ClusterMapPtr& newest,
                                                std::optional<std::uint64_t> confirmed_ms_ago) {
    if (stay != stay_) return;
    standing_in_.reset();
    if (newest == nullptr) return;
    if (!error && newest->leader == member_.id()) {
      const auto ago = std::chrono::milliseconds(confirmed_ms_ago.value_or(0));
      const bool is_early = confirmed_ms_ago && newest->voters.size() >= kFewestSafeVoters;
      former_leases_end_ = member_.scheduler().now() + (is_early ? member_.lease() - ago : Duration{0});
      return on_elected_(newest, lease::wait_of_new_leader(member_.lease(), ago));
    }
    member_.adopt(newest);
  });
}

}  // namespace dht::cluster
