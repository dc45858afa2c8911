// What a member knows about the last backups of a partition, from the maps that it gets.
#include "leader/integrity/eligible_copies.h"

#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "leader_bench.h"
#include "map/copy_rules.h"

namespace dht::testing::eligible {
namespace {

struct Witness {
  Witness() {
    cluster::set_first_minimum(newest, 2);
    seen = newest;
  }

  void choose(const auto& edit) {
    cluster::MapChange change(newest);
    edit(change);
    newest = std::move(change).finish();
  }
  void remove(std::vector<NodeId> backups) {
    choose([&](cluster::MapChange& change) {
      for (const NodeId backup : backups)
        change.remove_backup(0, backup);
    });
  }
  /// Gets the newest map, and returns the eligible members of partition 0.
  std::vector<NodeId> look() {
    cluster::follow_eligible_copies(std::exchange(seen, newest), newest, known);
    return !known.empty() && known[0].epoch == newest.partitions[0].epoch ? known[0].nodes : std::vector<NodeId>{};
  }

  ClusterMap newest = durable(copied_map(4, 3));
  ClusterMap seen;
  std::vector<wire::EligibleCopies> known;
  const NodeId first = newest.partitions[0].backups[0];
  const NodeId second = newest.partitions[0].backups[1];
};

TEST_CASE_FIXTURE(Witness, "only the backups that were removed last are eligible, until the partition has a backup") {
  remove({first});
  CHECK(look().empty());
  remove({second});
  CHECK(look() == std::vector{second});
  choose([](cluster::MapChange& change) { change.reopen_primary(0); });
  CHECK(look() == std::vector{second});
  choose([&](cluster::MapChange& change) {
    change.add_learner(0, first);
    change.promote(0, first);
  });
  CHECK(look().empty());
  CHECK(known.empty());
}

TEST_CASE_FIXTURE(Witness, "a member that has missed a set of holders knows no eligible copy") {
  remove({first});
  remove({second});
  CHECK(look().empty());
}

TEST_CASE_FIXTURE(Witness, "a missed election is no gap") {
  remove({first, second});
  choose([](cluster::MapChange& change) { change.lead_anew(); });
  CHECK(look() == std::vector{first, second});
}

TEST_CASE_FIXTURE(Witness, "no copy is eligible after an accepted loss") {
  choose([&](cluster::MapChange& change) { change.accept_suspect(0, first, 7); });
  CHECK(look().empty());
}

}  // namespace
}  // namespace dht::testing::eligible
