#include "routes/cluster/partition_json.h"

#include <iterator>
#include <string_view>

#include <fmt/format.h>

#include <dht/export_format.h>

#include "admin/known_intents.h"

namespace dhtd {
namespace {

std::string_view name_of(dht::PartitionHealth health) noexcept {
  if (health == dht::PartitionHealth::unserved) return "unserved";
  return health == dht::PartitionHealth::healthy ? "healthy" : "under_replicated";
}

/// Appends a comma unless the array in `out` is still empty.
void begin_element(std::string& out) {
  if (out.back() != '[') out.push_back(',');
}

/// See `NodeStatus::below_minimum`.
bool is_below_minimum(const dht::NodeStatus& status, dht::PartitionId partition) {
  return status.below_minimum > 0 && status.health[partition] == dht::PartitionHealth::unserved &&
         status.members[status.map->index_of(status.map->partitions[partition].primary)].lease;
}

void append_partition(std::string& out, const dht::NodeStatus& status, dht::PartitionId partition) {
  const dht::ClusterMap& map = *status.map;
  const dht::PartitionRecord& record = map.partitions[partition];
  const auto append_member = [&](dht::NodeId node) {
    begin_element(out);
    dht::append_text(out, map.find(node)->name);
  };
  fmt::format_to(std::back_inserter(out), R"({{"partition":{},"state":"{}","moving":{},)", partition,
                 name_of(status.health[partition]), !record.learners.empty());
  dht::append_text_field(out, "primary", map.find(record.primary)->name);
  out.append(R"(,"backups":[)");
  for (const dht::NodeId backup : record.backups)
    append_member(backup);
  out.append(R"(],"learners":[)");
  for (const dht::LearnerRecord& learner : record.learners)
    append_member(learner.node);
  out.append(is_below_minimum(status, partition) ? R"(],"below_minimum":true})" : "]}");
}

std::string intent_field(const dht::base::OldIntent& intent, const dht::ClusterMap& map) {
  std::string json = fmt::format(R"(,"intent":{{"transaction":"{:016x}","count":{},"duration_ms":{},"home":{},)",
                                 intent.transaction, intent.key_count, intent.age_ms, intent.home);
  if (const dht::NodeRecord* const primary = primary_of(intent.home, map)) {
    dht::append_text_field(json, "home_primary", primary->name);
    json.push_back(',');
  }
  dht::append_text_field(json, "message", describe_intent(intent, map));
  json.push_back('}');
  return json;
}

}  // namespace

std::string partition_to_json(const dht::NodeStatus& status, dht::PartitionId partition,
                              const std::optional<dht::base::OldIntent>& intent) {
  std::string json;
  append_partition(json, status, partition);
  if (intent) json.insert(json.size() - 1, intent_field(*intent, *status.map));
  json.insert(1, fmt::format(R"("cluster":"{}",)", to_string(status.map->cluster)));
  json.push_back('\n');
  return json;
}

std::string partitions_to_json(const dht::NodeStatus& status) {
  std::string json = fmt::format(R"({{"revision":{},"partitions":[)", status.map->revision);
  for (dht::PartitionId partition = 0; partition < status.map->partitions.size(); ++partition) {
    begin_element(json);
    append_partition(json, status, partition);
  }
  json.append("]}\n");
  return json;
}

}  // namespace dhtd
