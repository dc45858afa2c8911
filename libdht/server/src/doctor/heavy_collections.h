// Finds the collections that are too heavy to balance. A collection lives in one partition, so no move can help if that
// partition outweighs the even share of a member. The leader's statistics have the sizes, so only such a partition is
// listed.
//
// Thread rule: may be called from any thread. The handler is called on the scheduler.
#pragma once

#include <cstdint>
#include <vector>

#include <dht/membership.h>
#include <dht/scheduler.h>
#include <dht/table.h>

#include "admin/cluster_admin.h"
#include "doctor/rules.h"

namespace dhtd::doctor {

struct Imbalance {
  std::uint64_t share_bytes = 0;  ///< what each member would hold if all held the same
  std::vector<dht::PartitionSize> heavy{};
};

Imbalance find_imbalance(const dht::ClusterMap& map, const dht::ClusterStatistics& statistics);

/// Adds the findings to `report`. The referenced objects must outlive the call of `handler`.
void add_heavy_collections(ClusterAdmin& admin, dht::Table& table, dht::Scheduler& scheduler, Report report,
                           dht::Function<void(Report)> handler);

}  // namespace dhtd::doctor
