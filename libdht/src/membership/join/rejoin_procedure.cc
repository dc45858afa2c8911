#include "membership/join/rejoin_procedure.h"

#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "map/node_roles.h"

namespace dht::cluster {
namespace {

constexpr Duration kPause = std::chrono::milliseconds(500);
/// After this many lease lengths without a leader, ask other nodes: the cluster may have another id now.
constexpr int kLeaderPatience = 3;

}  // namespace

void RejoinProcedure::start(Function<void()> done) {
  done_ = std::move(done);
  // Take maps that lack this node: it is not a member yet, so such a map does not mean that the cluster has removed it.
  member_.expect_removal(true);
  ask_to_join();
}

void RejoinProcedure::ask_also(const std::vector<NamedAddress>& peers) {
  for (const NamedAddress& peer : peers)
    also_.push_back(peer.address);
}

void RejoinProcedure::ask_to_join() {
  // This node may be a member already: the answer that said so may have been lost.
  if (has_joined(*member_.map(), member_.id())) return become_member(member_.map());
  wire::Call call = member_.make_call(wire::CallKind::join);
  call.requested = member_.options().requested;
  member_.ask_leader(member_.map(), std::move(call), kLeaderPatience * member_.lease(),
                     [this](const wire::Answer& answer) {
                       if (answer.error == Errc::stopped) return;
                       if (answer.error || !answer.map) return try_again(answer);
                       member_.adopt(answer.map);
                       activate();
                     });
}

void RejoinProcedure::activate() {
  member_.ask_leader(member_.map(), member_.make_call(wire::CallKind::activate), member_.options().step_timeout,
                     [this](const wire::Answer& answer) {
                       if (answer.error == Errc::stopped) return;
                       if (answer.error || !answer.map) return try_again(answer);
                       become_member(answer.map);
                     });
}

void RejoinProcedure::become_member(const ClusterMapPtr& map) {
  go_on_in(parts_, {.id = member_.id(), .map = map, .voter = agreement::newcomer_to(*map)}, [this] {
    member_.expect_removal(false);
    parts_.heartbeats.send_soon();
    member_.log(LogLevel::info, "this node is a member again, and its copies are brought up to date");
    std::exchange(done_, nullptr)();
  });
}

void RejoinProcedure::try_again(const wire::Answer& answer) {
  if (std::exchange(logged_, answer.message) != answer.message)
    member_.log(LogLevel::warning, fmt::format("this node cannot come back into its cluster yet: {}", answer.message));
  const auto on_map = [this](const ClusterMapPtr& newest) {
    if (newest && is_running()) learn(newest);
  };
  member_.ask_other_node(*member_.map(), on_map);
  for (const Address& address : member_.seeds_and(also_)) {
    member_.calls().call(Peer{.address = address}, member_.make_call(wire::CallKind::hello), member_.lease(),
                         [on_map](std::error_code error, const wire::Answer& greeting) {
                           if (!error) on_map(greeting.map);
                         });
  }
  member_.later(member_.jittered(kPause), [this] { ask_to_join(); });
}

void RejoinProcedure::learn(const ClusterMapPtr& map) {
  const ClusterId own = member_.map()->cluster;
  if (map->cluster == own) {
    member_.adopt(map);
  } else if (map->is_or_was(own)) {
    member_.rollbacks().forget_others();
    go_on_in(parts_, {.id = member_.id(), .map = map, .voter = agreement::newcomer_to(*map), .is_renewed = true},
             [] {});
  }
}

}  // namespace dht::cluster
