#include "membership/bootstrap/restart_greeter.h"

#include <utility>

#include <dht/error.h>

#include "map/node_roles.h"
#include "membership/bootstrap/bootstrap.h"

namespace dht::cluster {

/// A cluster of two has only one voter, whose address the other member must greet.
bool RestartGreeter::is_greeter(const ClusterMap& map) const {
  constexpr std::size_t kFewNodes = 3;
  return has_joined(map, member_.id()) && (map.nodes.size() <= kFewNodes || map.is_voter(member_.id()));
}

void RestartGreeter::on_map() {
  const ClusterMapPtr map = member_.map();
  if (map == map_) return;
  const ClusterMapPtr before = std::exchange(map_, map);
  if (!before || before->table() != map->table() || !is_greeter(*map)) watched_.clear();
  if (!is_greeter(*map)) return;
  for (const NodeRecord& node : map->nodes) {
    if (node.id != member_.id() && node.state != NodeState::joining) follow(node);
  }
  for (auto& [node, watched] : watched_) {
    if (map->find(node) == nullptr) miss(watched);
  }
  std::erase_if(watched_, [&map](const auto& item) {
    return item.second.process == Process::is_settled && map->find(item.first) == nullptr;
  });
}

void RestartGreeter::follow(const NodeRecord& node) {
  const auto [found, is_new] = watched_.try_emplace(node.id);
  Watched& watched = found->second;
  const NodeState before = std::exchange(watched.record, node).state;
  if (!is_new && node.state == before) return;
  if (node.state != NodeState::active) return miss(watched);
  watched.process = Process::runs;
  if (!std::exchange(watched.is_greeted, true)) greet(node.id);
}

void RestartGreeter::on_broken(const Peer& peer) {
  // A guest connection tells nothing: probes end it on purpose.
  if (const auto found = watched_.find(peer.node); found != watched_.end()) miss(found->second);
}

void RestartGreeter::miss(Watched& watched) {
  if (watched.process != Process::runs) return;
  watched.process = Process::is_missed;
  watched.missed_until = member_.scheduler().now() + kGreetingTime;
  if (!std::exchange(watched.is_greeted, true)) greet(watched.record.id);
}

void RestartGreeter::greet(NodeId node) {
  const auto found = watched_.find(node);
  if (found == watched_.end()) return;
  Watched& watched = found->second;
  // A new process would wait in vain for a cluster whose last member is stopping.
  if (parts_.lifecycle.is_in(MemberState::stopping) || parts_.lifecycle.is_in(MemberState::ended)) return;
  wire::Call call = member_.make_call(wire::CallKind::hello);
  call.hello.wants_no_map = true;
  if (watched.process == Process::is_missed) {
    call.hello.missed_name = watched.record.name;
    call.hello.table = map_->table();
    call.hello.missed = node;
  }
  const auto on_answer = [this, node](const Greeting& greeting) { on_greeted(node, greeting); };
  survey_.greet(watched.record.address, kAnswerTime + kSearchInterval, on_answer, std::move(call));
}

void RestartGreeter::on_greeted(NodeId node, const Greeting& greeting) {
  const auto found = watched_.find(node);
  if (found == watched_.end()) return;
  Watched& watched = found->second;
  const wire::Answer& answer = greeting.answer;
  const bool is_gone = !has_joined(*map_, node) || is_down(*map_, node);
  // TCP retransmits ever more rarely, so only a new attempt reaches a new process soon.
  if (greeting.error == Errc::outcome_unknown && is_gone) member_.transport().disconnect({.address = greeting.address});
  const bool has_answered = !greeting.error && answer.hello.who;
  const bool was_named =
      watched.process == Process::is_missed && greeting.asked_at + kGreetingTime >= watched.missed_until;
  // A new process that has not joined yet may end, too, and the next one needs a greeting again.
  if (has_answered && (answer.hello.has_seeds || (answer.hello.who != node && has_joined(*map_, answer.hello.who)))) {
    watched.process = Process::is_settled;
  } else if (!has_answered || answer.hello.who != node || answer.hello.is_stopping) {
    miss(watched);
  } else if (was_named) {
    const bool has_left = !has_joined(*map_, node) || watched.record.state == NodeState::leaving;
    watched.process = has_left ? Process::is_settled : Process::runs;
  }
  if (watched.process == Process::is_missed && member_.scheduler().now() >= watched.missed_until)
    watched.process = Process::is_settled;
  watched.is_greeted = watched.process == Process::is_missed;
  if (watched.is_greeted) member_.later(kGreetingInterval, [this, node] { greet(node); });
}

}  // namespace dht::cluster
