// DirectoryCheck: finds out whether a restarted node may use its data directory. The directory may be an old copy, or
// another process may use a copy of it. So the node neither votes nor serves until it has compared its count of claims
// (RollbackDetector) with the counts that a majority of the voters remembers. The node may be one of these voters.
//
// Each quarter of a lease the node asks the members how many claims of this node they remember. In a large cluster it
// asks only the voters and a sample of the others. A claim is in the directory before any member is told of it. So if a
// member remembers more claims, the directory lacks some. The count that the leader remembers shows the reason:
// - If this count grows, another process of this node runs, and this process ends.
// - If this count stays the same, the directory is old.
//
// The opposite is possible, too: a member that serves has made fewer claims than this directory remembers of that
// member. Then the whole cluster was restored to an earlier state.
//
// A member may also answer with a new id of the cluster. Then it was recovered by force while this node was down.
//
// A former process of this node may still hold a lease. So the check takes a whole lease. It is shorter if the map
// lists this node as down: then there is no such lease.
//
// Thread rule: the membership's strand.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <utility>

#include "membership/drivers/voter_driver.h"
#include "membership/recovery/directory_verdict.h"

namespace dht::cluster {

class DirectoryCheck {
 public:
  using Done = Function<void(DirectoryVerdict, const DirectoryEvidence&)>;

  DirectoryCheck(LocalMember& member, const VoterDriver& voter, Done done)
      : member_(member), voter_(voter), done_(std::move(done)) {}

  /// Begins a check. Calls `done` once, when the check is decided, unless `stop` is called before.
  void start();
  void stop();
  /// Takes a `hello` of another node, which may have booted after this node's attempt to connect began.
  void on_hello(const NodeRecord& caller);

 private:
  OwnDirectory own() const;
  void ask_all();
  void ask(const Address& address);
  void on_greeted(const Greeting& greeting);
  /// Ends the check if enough is known.
  void look();
  /// Logs that there are two clusters, because other nodes still run under the former cluster id.
  void log_divided(const Address& address);
  /// Logs once which voters are missing.
  void log_waiting();

  LocalMember& member_;
  const VoterDriver& voter_;
  Done done_;
  Survey survey_{member_};
  Instant began_{};
  std::set<Address> asked_anew_;
  DirectoryEvidence evidence_;
  std::map<Address, bool> is_tried_;  ///< for each asked address: a call has ended, with or without an answer
  bool has_logged_ = false;
  std::unique_ptr<Scheduler::Timer> timer_;
};

}  // namespace dht::cluster
