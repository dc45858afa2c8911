// LeaderCalls: brings a request of this node to a leader, which may be this node itself, through changes of the leader.
//
// Thread rule: the membership's strand.
#pragma once

#include <memory>

#include "membership/drivers/leader_driver.h"

namespace dht::cluster {

class LeaderCalls {
 public:
  LeaderCalls(LocalMember& member, LeaderDriver& leader) : member_(member), leader_(leader) {}

  using AnswerHandler = Function<void(wire::Answer)>;
  /// Sends `call` to the leader of the cluster of `map`. If the answer is "try later" or does not come, sends the call
  /// again after a pause, perhaps to a new leader. Stops when no leader has answered for `patience`. `handler` receives
  /// the last answer, unless the membership stops first.
  void ask(ClusterMapPtr map, wire::Call call, Duration patience, AnswerHandler handler);

 private:
  struct RetriedCall;
  void send(std::shared_ptr<RetriedCall> question);
  void on_answer(std::shared_ptr<RetriedCall> question, std::error_code error, wire::Answer answer);

  LocalMember& member_;
  LeaderDriver& leader_;
};

}  // namespace dht::cluster
