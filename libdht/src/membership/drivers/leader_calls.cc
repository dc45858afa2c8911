#include "membership/drivers/leader_calls.h"

#include <algorithm>
#include <utility>

#include "leader/refusal.h"

namespace dht::cluster {
namespace {

constexpr Duration kAskAgain = std::chrono::milliseconds(50);

}  // namespace

struct LeaderCalls::RetriedCall {
  ClusterMapPtr map;
  wire::Call call;
  Duration patience;
  Instant asked;
  AnswerHandler handler;
  std::uint64_t attempt = 0;      ///< counts the calls to this node itself, so that each has only one result
  bool may_have_arrived = false;  ///< true if an attempt may have reached a leader
};

void LeaderCalls::ask(ClusterMapPtr map, wire::Call call, Duration patience, AnswerHandler handler) {
  send(std::make_shared<RetriedCall>(
      RetriedCall{std::move(map), std::move(call), patience, member_.scheduler().now(), std::move(handler)}));
}

void LeaderCalls::send(std::shared_ptr<RetriedCall> question) {
  for (const ClusterMapPtr& map : {member_.map(), member_.target()}) {
    if (map && is_newer(*map, *question->map)) question->map = map;
  }
  auto on_result = [this, question](std::error_code error, wire::Answer answer) {
    on_answer(question, error, std::move(answer));
  };
  if (question->map->leader == member_.id()) {
    const std::uint64_t attempt = ++question->attempt;
    const auto on_first_result = [question, attempt, on_result](std::error_code error, wire::Answer answer) {
      if (question->attempt != attempt) return;
      ++question->attempt;
      on_result(error, std::move(answer));
    };
    member_.later(question->patience, [on_first_result] { on_first_result(Errc::outcome_unknown, {}); });
    // Post the answer: `handler` must not run inside `ask`.
    return leader_.on_call(question->call, [this, on_first_result](wire::Answer answer) {
      member_.later(
          {}, [on_first_result, answer = std::move(answer)]() mutable { on_first_result({}, std::move(answer)); });
    });
  }
  // The leader answers some calls (settle, leave) only after long work. Such a call is repeated after each time-out, as
  // long as the leader answers heartbeats.
  member_.calls().call(*question->map, question->map->leader, question->call, question->patience, on_result);
}

void LeaderCalls::on_answer(std::shared_ptr<RetriedCall> question, std::error_code error, wire::Answer answer) {
  if (error == Errc::stopped) return;
  const Instant now = member_.scheduler().now();
  // A leader that stops answers "try later" even if it has proposed the change already.
  if (!error || error == Errc::outcome_unknown) question->may_have_arrived = true;
  if (!error) {
    if (answer.map && is_newer(*answer.map, *question->map)) question->map = answer.map;
    if (!answer.error || !answer.try_later) return question->handler(std::move(answer));
  }
  // Wait for the length of a lease at least: even a live leader may be silent for that long.
  const Duration lease = std::chrono::milliseconds(question->map->settings.lease_ms);
  const Duration patience = std::max(question->patience, lease);
  if (now - std::max(question->asked, member_.leader_heard(question->map->cluster)) > patience) {
    // A leader without a majority keeps these requests, and carries them out when the majority is back.
    const bool may_run_later =
        question->call.kind == wire::CallKind::forget || question->call.kind == wire::CallKind::leave;
    if (may_run_later && question->may_have_arrived)
      return question->handler(refusal(Errc::outcome_unknown, leader_unreachable(Errc::outcome_unknown).message));
    return question->handler(error ? leader_unreachable(error) : std::move(answer));
  }
  member_.later(member_.jittered(kAskAgain), [this, question] { send(question); });
}

}  // namespace dht::cluster
