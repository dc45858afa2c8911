// QuorumRegister: holds the newest cluster map, which survives crashes. The newest map is the one that a majority of
// its own voters has accepted. Every node can read this map, or replace it by a compare-and-set on its revision.
//
// Operations run one at a time. Each operation takes as many rounds as it needs, but at most `kPatience`. If
// certainly nothing was changed, the error is not_applied or stopped. If a proposed change may be chosen, now or later,
// the error is outcome_unknown.
//
// Thread rule: the membership's strand. Handlers are called on this strand, too, but never inside another call.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>

#include <dht/cluster_map.h>
#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/types.h>

#include "agreement/acceptor.h"
#include "agreement/operation.h"
#include "agreement/round.h"
#include "wire/control.h"

namespace dht::agreement {

class QuorumRegister final {
 public:
  /// Receives the newest map. Errors: not_applied (no majority answered in time), stopped.
  using ReadHandler = Function<void(std::error_code, ClusterMapPtr)>;
  /// No error: `next` is now the newest map. conflict: the newest map has another revision than expected; `newest` is
  /// this map. not_applied: nothing was changed. outcome_unknown: the map may have been replaced; read it to find out.
  using WriteHandler = Function<void(std::error_code, ClusterMapPtr newest)>;
  /// Sends a call to a voter, which may be this node itself. `directory` has the voter's address. Calls `answer`
  /// exactly once, inside this call or later, but never after the register is destroyed. If the voter does not answer,
  /// `answer` gets an error.
  using AskVoter = Function<void(const ClusterMap& directory, NodeId voter, wire::Call call,
                                 Function<void(std::error_code, wire::Answer)> answer)>;
  /// Like WriteHandler. On success `confirmed_ms_ago` tells when a voter last confirmed a leader before this election:
  /// see PaxosRound::confirmed_ms_ago. It is zero or nullopt if this is not known.
  using ElectHandler =
      Function<void(std::error_code, ClusterMapPtr newest, std::optional<std::uint64_t> confirmed_ms_ago)>;

  static constexpr Duration kPatience = std::chrono::seconds{5};

  /// Operations that begin from now on may take this much longer than `kPatience`, for voters with slow disks.
  void set_extra_patience(Duration extra) noexcept { extra_patience_ = extra; }
  /// After a majority has promised, elections wait this long for the other voters, until one such wait has expired.
  void set_wait_for_minority(Duration wait) noexcept { wait_for_minority_ = wait; }
  /// Begins a running wait for the minority anew.
  void prolong_wait_for_minority();

  /// `boot` must not be zero, and must be different after each restart of the node. Until `become`, `on_call` refuses
  /// all calls.
  QuorumRegister(NodeId self, std::uint64_t boot, Scheduler& scheduler, AskVoter ask_voter);
  ~QuorumRegister();

  /// Puts this node into the cluster of `chosen`. `remembered` is the node's state as a voter of this cluster: the
  /// result of `founder_of` or `newcomer_to`, or the state that was stored before a restart. Ends all operations, and
  /// forgets the node's former state as a voter.
  void become(ClusterMapPtr chosen, AcceptorState remembered);
  /// Remembers a chosen map if it is newer. Each round begins from the newest chosen map that this node knows.
  void learn(const ClusterMapPtr& chosen);
  /// Answers the calls `prepare` and `accept`.
  wire::Answer on_call(const wire::Call& call);
  const Acceptor& acceptor() const noexcept { return acceptor_; }

  // Call these functions only after `become`.

  void read(ReadHandler handler);
  /// Replaces the map of revision `expected` by `next`, whose revision must be `expected + 1`. Errc::corrupt: `next` is
  /// invalid, or may not follow the map of revision `expected` (see `may_follow`).
  void compare_and_set(Revision expected, ClusterMapPtr next, WriteHandler handler);
  /// Replaces the newest map by the result of `change`, and tells the voters that this is an election. Errors as in
  /// `compare_and_set`. Errc::conflict: `change` returned null.
  void elect(PaxosRound::Change change, ElectHandler handler);
  /// Ends the oldest unfinished election, as if its deadline had passed.
  void give_up_election();

 private:
  void submit(bool election, PaxosRound::Change change, RegisterOperation::Handler handler);
  RegisterOperation& current() noexcept { return *operations_.front(); }
  void begin_operation();
  void begin_round();
  void send_asks();
  void give_up_minority();
  void send(std::uint64_t round, OutgoingVoterRequest ask);
  void on_answer(std::uint64_t round, NodeId voter, wire::CallKind kind, std::error_code error,
                 const wire::Answer& answer);
  void end_round();
  void try_again();
  void end_pause();
  void end_operation(RegisterOutcome outcome);
  void deliver_later();
  void deliver();

  const NodeId self_;
  const std::uint64_t boot_;
  Scheduler& scheduler_;
  AskVoter ask_voter_;
  Acceptor acceptor_;
  ClusterMapPtr known_;  ///< the newest map known to be chosen; null before `become`
  /// The highest counter of a ballot that this node has used or seen.
  std::uint64_t counter_ = 0;

  std::deque<std::unique_ptr<RegisterOperation>> operations_;  ///< the first operation is running, the others wait
  std::uint64_t round_number_ = 0;
  std::optional<PaxosRound> round_;  ///< nullopt during a pause, and while there is no operation
  Revision round_known_ = 0;
  bool sending_ = false;
  unsigned failures_ = 0;
  /// This voter's promise when the running election began. Not set after the election has yielded to a rival.
  std::optional<wire::Ballot> yields_above_;
  std::unique_ptr<Scheduler::Timer> pause_;
  std::unique_ptr<Scheduler::Timer> deadline_;
  Duration wait_for_minority_{0};
  std::unique_ptr<Scheduler::Timer> minority_deadline_;  ///< of the last round

  /// Ended operations whose handlers are not called yet.
  std::deque<std::pair<std::unique_ptr<RegisterOperation>, RegisterOutcome>> ended_;
  std::unique_ptr<Scheduler::Timer> delivery_;
  Duration extra_patience_{0};
};

}  // namespace dht::agreement
