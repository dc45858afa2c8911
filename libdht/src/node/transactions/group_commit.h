// GroupCommit: decides when transactions that share no key wait for each other. A transaction costs most for each
// partition that it meets, so a large one is cheaper than many small ones. Pure logic: events and time in, the members
// of the next group out. See libdht/doc/internals/transactions.md.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include <dht/scheduler.h>

#include "node/transactions/transaction_group.h"

namespace dht::node {

class GroupCommit {
 public:
  using Members = std::vector<GroupMember>;

  /// A transaction or a group that has been sent.
  struct Flight {
    Cohort cohort{};
    std::size_t members = 1;
    std::size_t steps = 0;
    Instant began{};
    std::uint64_t queue = 0;  ///< set by `begin`
  };

  /// True if a new transaction must go to `add`, and not to `begin`.
  bool must_wait(const Cohort& cohort) const;
  void begin(Flight& flight);

  // These return the members that must be sent now.
  /// The member must have a cohort.
  Members add(GroupMember member, Instant now);
  /// `blocked` have waited for keys of the flight, and must be of its cohort.
  Members end(const Flight& flight, Members blocked, Instant now);
  /// The keys only give the groups an order that depends on no address.
  std::map<std::uint64_t, Members> take_due(Instant now);

  /// When `take_due` has work.
  std::optional<Instant> due_at(const Cohort& cohort) const;
  std::optional<Instant> first_due() const;

 private:
  struct Queue {
    std::uint64_t number = 0;
    std::size_t open_steps = 0;  ///< of the flights
    Members waiting{};
    std::size_t steps = 0;  ///< of `waiting`
    std::size_t bytes = 0;
    std::size_t wanted_members = 0;  ///< nonzero while the callers of the last flight are awaited
    std::optional<Instant> due{};

    void push(GroupMember member);
    Members take();
  };

  Queue& queue_of(const Cohort& cohort);
  void await_flights(Queue& queue, Instant now) const;

  std::map<Cohort, Queue> queues_;
  std::uint64_t last_queue_ = 0;
  Duration usual_flight_{0};
  Instant last_sample_{Duration::min()};
};

}  // namespace dht::node
