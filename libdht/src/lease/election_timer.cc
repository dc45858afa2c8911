#include "lease/election_timer.h"

namespace dht::lease {

ElectionTimer::ElectionTimer(Duration lease, Instant now, std::uint64_t random) : lease_(lease) {
  note_yes(now, random);
}

void ElectionTimer::note_yes(Instant now, std::uint64_t random, Election rule) {
  rule_ = rule;
  heard_leader_ = said_yes_ = now;
  voted_ = now - 2 * lease_;  // the election is over, so the vote protects no candidate
  takeover_at_ = lease::takeover_at(now, lease_, random, rule);
}

void ElectionTimer::note_vote(Instant now, std::uint64_t random) {
  said_yes_ = voted_ = now;
  takeover_at_ = lease::takeover_at(now, lease_, random);
}

void ElectionTimer::note_attempt(Instant now, std::uint64_t random) {
  takeover_at_ = next_attempt_at(now, lease_, random);
}

void ElectionTimer::forget_leader(Instant now) {
  heard_leader_ = voted_ = now - 2 * lease_;
  takeover_at_ = now;
}

bool ElectionTimer::forbids_election(Instant now) const {
  return lease::forbids_election(heard_leader_, now, lease_, rule_);
}

bool ElectionTimer::has_just_voted(Instant now) const {
  return forbids_election(now) || lease::forbids_election(voted_, now, lease_);
}

}  // namespace dht::lease
