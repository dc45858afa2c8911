// RestartGreeter: greets the address of a member whose process has ended, so that a new process there joins this
// cluster instead of serving an empty table, even if it has no member file (cluster_search.h).
//
// Only members without seed addresses need that, so each new member is asked once whether it has some. The greetings
// begin when a connection to the member breaks, or the map shows that it is down or leaving. They end when a new
// process has joined, when the old one answers and is not stopping, as after an explicit leave, or after some minutes.
//
// Thread rule: the membership's strand.
#pragma once

#include <chrono>
#include <map>

#include "membership/drivers/membership_parts.h"
#include "membership/member/survey.h"

namespace dht::cluster {

/// Well below kDefaultGreetingWait, because a greeting also needs a new connection.
inline constexpr Duration kGreetingInterval = std::chrono::milliseconds(100);
inline constexpr Duration kGreetingTime = std::chrono::minutes(5);

class RestartGreeter {
 public:
  explicit RestartGreeter(MembershipParts parts) : parts_(parts), member_(parts.member) {}

  /// Call this when the node's map may have changed.
  void on_map();
  void on_broken(const Peer& peer);

 private:
  enum class Process {
    runs,
    is_missed,   ///< the address is being greeted
    is_settled,  ///< the member has seeds, a successor, or has left on request, or the time is over
  };
  struct Watched {
    NodeRecord record{};
    Process process = Process::runs;
    Instant missed_until{};
    bool is_greeted = false;  ///< a greeting is in flight or planned
  };

  bool is_greeter(const ClusterMap& map) const;
  void follow(const NodeRecord& node);
  void miss(Watched& watched);
  void greet(NodeId node);
  void on_greeted(NodeId node, const Greeting& greeting);

  MembershipParts parts_;
  LocalMember& member_;
  Survey survey_{member_};
  ClusterMapPtr map_;
  std::map<NodeId, Watched> watched_;
};

}  // namespace dht::cluster
