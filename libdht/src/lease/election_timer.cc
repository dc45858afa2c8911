#include "lease/election_timer.h"

#include "lease/rules.h"

namespace dht::lease {

ElectionTimer::ElectionTimer(Duration lease, Instant now, std::uint64_t random) : lease_(lease) {
  note_yes(now, random);
}

void ElectionTimer::note_yes(Instant now, std::uint64_t random) {
  heard_leader_ = now;
  note_vote(now, random);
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

bool ElectionTimer::forbids_election(Instant now) const { return lease::forbids_election(heard_leader_, now, lease_); }

bool ElectionTimer::has_just_voted(Instant now) const { return lease::forbids_election(voted_, now, lease_); }

}  // namespace dht::lease
