// RollCall: lets a member without durable storage recover its cluster when a majority of the voters has been restarted.
//
// A member that has had no leader for three leases makes a *pass*: it resolves its `join` list anew, and greets every
// address, every member that the list lacks, and the addresses in the member files. If the answers show that the
// majority is lost (roll_call_verdict.h), the member announces its recovery in its own greetings and makes a second
// pass a lease later. It recovers only if nothing has changed. The pause outlasts old leases. Of two members that
// announce a recovery, at least one sees the other's announcement in its second pass.
//
// This is safe if every member has a seed address or is in one of these files, and if a process whose name or address
// another one has taken has really ended.
//
// Thread rule: the membership's strand; `outage` from any thread.
#pragma once

#include <cstddef>
#include <mutex>
#include <optional>
#include <string>

#include <dht/function.h>

#include "membership/bootstrap/address_pass.h"
#include "membership/bootstrap/found_peers.h"
#include "membership/drivers/membership_parts.h"
#include "membership/recovery/roll_call_verdict.h"

namespace dht::cluster {

class RollCall {
 public:
  /// Takes a chosen map from an answer.
  using Learn = Function<void(const ClusterMapPtr& map)>;
  using Recover = Function<void(const RollCallVerdict& verdict)>;

  RollCall(MembershipParts parts, Learn learn, Recover recover);

  /// Begins a pass if one is due. Call this several times in each lease.
  void on_tick();
  /// True between a first pass that allows a recovery and the end of the second pass.
  bool announces_recovery() const noexcept { return first_.has_value(); }
  /// Why this node does not recover its cluster, and what to do. Empty while the node has a leader.
  std::string outage() const;

 private:
  bool may_run() const { return parts_.lifecycle.is_only_in(MemberState::member); }
  bool is_needed();
  void begin_pass();
  void greet_seeds();
  void greet_unlisted_members();
  void skip_replaced_members();
  void greet_remembered();
  void greet(const Address& address);
  /// Returns the node that has answered, if one has.
  std::optional<FoundPeer> note_sighting(const Greeting& greeting);
  void note_answer(const Greeting& greeting, const FoundPeer& peer);
  void end_pass();
  void set_outage(std::string outage);

  MembershipParts parts_;
  LocalMember& member_;
  Learn learn_;
  Recover recover_;

  Instant next_pass_{Duration::min()};
  std::size_t passes_yielded_ = 0;  ///< successive passes in which this node left the recovery to smaller ids
  std::optional<RollCallAnswers> first_;

  std::optional<FoundPeers> seeds_;  ///< set during a pass
  AddressPass remembered_{member_.options().address};
  RollCallAnswers answers_;
  Survey survey_{member_};

  Instant next_log_{Duration::min()};
  mutable std::mutex mutex_;
  std::string outage_;  ///< written on the strand, under `mutex_`
};

}  // namespace dht::cluster
