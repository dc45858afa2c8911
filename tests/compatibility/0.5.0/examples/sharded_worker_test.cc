#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "sharded_worker.h"

#include <array>
#include <list>

#include <doctest/doctest.h>

#include <dht/testing/cluster.h>

namespace {

using namespace std::chrono_literals;
using Running = std::map<dht::PartitionId, dht::Ownership>;

class ListedJob final : public Job {
 public:
  ListedJob(Running& running, const dht::Ownership& owned) : running_(running), partition_(owned.partition) {
    CHECK(running_.emplace(partition_, owned).second);
  }
  ~ListedJob() override { running_.erase(partition_); }

 private:
  Running& running_;
  const dht::PartitionId partition_;
};

struct ThreeWorkers {
  ThreeWorkers() {
    for (std::size_t i = 0; i < 3; ++i) {
      workers.emplace_back(cluster.node(i).placement(), [this, i](const dht::Ownership& owned) {
        return std::make_unique<ListedJob>(jobs.at(i), owned);
      });
    }
    cluster.run_for(1s);
  }

  bool runs_each_job_once() const {
    for (dht::PartitionId partition = 0; partition < 64; ++partition) {
      if (jobs[0].count(partition) + jobs[1].count(partition) + jobs[2].count(partition) != 1) return false;
    }
    return true;
  }

  dht::testing::Cluster cluster{{.nodes = 3, .node = {.partitions = 64}}};
  std::array<Running, 3> jobs;
  std::list<ShardedWorker> workers;
};

TEST_CASE_FIXTURE(ThreeWorkers, "the other workers take over the jobs of one that goes") {
  CHECK(runs_each_job_once());
  CHECK(jobs[2].size() >= 21);
  SUBCASE("it leaves") { cluster.leave(2); }
  SUBCASE("it crashes") { cluster.crash(2); }
  SUBCASE("it is cut off") {
    cluster.network().cut(cluster.address(2), cluster.address(0));
    cluster.network().cut(cluster.address(2), cluster.address(1));
  }
  cluster.run_for(5s);
  CHECK(jobs[2].empty());
  CHECK(runs_each_job_once());
}

TEST_CASE_FIXTURE(ThreeWorkers, "the fence refuses the job of a paused worker") {
  const dht::Ownership paused = jobs[2].begin()->second;
  TermFence fence{paused.cluster};
  CHECK(fence.admits(paused));
  cluster.pause(2);
  cluster.run_for(5s);
  const Running& successor = jobs[0].contains(paused.partition) ? jobs[0] : jobs[1];
  CHECK(fence.admits(successor.at(paused.partition)));
  CHECK_FALSE(fence.admits(paused));
  cluster.resume(2);
  cluster.run_for(10s);
  CHECK(runs_each_job_once());
}

}  // namespace
