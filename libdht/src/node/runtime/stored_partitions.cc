#include "node/runtime/stored_partitions.h"

#include <algorithm>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "replica/stored_replica_state.h"
#include "wire/static_list.h"

namespace dht::node {
namespace {

bool stores_node_record(const Storage& storage) { return std::ranges::contains(storage.stored(), kNodeRecord); }

bool is_primary_in(const ClusterMap& map, PartitionId partition, NodeId self) {
  return partition < map.partitions.size() && map.partitions[partition].primary == self;
}

[[noreturn]] void refuse_misfit(std::string_view reason) {
  throw std::invalid_argument(
      fmt::format("the stored entries do not fit the static membership: {}; nothing was changed. Start the node with "
                  "its former id and membership. To change these, copy the entries to a new cluster",
                  reason));
}

void check_assigned(const ClusterMap& map, PartitionId partition, NodeId self) {
  if (partition >= map.partitions.size())
    refuse_misfit(fmt::format("partition {} is stored, but `partitions` is {}", partition, map.partitions.size()));
  if (!is_primary_in(map, partition, self))
    refuse_misfit(fmt::format("partition {} is stored, but the list does not give it to this node", partition));
}

/// Release 0.4.0 has stored no list, but a state for each of its partitions, also for an empty one.
void check_fit_without_record(const StoredPartitions& stored, const ClusterMap& map, NodeId self) {
  if (stored.has_node_record) refuse_misfit("they were written with the default membership");
  for (const auto& [partition, term] : stored.terms)
    check_assigned(map, partition, self);
  for (PartitionId partition = 0; partition < map.partitions.size(); ++partition) {
    if (is_primary_in(map, partition, self) && !stored.terms.contains(partition))
      refuse_misfit(fmt::format("the list gives partition {} to this node, but it is not stored", partition));
  }
}

}  // namespace

StoredPartitions read_stored_partitions(Storage& storage, const ClusterMap& map, NodeId self) {
  if (!storage.is_durable()) return {};
  const std::vector<StoredPartitionId> listed = storage.stored();
  std::set<StoredPartitionId> places(listed.begin(), listed.end());
  // The list lacks what an earlier node has written to the same Storage object.
  for (PartitionId partition = 0; partition < map.partitions.size(); ++partition) {
    if (is_primary_in(map, partition, self)) places.insert({map.table(), partition});
  }
  StoredPartitions stored{.has_node_record = places.contains(kNodeRecord)};
  for (const StoredPartitionId& place : places) {
    if (!place.cluster) continue;
    const bool is_own = place.cluster == map.table();
    const auto partition = storage.open(place, {.scan_seed = is_own ? map.settings.scan_seed : 0});
    const bool has_entries = partition->statistics().entries != 0;
    if (!is_own) {
      if (has_entries) stored.other_cluster = place.cluster;
      continue;
    }
    if (const auto state = replica::decode_replica_state(partition->state()))
      stored.terms[place.partition] = state->followed;
    if (!has_entries) continue;
    stored.with_entries.insert(place.partition);
    stored.may_have_ttls |= partition->next_expiry_ms() != PartitionStorage::kNeverExpires;
  }
  return stored;
}

void check_static_fit(const StoredPartitions& stored, const std::optional<cluster::StaticRecord>& record,
                      const ClusterMap& map, NodeId self, const LogSink& log) {
  // Without entries any list fits, so a node that has started with a wrong list can be corrected.
  if (stored.with_entries.empty()) {
    if (!stored.other_cluster || (record && record->cluster == map.table())) return;
    refuse_misfit(
        fmt::format("they belong to cluster {}, not to {}", to_string(stored.other_cluster), to_string(map.table())));
  }
  if (!record) return check_fit_without_record(stored, map, self);
  for (const PartitionId partition : stored.with_entries)
    check_assigned(map, partition, self);
  if (record->primaries_digest != wire::primaries_digest(map)) {
    if (!record->is_adopted) refuse_misfit("they were written with other node ids or another number of partitions");
    check_fit_without_record(stored, map, self);  // the record may be that of a wrong first start after 0.4.0
  }
  std::string setting;
  if (record->scan_seed != map.settings.scan_seed) setting = "another ClusterSettings::scan_seed";
  if (record->partitioner != map.settings.partitioner)
    setting = fmt::format("the partitioner \"{}\"", record->partitioner);
  if (setting.empty()) return;
  if (!record->is_adopted) refuse_misfit("they were written with " + setting);
  // The last start may have been the wrong one. A refusal would then lock the entries away for good.
  if (log) {
    log(LogLevel::warning, fmt::format("the static membership had {} at the last start. Entries that were written "
                                       "with it are kept, but seem absent until the node has it again",
                                       setting));
  }
}

void check_stored_partitions(Storage& storage, const Membership& membership, NodeId self, const LogSink& log) {
  const bool is_restored = membership.origin().is_restored;
  if (is_restored && stores_node_record(storage)) return;  // a wrapper around the default membership
  const ClusterMapPtr map = membership.map();
  const StoredPartitions stored = read_stored_partitions(storage, *map, self);
  if (stored.other_cluster && stored.terms.empty() && !stored.has_node_record) {
    const std::string message = fmt::format(
        "the membership's first map is of cluster {}, but the stored entries belong to cluster {}; they are kept, and "
        "not served. A membership must keep its cluster id across restarts",
        to_string(map->table()), to_string(stored.other_cluster));
    if (is_restored) throw std::invalid_argument(message);
    if (log) log(LogLevel::warning, message);
  }
  for (const auto& [partition, term] : stored.terms) {
    if (!is_primary_in(*map, partition, self) || map->partitions[partition].primary_term > term) continue;
    const std::string message = fmt::format(
        "the membership gives partition {} the primary_term {}, but the storage has seen term {}; the entries are "
        "kept. After a restart a membership must raise the term before the node serves, or set "
        "MembershipOrigin::is_static. A wrapper must forward origin()",
        partition, map->partitions[partition].primary_term, term);
    if (!is_restored) throw std::invalid_argument(message);
    if (log) log(LogLevel::warning, message);  // a later map may raise the term
    return;
  }
}

}  // namespace dht::node
