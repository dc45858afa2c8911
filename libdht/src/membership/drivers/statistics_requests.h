// StatisticsRequests: asks the leader for the cluster's statistics. One call is under way at a time, and serves all
// requests that wait. Therefore simultaneous requests at one node cost the leader only one answer.
//
// Thread rule: `add` may be called from any thread. `stop` is called when the membership's strand runs no more tasks.
#pragma once

#include <deque>
#include <mutex>

#include <dht/membership.h>

#include "membership/drivers/leader_driver.h"
#include "membership/member/local_member.h"

namespace dht::cluster {

class StatisticsRequests {
 public:
  StatisticsRequests(LocalMember& member, LeaderDriver& leader) : member_(member), leader_(leader) {}

  /// See Node::fetch_statistics.
  void add(StatisticsHandler handler);
  /// Fails all requests, and all later ones, with Errc::stopped.
  void stop();

 private:
  void ask();
  /// Answers the first `count` requests, each in a task of its own, so that heartbeats get their turn.
  void answer(std::size_t count, const ClusterStatisticsPtr& statistics);

  LocalMember& member_;
  LeaderDriver& leader_;
  std::mutex mutex_;
  std::deque<StatisticsHandler> waiting_;  ///< if not empty, a task or a call is under way
  bool is_stopped_ = false;
};

}  // namespace dht::cluster
