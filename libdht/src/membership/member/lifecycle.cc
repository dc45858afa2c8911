#include "membership/member/lifecycle.h"

#include <array>
#include <cstddef>
#include <utility>

#include <dht/error.h>

#include "map/node_roles.h"

namespace dht::cluster {
namespace {
namespace life {

using State = MemberState;
using Event = MemberEvent;
using Kind = Lifecycle::Decision::Kind;

struct Rule {
  Kind kind = Kind::run;
  const char* refusal = nullptr;
  Errc error = Errc::conflict;
};

/// A failure ends only the request, and changes no other state. See `end_request`.
constexpr Rule kRun{Kind::run};
constexpr Rule kShare{Kind::share};
constexpr Rule kWait{Kind::wait};
/// The node has nothing to hand over.
constexpr Rule kDone{Kind::answer};
constexpr Rule kEnded{Kind::answer, "the node is being stopped", Errc::stopped};
constexpr Rule kStopping{Kind::answer, "this node is stopping and joins no cluster any more", Errc::stopped};
constexpr Rule kJoining{Kind::answer, "this node is joining a cluster; wait until that is done, then leave"};
constexpr Rule kLeaving{Kind::answer, "this node is leaving its cluster; wait until that is done, then join"};
constexpr Rule kDraining{Kind::answer, "this node is handing over, to be restarted; wait until that is done"};
constexpr Rule kDrained{Kind::answer, "this node has handed over, to be restarted; restart it, then leave"};
constexpr Rule kMoving{Kind::answer, "a join or leave is under way; nothing was changed. Wait until it has ended"};
constexpr Rule kNoMember{
    Kind::answer, "this node is not a member of its cluster; recover the cluster at another node; nothing was changed"};
constexpr Rule kOtherJoin{Kind::answer, "this node is joining a cluster already; wait until that is done"};
constexpr Rule kSplitBrain{Kind::answer, "a join cannot merge two clusters of one origin; nothing was changed"};
constexpr Rule kUnreadable{Kind::answer, "this node cannot open its data directory; nothing was changed"};
constexpr Rule kHasLeader{Kind::answer,
                          "nothing was changed: this node holds a lease, so a majority of the voters runs. To remove "
                          "members that are down, forget them. If that is not answered, recover at the leader"};

/// A request waits if any state of the node says so. Otherwise the first of their rows that is not `kRun` decides.
std::array<Rule, 5> rules_of(State state) {
  // clang-format off
  switch (state) {  //                 join       leave      step_aside recover    change
    case State::bootstrapping: return {kRun,      kRun,      kRun,      kRun,      kRun};
    case State::checking:      return {kWait,     kWait,     kDone,     kRun,      kWait};
    case State::rejoining:     return {kWait,     kWait,     kDone,     kNoMember, kWait};
    case State::member:        return {kRun,      kRun,      kRun,      kRun,      kRun};
    case State::removed:       return {kWait,     kWait,     kWait,     kNoMember, kWait};
    case State::following:     return {kWait,     kWait,     kWait,     kWait,     kWait};
    case State::renewing:      return {kWait,     kWait,     kWait,     kWait,     kWait};
    case State::stopping:      return {kStopping, kRun,      kRun,      kRun,      kRun};
    case State::joining:       return {kShare,    kJoining,  kMoving,   kMoving,   kRun};
    case State::leaving:       return {kLeaving,  kShare,    kMoving,   kMoving,   kRun};
    case State::draining:      return {kDraining, kDraining, kShare,    kDraining, kRun};
    case State::recovering:    return {kWait,     kWait,     kWait,     kShare,    kWait};
    case State::ended:         break;
  }
  // clang-format on
  return {kEnded, kEnded, kEnded, kEnded, kEnded};
}

struct Transition {
  State from;
  Event event;
  State to;
  std::array<std::optional<MemberAction>, 3> actions;
};

using enum MemberAction;
// clang-format off
constexpr Transition kTransitions[] = {
  {State::bootstrapping, Event::started, State::bootstrapping, {begin_new_node}},
  {State::checking,  Event::started,            State::checking,  {start_check}},
  {State::checking,  Event::directory_current,  State::member,    {adopt_map, start_heartbeats, retry_waiting}},
  {State::checking,  Event::recovery_seen,      State::member,    {start_heartbeats, examine_recovery, retry_waiting}},
  {State::checking,  Event::directory_outdated, State::renewing,  {renew_id}},
  {State::checking,  Event::removed,            State::removed,   {stop_check, start_heartbeats, stand_alone}},
  {State::rejoining, Event::started,            State::rejoining, {start_heartbeats, rejoin}},
  {State::rejoining, Event::entered,            State::member,    {retry_waiting}},
  {State::member,    Event::started,            State::member,    {begin_new_node}},
  {State::member,    Event::superseded,         State::checking,  {stop_serving, start_check}},
  {State::member,    Event::removed,            State::removed,   {stand_alone}},
  {State::member,    Event::recovery_seen,      State::member,    {examine_recovery}},
  {State::member,    Event::recovery_fits,      State::following, {follow_recovery}},
  {State::member,    Event::directory_outdated, State::renewing,  {renew_id}},
  {State::removed,   Event::started,            State::removed,   {start_heartbeats, stand_alone}},
  {State::removed,   Event::entered,            State::member,    {retry_waiting}},
  {State::following, Event::entered,            State::member,    {retry_waiting}},
};
// clang-format on

State first_standing(const std::optional<StoredMembership>& past, bool has_seeds) {
  if (!past) return has_seeds ? State::bootstrapping : State::member;
  if (has_joined(*past->map, past->id)) return State::checking;
  // Without a new id, the former process has ended while the node was leaving.
  return past->is_renewed ? State::rejoining : State::removed;
}

}  // namespace life
}  // namespace

Lifecycle::Lifecycle(const std::optional<StoredMembership>& past, bool has_seeds)
    : standing_(life::first_standing(past, has_seeds)) {}

Lifecycle::Decision Lifecycle::request(MemberRequest request, Circumstances circumstances) {
  using namespace life;
  Rule rule = kRun;
  for (const State state : {standing_, State::stopping, running_.value_or(standing_)}) {
    const Rule own = rules_of(state)[static_cast<std::size_t>(request)];
    if (is_in(state) && (rule.kind == Kind::run || own.kind == Kind::wait)) rule = own;
  }
  if (rule.kind == Kind::share && circumstances.names_other_peers) rule = kOtherJoin;
  if (rule.kind == Kind::run || rule.kind == Kind::share) {
    if (request == MemberRequest::join && circumstances.sees_split_brain) rule = kSplitBrain;
    if ((request == MemberRequest::join || request == MemberRequest::recover) && circumstances.is_unreadable)
      rule = kUnreadable;
    // The leader has marked such a node down, and would never answer.
    if (request == MemberRequest::leave && circumstances.has_drained) rule = kDrained;
    // A leader may recover although it holds a lease: if the next voters are gone, it cannot change the map.
    if (request == MemberRequest::recover && circumstances.has_other_leader && standing_ == State::member)
      rule = kHasLeader;
  }
  if (rule.refusal != nullptr) return {.kind = rule.kind, .answer = {rule.error, rule.refusal}};
  return {.kind = rule.kind, .actions = rule.kind == Kind::run ? begin_request(request) : Actions{}};
}

Lifecycle::Actions Lifecycle::begin_request(MemberRequest request) {
  using namespace life;
  if (request == MemberRequest::change) return {};
  constexpr std::array kRunning{State::joining, State::leaving, State::draining, State::recovering};
  running_ = kRunning.at(static_cast<std::size_t>(request));
  // Only a recovery interrupts the check, which may wait for ever for a majority of the voters.
  if (standing_ == State::checking) return {stop_check};
  return is_departing() ? Actions{update_admission} : Actions{};
}

Lifecycle::Actions Lifecycle::end_request(bool has_succeeded) {
  using namespace life;
  const std::optional<State> was = std::exchange(running_, std::nullopt);
  is_registering_ = false;
  if (was == State::draining && has_succeeded) {
    is_stopping_ = true;
    return {stop_search, update_admission, answer_request};
  }
  if (was != State::recovering) return {update_admission, answer_request};
  if (standing_ != State::checking) return {answer_request, retry_waiting};
  if (!has_succeeded) return {start_check, answer_request, retry_waiting};
  standing_ = State::member;
  return {start_heartbeats, answer_request, retry_waiting};
}

Lifecycle::Actions Lifecycle::step(MemberEvent event) {
  using namespace life;
  if (standing_ == State::ended) return {};
  if (event == Event::ended) {
    standing_ = State::ended;
    running_.reset();
    return {stop_check};
  }
  if (event == Event::stop_announced) {
    is_stopping_ = true;
    return {stop_search, update_admission};
  }
  if (event == Event::request_succeeded || event == Event::request_failed)
    return end_request(event == Event::request_succeeded);
  // These requests decide where the node goes. If they fail, the next heartbeat brings the event again.
  if (is_in(State::recovering) && (event == Event::superseded || event == Event::recovery_seen)) return {};
  if (is_departing() && standing_ == State::member && event == Event::recovery_seen) return {};
  Actions actions;
  for (const Transition& transition : kTransitions) {
    if (transition.from != standing_ || transition.event != event) continue;
    standing_ = transition.to;
    for (const std::optional<MemberAction> action : transition.actions) {
      if (action) actions.push_back(*action);
    }
    break;
  }
  return actions;
}

bool Lifecycle::admits_joins() const noexcept { return !is_stopping_ && !is_departing() && !is_registering_; }

bool Lifecycle::answers_calls() const noexcept {
  return !is_in(MemberState::checking) && !is_in(MemberState::renewing) && !is_in(MemberState::following);
}

}  // namespace dht::cluster
