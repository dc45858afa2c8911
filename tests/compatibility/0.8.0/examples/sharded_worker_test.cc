#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "sharded_worker.h"

#include <algorithm>
#include <array>
#include <list>
#include <set>
#include <stdexcept>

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
      workers.emplace_back(cluster.node(i).placement(), [this, i](const Shard& shard) {
        on_start(cluster.table(i), shard);
        return std::make_unique<ListedJob>(jobs.at(i), shard.owned);
      });
    }
    run_for(1s);
  }

  void run_for(std::chrono::seconds time) {
    cluster.run_for(time);
    for (ShardedWorker& worker : workers)
      failed_starts += worker.update().size();
  }

  bool runs_each_job_once() const {
    for (dht::PartitionId partition = 0; partition < 64; ++partition) {
      if (jobs[0].count(partition) + jobs[1].count(partition) + jobs[2].count(partition) != 1) return false;
    }
    return true;
  }

  dht::testing::Cluster cluster{{.nodes = 3, .node = {.partitions = 64}}};
  std::array<Running, 3> jobs;
  std::function<void(dht::Table&, const Shard&)> on_start = [](dht::Table&, const Shard&) {};
  std::size_t failed_starts = 0;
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
  run_for(5s);
  CHECK(jobs[2].empty());
  CHECK(runs_each_job_once());
}

TEST_CASE_FIXTURE(ThreeWorkers, "the fence refuses the job of a paused worker") {
  const dht::Ownership paused = jobs[2].begin()->second;
  TermFence fence{paused.cluster};
  CHECK(fence.admits(paused));
  cluster.pause(2);
  run_for(5s);
  const Running& successor = jobs[0].contains(paused.partition) ? jobs[0] : jobs[1];
  CHECK(fence.admits(successor.at(paused.partition)));
  CHECK_FALSE(fence.admits(paused));
  cluster.resume(2);
  run_for(10s);
  CHECK(runs_each_job_once());
}

TEST_CASE_FIXTURE(ThreeWorkers, "a job reads its checkpoint and lists its keys at its start") {
  const dht::PartitionId moved = jobs[2].begin()->first;
  std::set<std::string> expected;
  for (int i = 0; expected.size() < 3; ++i) {
    const std::string key = "checkpoint:" + std::to_string(i);
    cluster.table(0).put(key, "7");
    if (cluster.node(0).placement().partition_of(key) == moved) expected.insert(key);
  }
  std::string checkpoint;
  std::vector<std::string> keys;
  on_start = [&](dht::Table& table, const Shard& shard) {
    if (shard.owned.partition != moved) return;
    checkpoint = std::string(table.get(*expected.begin()).value().value);
    keys = shard.list_keys(table);
  };
  cluster.crash(2);
  run_for(5s);
  CHECK(failed_starts == 0);
  CHECK(checkpoint == "7");
  CHECK(std::ranges::is_permutation(keys, expected));
}

TEST_CASE_FIXTURE(ThreeWorkers, "a start that throws is repeated while the partition is owned") {
  const std::size_t moved = jobs[2].size();
  on_start = [](dht::Table&, const Shard&) { throw std::runtime_error("no checkpoint"); };
  cluster.pause(2);
  run_for(5s);
  CHECK(failed_starts >= moved);
  on_start = [](dht::Table&, const Shard&) {};
  SUBCASE("the partitions stay") {
    run_for(1s);
    CHECK(jobs[0].size() + jobs[1].size() == 64);
  }
  SUBCASE("the partitions move back first") {}
  cluster.resume(2);
  run_for(10s);
  CHECK(runs_each_job_once());
}

}  // namespace
