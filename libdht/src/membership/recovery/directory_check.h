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

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/types.h>

#include "membership/drivers/voter_driver.h"
#include "membership/local_member.h"

namespace dht::cluster {

class DirectoryCheck {
 public:
  enum class Verdict {
    current,              ///< no member remembers more claims than the directory has
    outdated,             ///< a member remembers claims that the directory does not have
    other_process_lives,  ///< another process uses a copy of the directory
    ahead,                ///< the cluster was restored to an earlier state than the directory knows
  };
  struct Result {
    Verdict verdict = Verdict::current;
    ClusterMapPtr newest{};  ///< the cluster's newest map, perhaps under a new id or without this node
    Address other{};         ///< for other_process_lives: the address of the other process
  };

  DirectoryCheck(LocalMember& member, const VoterDriver& voter) : member_(member), voter_(voter) {}

  /// Begins a check. Calls `done` once, unless `stop` is called before.
  void start(Function<void(Result)> done);
  void stop();
  bool is_running() const noexcept { return static_cast<bool>(done_); }
  /// Also asks at these addresses. An operator has named them.
  void ask_also(const std::vector<NamedAddress>& peers);

 private:
  struct AddressStatus {
    bool is_settled = false;  ///< a call to the address has ended, with or without an answer
    bool is_asked = false;    ///< a call is under way
  };

  void ask_all();
  void ask(const Address& address);
  void on_word(const Address& address, std::error_code error, const wire::Answer& answer);
  /// True if the answering member serves with a directory that lacks claims which this node remembers.
  bool is_restored(const wire::Answer& answer) const;
  void compare(const wire::Answer& answer);
  /// Ends the check if enough is known.
  void look();
  bool has_quorum() const;
  /// Logs that there are two clusters, because other nodes still run under the former cluster id.
  void log_divided(const Address& address);
  /// Logs once which voters are missing.
  void log_waiting();
  Duration running_for() const { return member_.scheduler().now() - began_; }
  void end(Verdict verdict, const Address& other = {});

  LocalMember& member_;
  const VoterDriver& voter_;
  Function<void(Result)> done_;
  std::uint64_t round_ = 0;  ///< counts the checks, to ignore late answers to an earlier check
  Instant began_{};
  ClusterMapPtr newest_;
  /// When a member last said that it holds a lease under this node's cluster id. This proves that a majority runs.
  std::optional<Instant> majority_seen_;
  std::vector<Address> also_;
  std::map<Address, AddressStatus> addresses_;
  std::set<NodeId> compared_;  ///< the members that have told how many claims of this node they remember
  /// How many claims of this node the leader remembered half a lease after the start. If this number grows, another
  /// process of this node runs.
  std::optional<std::uint64_t> baseline_;
  std::optional<Address> other_cluster_;  ///< where a node of another cluster answers
  bool is_outdated_ = false;
  bool has_logged_ = false;
  std::unique_ptr<Scheduler::Timer> timer_;
};

}  // namespace dht::cluster
