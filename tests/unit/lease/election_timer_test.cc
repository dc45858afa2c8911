// ElectionTimer: what a voter's yes to a leader forbids, and when the voter stands for election.
#include "lease/election_timer.h"

#include <doctest/doctest.h>

#include "times.h"

namespace dht::lease {

TEST_CASE("for a lease after its last yes a voter neither elects another leader nor stands for election") {
  struct Case {
    Instant now;
    bool forbids;
    bool is_due;
  };
  ElectionTimer duty(kLease, at(0), 0);
  duty.note_yes(at(7000), 0);
  for (const Case& row :
       {Case{at(7000), true, false}, Case{at(8000) - kTick, true, false}, Case{at(8000), false, true}}) {
    CAPTURE(row.now.since_start.count());
    CHECK(duty.forbids_election(row.now) == row.forbids);
    CHECK((row.now >= duty.takeover_at()) == row.is_due);
  }
}

TEST_CASE("entering a cluster counts as a yes, because the node does not know what was said before") {
  const ElectionTimer duty(kLease, at(3000), static_cast<std::uint64_t>(ms(100).count()));
  CHECK(duty.forbids_election(at(3999)));
  CHECK_FALSE(duty.forbids_election(at(4000)));
  CHECK(duty.takeover_at() == at(4100));
  CHECK(duty.quiet_for(at(3700)) == ms(700));
}

TEST_CASE("a failed attempt delays the voter's next one, but does not stop the voter from electing others") {
  ElectionTimer duty(kLease, at(0), 0);
  duty.note_attempt(at(1200), 0);
  CHECK_FALSE(duty.forbids_election(at(1200)));
  CHECK(duty.takeover_at() == at(1450));
  CHECK(duty.quiet_for(at(1450)) == ms(1450));
}

TEST_CASE("a leader's yes to itself counts as its last yes, but does not stop it from electing a successor") {
  ElectionTimer duty(kLease, at(0), 0);
  duty.note_own_yes(at(1900));
  CHECK(duty.quiet_for(at(2000)) == ms(100));
  CHECK_FALSE(duty.forbids_election(at(2000)));
}

}  // namespace dht::lease
