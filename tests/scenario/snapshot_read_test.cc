// Transactions over several partitions that only read.
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include "model/transaction_run.h"
#include "support/accounts.h"

namespace scenario::transactions {
namespace {

TEST_CASE_FIXTURE(ThreeCopies, "a read of several partitions writes nothing, and backups answer it") {
  const Steps reads = {Step::read(a), Step::read(b), Step::read("absent")};
  run(2, reads);
  cluster.run_for(20ms);
  const std::uint64_t forwarded = cluster.node(2).metrics().forwarded;
  const Answer answer = run(2, reads);
  REQUIRE(answer.result.steps.size() == 3);
  CHECK(answer.result.steps[1].value == "100");
  CHECK(answer.result.steps[2] == dht::StepResult{.is_done = true});
  CHECK(cluster.node(2).metrics().forwarded == forwarded);
  CHECK(metrics(2).snapshots == 2);
  CHECK(metrics(0).commits == 0);
  CHECK(run(2, {Step::read(a), Step::read(b, Precondition::absent())}).result.failed_step == 1);
}

TEST_CASE_FIXTURE(OneCopy, "a snapshot finds a value that is renamed back and forth exactly once") {
  cluster.network().set_latency(10us, 3ms);
  cluster.network().slow_one_way(cluster.address(2), cluster.address(1), 8ms);
  cluster.table(0).erase(b);
  const Repeater renames(cluster.table(0), {{Step::erase(a), Step::put(b, "x")}, {Step::put(a, "x"), Step::erase(b)}});
  for (int i = 0; i < 200; ++i) {
    const Answer answer = run(2, {Step::read(a), Step::read(b)});
    REQUIRE_FALSE(answer.error);
    REQUIRE(answer.result.steps[0].existed != answer.result.steps[1].existed);
  }
  CHECK(metrics(2).snapshot_conflicts > 0);
}

TEST_CASE("the values of snapshots count as request memory") {
  Accounts lab(ClusterOptions{.node = {.partitions = kPartitions, .replicas = 1, .max_request_bytes = 500'000}});
  lab.cluster.table(0).put(lab.a, std::string(600'000, 'x'));
  const Steps reads{Step::read(lab.b), Step::read(lab.a)};
  const PendingAnswer first = lab.begin(0, reads);
  CHECK(lab.run(0, reads).error == Errc::overloaded);
  CHECK_FALSE(lab.wait_for(first).error);
  CHECK_FALSE(lab.run(0, reads).error);
}

TEST_CASE_FIXTURE(ThreeCopies, "an absence mark holds only while its key stays absent") {
  const std::string key = key_beside(b, "absent");
  Step marked = Step::read(key);
  marked.flags = dht::base::kMarksAbsence;
  const dht::Version mark = run(2, {marked}).result.steps.at(0).version;
  REQUIRE(dht::base::is_absence_mark(mark));
  std::error_code expected = Errc::precondition_failed;
  SUBCASE("another key is written") {
    cluster.table(0).put(b, "x");
    expected = {};
  }
  SUBCASE("it is put and erased") {
    cluster.table(0).put(key, "x");
    cluster.table(0).erase(key);
  }
  SUBCASE("transactions put and erase it") {
    run(0, {Step::add(a, 1), Step::put(key, "x")});
    run(0, {Step::add(a, 1), Step::erase(key)});
  }
  SUBCASE("one transaction puts and erases it") { run(0, {Step::add(a, 1), Step::put(key, "x"), Step::erase(key)}); }
  SUBCASE("many other keys are erased, and its primary fails") {
    for (int i = 0; i < 200; ++i) {
      const std::string other = key_beside(b, std::to_string(i) + "/");
      run(1, {Step::put(other, "x"), Step::erase(other)});
    }
    cluster.crash(1);
    expected = {};
  }
  SUBCASE("it is put and erased, and its primary fails") {
    run(1, {Step::put(key, "x"), Step::erase(key)});
    cluster.crash(1);
  }
  CHECK(run(2, {Step::add(c, 1), Step::read(key, dht::Precondition::matches(mark))}).error == expected);
}

}  // namespace
}  // namespace scenario::transactions
