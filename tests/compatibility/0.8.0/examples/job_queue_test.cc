#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "job_queue.h"

#include <optional>
#include <set>
#include <string>
#include <thread>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>
#include <dht/testing/manual_scheduler.h>

namespace {

using namespace std::chrono_literals;

TEST_CASE("each job is taken by one worker, and is gone when it is done") {
  dht::testing::ManualScheduler scheduler;  // on virtual time `take` may wait, and the test does not
  dht::testing::FakeTable table{scheduler};
  JobQueue anna{table, "mails", "anna"};
  JobQueue berta{table, "mails", "berta"};
  CHECK(anna.add("1", "to carl"));
  CHECK(anna.add("2", "to dora"));
  CHECK_FALSE(berta.add("2", "to dora"));

  const auto first = anna.take();
  const auto second = berta.take();
  REQUIRE(first);
  REQUIRE(second);
  CHECK(std::set{first->task, second->task} == std::set<std::string>{"to carl", "to dora"});
  CHECK(anna.finish(*first));
  CHECK(berta.finish(*second));
  CHECK_FALSE(anna.take());
}

TEST_CASE("a worker without a job waits until one is added") {
  dht::testing::FakeTable table;  // its time stands still, so only a new job can end the wait
  std::optional<Job> job;
  std::thread worker{[&] {
    JobQueue queue{table, "mails", "anna"};
    while (!job)
      job = queue.take();
  }};
  CHECK(JobQueue{table, "mails", "berta"}.add("1", "to carl"));
  worker.join();
  CHECK(job->task == "to carl");
}

TEST_CASE("if a worker dies, another one does its job") {
  dht::testing::Cluster cluster{{.nodes = 3}};
  JobQueue anna{cluster.table(0), "mails", "anna", 1min};
  JobQueue berta{cluster.table(1), "mails", "berta", 1min};
  CHECK(anna.add("1", "to carl"));
  const auto lost = anna.take();
  REQUIRE(lost);
  cluster.crash(0);

  auto job = berta.take();  // waits for a new job, until the lock has ended
  while (!job)
    job = berta.take();
  CHECK(job->task == "to carl");
  CHECK(berta.keep(*job));
  CHECK_FALSE(berta.finish(*lost));  // as if the dead worker came back
  CHECK(berta.finish(*job));
}

}  // namespace
