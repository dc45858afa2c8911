#include "replica/primary/operation_queue.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace dht::replica {
namespace {

/// Makes tasks that write a line when they run.
struct Log {
  std::vector<std::string> lines;

  OperationQueue::Task task(std::string line) {
    return [this, line = std::move(line)](ReplicaActions&) { lines.push_back(line); };
  }
};

const auto kNothing = [] {};

}  // namespace

TEST_CASE("a key is free, except while an operation on it is at the storage") {
  OperationQueue turns;
  ReplicaActions effects;
  CHECK(turns.is_free("a"));
  turns.occupy("a");
  CHECK_FALSE(turns.is_free("a"));
  CHECK(turns.is_free("b"));
  turns.continue_with("a", effects, kNothing);
  CHECK(turns.is_free("a"));
  CHECK(turns.is_idle());
}

TEST_CASE("operations on one key take turns in order of arrival") {
  OperationQueue turns;
  ReplicaActions effects;
  Log log;
  turns.occupy("a");
  turns.wait("a", log.task("first"), effects);
  turns.wait("a", log.task("second"), effects);
  CHECK(log.lines.empty());
  turns.continue_with("a", effects, [&] { log.lines.push_back("before"); });
  CHECK(log.lines == std::vector<std::string>{"before", "first", "second"});
  CHECK(turns.is_idle());
}

TEST_CASE("an operation that goes to the storage again keeps its key") {
  OperationQueue turns;
  ReplicaActions effects;
  Log log;
  turns.occupy("a");
  turns.wait("a", log.task("next"), effects);
  turns.continue_with("a", effects, [&] { turns.occupy("a"); });
  CHECK(log.lines.empty());
  turns.continue_with("a", effects, kNothing);
  CHECK(log.lines.size() == 1);
}

TEST_CASE("work that needs the whole partition waits for all keys, and later operations wait for that work") {
  OperationQueue turns;
  ReplicaActions effects;
  Log log;
  turns.occupy("a");
  turns.occupy("b");
  turns.wait(kWholePartition, log.task("alone"), effects);
  CHECK_FALSE(turns.is_free("c"));
  turns.wait("c", log.task("c"), effects);
  turns.wait("a", log.task("a again"), effects);
  turns.continue_with("a", effects, kNothing);
  CHECK(log.lines.empty());
  turns.continue_with("b", effects, kNothing);
  CHECK(log.lines == std::vector<std::string>{"alone", "c", "a again"});
}

TEST_CASE("while work that needs the whole partition is at the storage, all other operations wait") {
  OperationQueue turns;
  ReplicaActions effects;
  Log log;
  turns.wait(
      kWholePartition, [&](ReplicaActions&) { turns.occupy(kWholePartition); }, effects);
  CHECK_FALSE(turns.is_free("a"));
  turns.wait("a", log.task("a"), effects);
  turns.wait(kWholePartition, log.task("alone"), effects);
  CHECK(log.lines.empty());
  turns.continue_with(kWholePartition, effects, [&] { log.lines.push_back("back"); });
  CHECK(log.lines == std::vector<std::string>{"back", "a", "alone"});
}

TEST_CASE("a task that has waited for such work, and goes to the storage, delays only its own key") {
  OperationQueue turns;
  ReplicaActions effects;
  Log log;
  turns.wait(
      kWholePartition, [&](ReplicaActions&) { turns.occupy(kWholePartition); }, effects);
  turns.wait(
      "a", [&](ReplicaActions&) { turns.occupy("a"); }, effects);
  turns.wait("a", log.task("a"), effects);
  turns.wait("b", log.task("b"), effects);
  turns.continue_with(kWholePartition, effects, kNothing);
  CHECK(log.lines == std::vector<std::string>{"b"});
  turns.continue_with("a", effects, kNothing);
  CHECK(log.lines == std::vector<std::string>{"b", "a"});
}

TEST_CASE("a long queue is worked off without a deep stack") {
  OperationQueue turns;
  ReplicaActions effects;
  int done = 0;
  turns.occupy("a");
  for (int i = 0; i < 200'000; ++i)
    turns.wait(
        "a", [&](ReplicaActions&) { ++done; }, effects);
  turns.continue_with("a", effects, kNothing);
  CHECK(done == 200'000);
}

}  // namespace dht::replica
