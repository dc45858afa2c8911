#include "membership/bootstrap/homecoming.h"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "map/node_roles.h"

namespace dht::cluster {
namespace {

constexpr Duration kJoinRetryDelay = std::chrono::milliseconds(200);
constexpr std::string_view kWasMemberHere = "This node was restarted without its entries, and its cluster has found it";

}  // namespace

Homecoming::Homecoming(MembershipParts parts, ClusterSearch::Join join)
    : parts_(parts),
      member_(parts.member),
      join_(std::move(join)),
      first_cluster_(is_possible(member_.options()) ? member_.map()->cluster : ClusterId{}) {}

/// False once a user has let this node join a cluster, or another node join this one.
bool Homecoming::is_unchanged() const {
  const ClusterMapPtr map = member_.map();
  return map->cluster == first_cluster_ && count_members(*map) == 1;
}

void Homecoming::on_greeted(const wire::Call& call) {
  if (!is_unchanged() || call.hello.missed_name != member_.options().name) return;
  if (call.hello.missed == member_.id()) return;  // this process was a member for a moment, in a join that has failed
  if (!call.hello.table || call.hello.table == first_cluster_ || (is_waiting() && call.hello.table != table_)) return;
  is_durable_at_.try_emplace(call.node.address, call.node.is_durable);
  if (std::exchange(table_, call.hello.table)) return;
  member_.set_misplaced(fmt::format("{}. It serves again when it has joined.", kWasMemberHere));
  ask_next();
}

void Homecoming::end() {
  first_cluster_ = {};
  survey_.cancel();
  if (std::exchange(table_, {})) member_.set_misplaced({});
}

void Homecoming::ask_next() {
  if (!is_waiting() || parts_.lifecycle.is_in(MemberState::stopping)) return;
  if (!is_unchanged() || is_durable_at_.empty()) return end();
  auto next = is_durable_at_.upper_bound(last_asked_);
  if (next == is_durable_at_.end()) next = is_durable_at_.begin();
  last_asked_ = next->first;
  survey_.greet(last_asked_, kAnswerTime, [this](const Greeting& greeting) { on_answer(greeting); });
}

void Homecoming::on_answer(const Greeting& greeting) {
  const ClusterMapPtr map = greeting.map();
  if (!map || map->table() != table_) {
    const bool is_replaced = !greeting.error && greeting.answer.hello.who;
    if (is_replaced && !is_durable_at_.at(greeting.address)) is_durable_at_.erase(greeting.address);
    return wait({});
  }
  for (const NodeRecord& node : map->nodes) {
    if (node.address != member_.options().address && node.state != NodeState::down)
      is_durable_at_.try_emplace(node.address, node.is_durable);
  }
  if (parts_.lifecycle.runs_request()) return wait({});
  if (!greeting.answer.hello.holds_lease) {
    return wait(
        "the cluster has no majority of its voters. Start the missing members. If they are lost for good, run 'dht "
        "recover' at a member that still runs");
  }
  join_(greeting.address, table_, [this](const Status& status) {
    if (status.code != Errc::stopped) wait(status.message);
  });
}

/// An empty `reason` keeps the last one.
void Homecoming::wait(std::string_view reason) {
  if (!is_waiting()) return;
  if (!is_unchanged()) return end();
  if (!reason.empty()) {
    member_.set_misplaced(
        fmt::format("{}. It refuses requests until it has joined, which has not worked yet: {}. To make this node a "
                    "new cluster instead, run 'dht recover --force' here.",
                    kWasMemberHere, reason.ends_with('.') ? reason.substr(0, reason.size() - 1) : reason));
  }
  member_.later(kJoinRetryDelay, [this] { ask_next(); });
}

}  // namespace dht::cluster
