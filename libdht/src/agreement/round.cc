#include "agreement/round.h"

#include <algorithm>
#include <utility>

#include "agreement/quorum.h"
#include "base/assert.h"

namespace dht::agreement {

namespace {

/// False if the voter's accepted map is newer than `known`, but is not in the reply.
bool has_its_map(const wire::VoterReply& reply, const ClusterMap& known) {
  if (reply.revision <= known.revision) return true;
  return reply.map != nullptr && reply.map->cluster == known.cluster && reply.map->revision == reply.revision;
}

}  // namespace

PaxosRound::PaxosRound(wire::Ballot ballot, ClusterMapPtr known, bool election, Change change)
    : ballot_(ballot), known_(std::move(known)), election_(election), change_(std::move(change)) {
  ask_for_promises(known_);
}

std::vector<OutgoingVoterRequest> PaxosRound::take_asks() { return std::exchange(asks_, {}); }

void PaxosRound::set_awaits_all(bool awaits_all) {
  awaits_all_ = awaits_all;
  if (state_ == State::running && awaits_minority_) look_for_newest();
}

void PaxosRound::on_reply(NodeId voter, wire::CallKind kind, const wire::VoterReply& reply) {
  if (state_ != State::running || kind != phase_) return;
  if (!reply.yes && reply.promised > ballot_) return finish(State::outbid, nullptr);
  if (!reply.yes || reply.promised != ballot_) return on_no_answer(voter, kind);
  if (phase_ == wire::CallKind::accept) return on_accepted(voter, reply);
  if (!has_its_map(reply, *known_)) return on_no_answer(voter, kind);
  on_promise(voter, reply);
}

void PaxosRound::on_no_answer(NodeId voter, wire::CallKind kind) {
  if (state_ != State::running || kind != phase_) return;
  silent_.insert(voter);
  if (phase_ == wire::CallKind::prepare) return look_for_newest();
  if (!can_still_be_quorum(*proposal_)) finish(State::failed, nullptr);
}

void PaxosRound::on_promise(NodeId voter, const wire::VoterReply& reply) {
  yes_.insert(voter);
  accepted_[voter] = {.ballot = reply.accepted, .revision = reply.revision};
  if (reply.accepted > highest_) {
    highest_ = reply.accepted;
    // A voter sends its map only if the map is newer than `known_`. If the revisions are equal, the map is `known_`
    // itself.
    newest_ = reply.revision > known_->revision ? reply.map : reply.revision == known_->revision ? known_ : nullptr;
  }
  look_for_newest();
}

void PaxosRound::on_accepted(NodeId voter, const wire::VoterReply& reply) {
  if (!yes_.insert(voter).second) return;
  if (reply.confirmed_ms_ago) {
    confirmed_ms_ago_ = std::min(confirmed_ms_ago_.value_or(*reply.confirmed_ms_ago), *reply.confirmed_ms_ago);
  }
  if (is_quorum(*proposal_, yes_)) finish(on_success_, proposal_);
}

/// Continues the round when `newest_` is certainly the newest map: majorities of its voters and of the known map's
/// voters have promised.
void PaxosRound::look_for_newest() {
  awaits_minority_ = false;
  if (!have_promised(known_)) return;
  if (newest_ == nullptr) return finish(State::failed, nullptr);
  if (!have_promised(newest_)) return;
  if (awaits_all_) ask_for_promises(newest_);
  awaits_minority_ = awaits_all_ && yes_.size() + silent_.size() < asked_.size();
  if (awaits_minority_) return;
  if (!is_chosen(*newest_)) return propose(newest_, State::written_back);
  change_or_finish(newest_);
}

/// True if the map is known to be chosen: a majority of its voters has accepted it at one ballot and, while voters
/// change, a majority of the next voters, too.
bool PaxosRound::is_chosen(const ClusterMap& newest) const {
  if (newest.revision == known_->revision) return true;
  std::set<NodeId> accepted_it;
  for (const auto& [voter, accepted] : accepted_) {
    if (accepted.ballot == highest_) accepted_it.insert(voter);
  }
  return is_quorum(newest, accepted_it);
}

void PaxosRound::change_or_finish(const ClusterMapPtr& newest) {
  if (newest != base_) {
    base_ = newest;
    next_ = change_ ? change_(newest) : nullptr;
    DHT_ASSERT(next_ == nullptr || may_follow(*newest, *next_));
  }
  if (next_ == nullptr) {
    finish(State::unchanged, newest);
    return replace_outvoted(newest);
  }
  // Wait for promises of the next map's voters: if too many of them were dead, no later map could be chosen.
  if (have_promised(next_)) propose(next_, State::changed);
}

/// True if majorities of the map's voters have promised. If not, asks the voters that were not asked yet, and ends the
/// round if too many voters do not answer.
bool PaxosRound::have_promised(const ClusterMapPtr& map) {
  if (is_quorum(*map, yes_)) return true;
  ask_for_promises(map);
  if (!can_still_be_quorum(*map)) finish(State::failed, nullptr);
  return false;
}

void PaxosRound::ask_for_promises(const ClusterMapPtr& map) {
  for (const NodeId voter : all_voters(*map)) {
    if (!asked_.contains(voter)) ask(voter, map, nullptr);
  }
}

void PaxosRound::propose(const ClusterMapPtr& map, State on_success) {
  proposal_ = map;
  on_success_ = on_success;
  phase_ = wire::CallKind::accept;
  asks_.clear();
  asked_.clear();
  silent_.clear();
  yes_.clear();
  for (const NodeId voter : all_voters(*map))
    ask(voter, map, map);
}

void PaxosRound::replace_outvoted(const ClusterMapPtr& newest) {
  phase_ = wire::CallKind::accept;
  for (const auto& [voter, accepted] : accepted_) {
    if (accepted.revision > newest->revision) ask(voter, newest, newest);
  }
}

void PaxosRound::ask(NodeId voter, const ClusterMapPtr& directory, const ClusterMapPtr& map) {
  asked_.insert(voter);
  asks_.push_back({.kind = phase_,
                   .directory = directory,
                   .request = {.cluster = known_->cluster,
                               .voter = voter,
                               .ballot = ballot_,
                               .election = election_,
                               .known = known_->revision},
                   .map = map});
}

bool PaxosRound::can_still_be_quorum(const ClusterMap& map) const {
  std::set<NodeId> hoped_for;
  std::set_difference(asked_.begin(), asked_.end(), silent_.begin(), silent_.end(),
                      std::inserter(hoped_for, hoped_for.end()));
  return is_quorum(map, hoped_for);
}

void PaxosRound::finish(State state, ClusterMapPtr chosen) {
  state_ = state;
  chosen_ = std::move(chosen);
  asks_.clear();
}

}  // namespace dht::agreement
