// Lifecycle: each request in each state, and where events and failures lead.
#include "membership/member/lifecycle.h"

#include <algorithm>
#include <array>
#include <memory>
#include <random>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "../map/maps.h"

namespace dht::testing::lifecycle_test {

using namespace cluster;
using State = MemberState;
using Event = MemberEvent;
using Request = MemberRequest;
using Actions = Lifecycle::Actions;
using enum MemberAction;

namespace {

Lifecycle restarted(std::uint64_t id, bool is_renewed = false) {
  const auto map = std::make_shared<const ClusterMap>(even_map(3, 4));
  return {StoredMembership{.id = NodeId{id}, .map = map, .is_renewed = is_renewed}, true};
}

std::string ask(Lifecycle& life, Request request, Lifecycle::Circumstances circumstances = {}) {
  const Lifecycle::Decision decision = life.request(request, circumstances);
  CHECK(decision.answer.message.empty() == !decision.answer.code);
  if (decision.answer.code == Errc::conflict) return "conflict";
  if (decision.answer.code == Errc::stopped) return "stopped";
  return std::array{"run", "share", "wait", "done"}.at(static_cast<std::size_t>(decision.kind));
}

Lifecycle in(State state) {
  Lifecycle life(std::nullopt, state == State::bootstrapping);
  if (state == State::checking) life = restarted(1);
  if (state == State::rejoining) life = restarted(9, true);
  for (const auto& [to, event] : {std::pair{State::removed, Event::removed},
                                  {State::following, Event::recovery_fits},
                                  {State::renewing, Event::directory_outdated},
                                  {State::ended, Event::ended},
                                  {State::stopping, Event::stop_announced}}) {
    if (to == state) static_cast<void>(life.step(event));
  }
  for (const auto& [to, request] : {std::pair{State::joining, Request::join},
                                    {State::leaving, Request::leave},
                                    {State::draining, Request::step_aside},
                                    {State::recovering, Request::recover}}) {
    if (to == state) ask(life, request);
  }
  REQUIRE(life.is_in(state));
  return life;
}

}  // namespace

TEST_CASE("each request has its decision in each state, and a failure leads back to that state") {
  const std::pair<State, const char*> table[] = {
      // join, leave, step_aside, recover, change
      {State::bootstrapping, "run run run run run"},
      {State::checking, "wait wait done run wait"},
      {State::rejoining, "wait wait done conflict wait"},
      {State::member, "run run run run run"},
      {State::removed, "wait wait wait conflict wait"},
      {State::following, "wait wait wait wait wait"},
      {State::renewing, "wait wait wait wait wait"},
      {State::ended, "stopped stopped stopped stopped stopped"},
      {State::stopping, "stopped run run run run"},
      {State::joining, "share conflict conflict conflict run"},
      {State::leaving, "conflict share conflict conflict run"},
      {State::draining, "conflict conflict share conflict run"},
      {State::recovering, "wait wait wait share wait"},
  };
  for (const auto& row : table) {
    CAPTURE(row.first);
    const Lifecycle before = in(row.first);
    std::string decisions;
    for (const Request request :
         {Request::join, Request::leave, Request::step_aside, Request::recover, Request::change}) {
      Lifecycle life = before;
      const std::string decision = ask(life, request);
      decisions += (decisions.empty() ? "" : " ") + decision;
      if (decision == "run" && request != Request::change)
        CHECK(std::ranges::count(life.step(Event::request_failed), answer_request) == 1);
      for (const auto& other : table)
        CHECK(life.is_in(other.first) == before.is_in(other.first));
      CHECK(life.admits_joins() == before.admits_joins());
    }
    CHECK(decisions == row.second);
  }
}

TEST_CASE("the stored membership decides how a process starts") {
  CHECK(in(State::member).step(Event::started) == Actions{begin_new_node});
  CHECK(in(State::bootstrapping).step(Event::started) == Actions{begin_new_node});
  CHECK(restarted(1).step(Event::started) == Actions{start_check});
  CHECK(restarted(1, true).step(Event::started) == Actions{start_check});
  CHECK(restarted(9, true).step(Event::started) == Actions{start_heartbeats, rejoin});
  CHECK(restarted(9).step(Event::started) == Actions{start_heartbeats, stand_alone});
  CHECK_FALSE(restarted(1).answers_calls());
}

TEST_CASE("circumstances refuse a request that its state allows") {
  Lifecycle life = in(State::member);
  CHECK(ask(life, Request::join, {.sees_split_brain = true}) == "conflict");
  CHECK(ask(life, Request::leave, {.has_drained = true}) == "conflict");
  CHECK(ask(life, Request::recover, {.has_other_leader = true}) == "conflict");
  CHECK(ask(life, Request::join, {.has_other_leader = true}) == "run");
  CHECK(ask(life, Request::join, {.names_other_peers = true}) == "conflict");
}

TEST_CASE("a node admits no join while it departs or registers, and never again after it has stepped aside") {
  for (const State state : {State::joining, State::leaving, State::draining}) {
    for (const Event end : {Event::request_failed, Event::request_succeeded}) {
      Lifecycle life = in(state);
      CHECK(life.admits_joins() == (state == State::joining));
      life.set_registering(state == State::joining);
      CHECK_FALSE(life.admits_joins());
      CHECK(std::ranges::count(life.step(end), update_admission) == 1);
      CHECK(life.admits_joins() == (state != State::draining || end == Event::request_failed));
    }
  }
}

TEST_CASE("a recovery interrupts the directory check, and the node votes only if the recovery succeeds") {
  Lifecycle life = in(State::checking);
  CHECK(life.request(Request::recover, {}).actions == Actions{stop_check});
  CHECK_FALSE(life.answers_calls());
  CHECK(ask(life, Request::step_aside) == "wait");
  CHECK(Lifecycle(life).step(Event::request_failed) == Actions{start_check, answer_request, retry_waiting});
  CHECK(life.step(Event::request_succeeded) == Actions{start_heartbeats, answer_request, retry_waiting});
  CHECK(life.answers_calls());
}

TEST_CASE("a node that already moves begins no second move") {
  for (const State state : {State::rejoining, State::removed, State::following, State::renewing, State::ended}) {
    for (const Event event : {Event::superseded, Event::removed, Event::recovery_seen})
      CHECK(in(state).step(event).empty());
  }
  for (const State state : {State::leaving, State::draining, State::recovering})
    CHECK(in(state).step(Event::recovery_seen).empty());
  CHECK(in(State::joining).step(Event::removed) == Actions{stand_alone});
  CHECK(in(State::member).step(Event::superseded) == Actions{stop_serving, start_check});
}

TEST_CASE("whatever happens, a request that need not wait any more is tried again") {
  std::mt19937_64 random(1);
  const auto waits = [](Lifecycle life) {
    return life.request(Request::leave, {}).kind == Lifecycle::Decision::Kind::wait;
  };
  for (int run = 0; run < 500; ++run) {
    Lifecycle life = in(static_cast<State>(random() % 13));
    for (int i = 0; i < 20; ++i) {
      if (random() % 3 == 0) ask(life, static_cast<Request>(random() % 5));
      const auto event = static_cast<Event>(random() % static_cast<unsigned>(Event::ended));
      const bool has_waited = waits(life);
      const Actions actions = life.step(event);
      if (has_waited && !waits(life)) CHECK(std::ranges::count(actions, retry_waiting) == 1);
    }
  }
}

}  // namespace dht::testing::lifecycle_test
