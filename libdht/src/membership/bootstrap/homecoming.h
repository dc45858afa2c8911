// Homecoming: leads a restarted member without seed addresses back into its cluster.
//
// Such a process has no past, so it begins as a cluster of one. When a member greets it by its name
// (restart_greeter.h), it serves no client until it has joined that member's cluster. It gives up only if a user
// decides otherwise, or if all members that it knows were in memory and have been replaced by other processes.
//
// Thread rule: the membership's strand.
#pragma once

#include <map>
#include <string_view>

#include "membership/bootstrap/cluster_search.h"

namespace dht::cluster {

class Homecoming {
 public:
  Homecoming(MembershipParts parts, ClusterSearch::Join join);

  /// True if the node of these options begins as a cluster of one, although it may have been a member.
  static bool is_possible(const MemberOptions& options) { return !options.past && options.join.empty(); }

  /// Takes a `hello` with a `missed_name`.
  void on_greeted(const wire::Call& call);
  bool is_waiting() const noexcept { return static_cast<bool>(table_); }
  /// Lets the node serve as it is, and ignores further greetings.
  void end();

 private:
  bool is_unchanged() const;
  void ask_next();
  void on_answer(const Greeting& greeting);
  void wait(std::string_view reason);

  MembershipParts parts_;
  LocalMember& member_;
  ClusterSearch::Join join_;
  Survey survey_{member_};
  ClusterId first_cluster_;                ///< zero if greetings are ignored
  ClusterId table_;                        ///< of the cluster for which the node waits
  std::map<Address, bool> is_durable_at_;  ///< the members of that cluster
  Address last_asked_;
};

}  // namespace dht::cluster
