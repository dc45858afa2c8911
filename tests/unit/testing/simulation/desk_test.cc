#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include "simulation/operation_recorder.h"

namespace dht::testing::simulation {
namespace {

using namespace std::chrono_literals;
using Outcome = Operation::Outcome;

/// Two members. The second one is paused, given up by an operator, and then resumed.
class GivenUp {
 public:
  GivenUp() {
    findings_.record(Cause::leavers_serve);
    ask(0, {.kind = Operation::Kind::put, .value = "v"});
    cluster().pause(1);
    REQUIRE(run_until([&] {
      const NodeRecord* record = cluster().node(0).map()->find(cluster().node(1).id());
      return record != nullptr && record->state == NodeState::down;
    }));
    const PendingStatus forgotten = cluster().forget(0, world_.name(1));
    REQUIRE(run_until([&] { return forgotten.is_done(); }));
    cluster().resume(1);
  }

  /// Carries out the operation, and returns it with its answer.
  Operation ask(std::size_t place, Operation operation) {
    std::optional<Operation> answered;
    recorder_.ask({.place = place, .key = "k", .operation = operation, .deadline = 5s},
                  [&](const Operation& as_answered) { answered = as_answered; });
    cluster().run_for(100ms);
    if (cluster().is_paused(place)) cluster().resume(place);
    REQUIRE(run_until([&] { return answered.has_value(); }));
    return *answered;
  }
  Cluster& cluster() { return world_.cluster(); }
  World& world() { return world_; }

 private:
  static Setting two_nodes() {
    Setting setting{.first_members = 2, .places = 2, .durable = true, .sync_delay = 2ms, .sync_delay_max = 2ms};
    setting.node.partitions = 16;
    setting.node.refuse_after_leave = false;
    return setting;
  }
  bool run_until(Function<bool()> predicate) { return cluster().run_until(std::move(predicate), 1min); }

  World world_{two_nodes(), 1, [](const NewProcess&) { return std::shared_ptr<void>(); }, {}};
  Findings findings_;
  OperationRecorder recorder_{world_, findings_};
};

TEST_CASE("a long value is recognized by its head if its length is right") {
  const std::string value = padded("v7", 1000);
  CHECK(value.size() == 1007);
  CHECK(head_of(value) == "v7+1000");
  CHECK(head_of(value.substr(0, 900)) == "v7+1000 of 893 bytes");
  CHECK(head_of("v7+1000") == "v7+1000 of 0 bytes");
}

TEST_CASE("a short value is its own head") {
  CHECK(padded("c1/2", 0) == "c1/2");
  CHECK(head_of("c1/2") == "c1/2");
  CHECK(head_of("") == "");
}

TEST_CASE("answers of a node that stands alone do not count as answers of its former cluster") {
  int taken_alone = 0;
  for (auto delay = 0us;; delay += 500us) {
    GivenUp scene;
    scene.cluster().run_for(delay);
    if (!scene.world().is_at_home(1)) break;
    scene.cluster().pause(1);
    const Operation read = scene.ask(1, {});
    const bool is_alone = !scene.world().is_at_home(1);
    if (is_alone && read.outcome == Outcome::unknown) ++taken_alone;
    CHECK_FALSE((is_alone && read.outcome == Outcome::done));
  }
  CHECK(taken_alone > 0);
}

TEST_CASE("answers of a member count, whether or not it was paused before") {
  GivenUp scene;
  CHECK(scene.ask(0, {}).outcome == Outcome::done);
  scene.cluster().pause(0);
  CHECK(scene.ask(0, {}).outcome == Outcome::done);
}

}  // namespace
}  // namespace dht::testing::simulation
