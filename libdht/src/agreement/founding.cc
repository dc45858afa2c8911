#include "agreement/founding.h"

#include <utility>

#include "base/assert.h"

namespace dht::agreement {

wire::VoterReply FoundingVoter::prepare(const wire::Ballot& ballot) {
  const bool yes = ballot && ballot >= state_.promised;
  if (yes) state_.promised = ballot;
  wire::VoterReply promise = reply(yes);
  promise.map = state_.map;
  return promise;
}

wire::VoterReply FoundingVoter::accept(const wire::Ballot& ballot, const ClusterMapPtr& map) {
  DHT_ASSERT(map != nullptr);
  const bool yes = ballot && ballot >= state_.promised;
  if (yes) state_ = {.promised = ballot, .accepted = ballot, .map = map};
  return reply(yes);
}

void FoundingVoter::give_up_map() {
  state_.accepted = {};
  state_.map = nullptr;
}

wire::VoterReply FoundingVoter::reply(bool yes) const {
  return {.yes = yes, .promised = state_.promised, .accepted = state_.accepted};
}

FoundingRound::FoundingRound(wire::Ballot ballot, std::set<NodeId> voters, IsQuorum is_quorum, MakeMap make_map)
    : ballot_(ballot),
      voters_(std::move(voters)),
      is_quorum_(std::move(is_quorum)),
      make_map_(std::move(make_map)),
      waiting_(voters_) {}

void FoundingRound::on_reply(NodeId voter, State asked_in, const wire::VoterReply* reply) {
  const bool is_over = state_ == State::chosen || state_ == State::failed;
  if (is_over || asked_in != state_ || waiting_.erase(voter) == 0) return;
  if (reply != nullptr && reply->promised > ballot_) {
    outbid_by_ = reply->promised;
    state_ = State::failed;
    return;
  }
  if (reply != nullptr && reply->yes) yes_.insert(voter);
  if (state_ == State::preparing) {
    if (reply != nullptr && reply->yes && reply->map && reply->accepted > highest_) {
      highest_ = reply->accepted;
      map_ = reply->map;
    }
    // Wait for all voters: each node that promises becomes a member of the new cluster.
    if (waiting_.empty()) propose();
  } else if (is_quorum_(yes_)) {
    state_ = State::chosen;
  } else if (waiting_.empty()) {
    state_ = State::failed;
  }
}

void FoundingRound::propose() {
  if (!is_quorum_(yes_)) {
    state_ = State::failed;
    return;
  }
  if (!map_) map_ = make_map_(yes_);
  state_ = State::accepting;
  waiting_ = voters_;
  yes_.clear();
}

}  // namespace dht::agreement
