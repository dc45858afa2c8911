#include "routes/status_json.h"

#include <algorithm>
#include <map>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <dht/zones.h>

#include "admin/diagnosis.h"

namespace dhtd {
namespace {

using Json = nlohmann::ordered_json;

/// A member's name, or its id if the map does not list the member.
std::string name_of(const dht::ClusterMap& map, dht::NodeId id) {
  const auto* node = map.find(id);
  return node == nullptr ? to_string(id) : node->name;
}

dht::MemberStatistics statistics_of(dht::NodeId node, const dht::ClusterStatistics& statistics) {
  const auto found = std::ranges::lower_bound(statistics.members, node, {}, &dht::MemberStatistics::node);
  return found != statistics.members.end() && found->node == node ? *found : dht::MemberStatistics{};
}

Json to_json(const dht::ZoneReport& report) {
  Json list = Json::array();
  for (const dht::ZoneStatus& zone : report.zones) {
    list.push_back({{"name", zone.name},
                    {"members", zone.members},
                    {"down", zone.down},
                    {"voters", zone.voters},
                    {"several_copies", zone.several_copies},
                    {"all_copies", zone.all_copies},
                    {"needed_for_majority", zone.is_needed_for_majority}});
  }
  return {{"survives_loss", report.survives_loss}, {"advice", report.advice}, {"list", list}};
}

Json zones_to_json(const dht::NodeStatus& status) {
  dht::ZoneReport report = dht::report_zones(*status.map);
  // The map shows an excluded member as down, so the advice would be to start or to forget a member that runs.
  if (std::ranges::count(status.symptoms, dht::Symptom::Kind::excluded, &dht::Symptom::kind) > 0) report.advice.clear();
  return to_json(report);
}

Json symptoms_to_json(const dht::NodeStatus& status) {
  const auto name = [&](dht::NodeId id) { return status.map ? name_of(*status.map, id) : to_string(id); };
  Json list = Json::array();
  for (const dht::Symptom& symptom : status.symptoms) {
    Json& entry = list.emplace_back(Json{{"kind", to_string(symptom.kind)}, {"node", name(symptom.node)}});
    if (symptom.peer) entry["peer"] = name(symptom.peer);
    entry["duration_ms"] = symptom.duration_ms;
    entry["message"] = symptom_message(status, symptom);
  }
  return list;
}

/// For each member: the number of partitions in which the member is a learner.
std::map<dht::NodeId, std::uint32_t> count_incoming_copies(const dht::NodeStatus& status) {
  std::map<dht::NodeId, std::uint32_t> counts;
  if (status.moving == 0) return counts;
  for (const dht::PartitionRecord& record : status.map->partitions) {
    for (const dht::LearnerRecord& learner : record.learners)
      ++counts[learner.node];
  }
  return counts;
}

/// Completes the sentence "The member waits for". Empty if the member waits for nothing, or this node cannot know.
std::string waits_for(const dht::NodeStatus& status, const dht::MemberStatus& member, std::uint32_t incoming_copies) {
  const auto copies = [](std::uint32_t count) { return fmt::format("{} {}", count, count == 1 ? "copy" : "copies"); };
  if (const dht::Symptom* exclusion = find_exclusion(status, member.id))
    return exclusion->peer ? "a working link to " + name_of(*status.map, exclusion->peer) : "a faster disk";
  if (!status.holds_lease) {
    if (member.id != status.id) return "";
    return refusal_cause(status).empty() ? "a majority of the voters" : "a lease";
  }
  if (member.state == dht::NodeState::down)
    return status.map->is_durable(member.id) ? "a restart, or dht forget" : "its return, or dht forget";
  if (member.state == dht::NodeState::joining) return "its own entries to be merged";
  if (!member.lease) return "contact with the leader";
  if (member.state == dht::NodeState::leaving) return copies(member.primary + member.backup) + " to move away";
  return incoming_copies == 0 ? "" : copies(incoming_copies) + " to arrive";
}

std::string version_of(std::uint64_t release) {
  return release == 0 ? "" : fmt::format("{}.{}.{}", release / 1'000'000, release / 1000 % 1000, release % 1000);
}

Json to_json(const dht::MemberStatus& member, const dht::StorageStatistics& statistics, const dht::NodeUsage& usage) {
  return {{"name", member.name},
          {"id", to_string(member.id)},
          {"address", to_string(member.address)},
          {"zone", member.zone},
          {"state", to_string(member.state)},
          {"lease", member.lease},
          {"primary", member.primary},
          {"backup", member.backup},
          {"only_copy", member.only_copy},
          {"needed_for_minimum", member.needed_for_minimum},
          {"entries", statistics.entries},
          {"bytes", statistics.bytes},
          {"memory_bytes", usage.memory_bytes},
          {"memory_limit_bytes", usage.memory_limit_bytes},
          {"version", version_of(usage.release)},
          {"operations_per_s", usage.operations_per_s},
          {"uptime_ms", usage.uptime_ms}};
}

Json to_json(const dht::JoinLeaveProgress& operation) {
  return {{"kind", operation.is_join ? "join" : "leave"},
          {"node", operation.name},
          {"done", operation.done},
          {"total", operation.total},
          {"bytes_done", operation.bytes_done},
          {"seconds", static_cast<double>(operation.age_ms) / 1000}};
}

Json to_json(const dht::SearchView& search) {
  Json addresses = Json::array();
  for (const dht::SearchedAddress& searched : search.addresses)
    addresses.push_back({{"address", to_string(searched.address)}, {"fault", searched.fault}});
  return {{"found", search.found}, {"needed", search.needed}, {"summary", search.summary}, {"addresses", addresses}};
}

}  // namespace

std::string to_json(const dht::NodeStatus& status, const dht::ClusterStatistics& statistics) {
  Json json;
  json["name"] = status.name;
  json["id"] = to_string(status.id);
  json["address"] = to_string(status.address);
  if (status.map != nullptr) {
    const dht::ClusterMap& map = *status.map;
    json["cluster"] = to_string(map.cluster);
    json["revision"] = map.revision;
    json["leader"] = name_of(map, map.leader);
    json["voters"] = Json::array();
    for (const auto voter : map.voters)
      json["voters"].push_back(name_of(map, voter));
    json["replicas"] = map.replicas();
    json["min_copies"] = map.copies.minimum;
    json["wanted_min_copies"] = map.copies.wanted_minimum;
    json["lease_ms"] = map.settings.lease_ms;
    json["protocol"] = map.least_protocol;
  }
  json["ready"] = status.ready;
  if (status.search) json["search"] = to_json(*status.search);
  if (!status.other_cluster.empty()) json["other_cluster"] = status.other_cluster;
  json["symptoms"] = symptoms_to_json(status);
  if (!status.outage.empty()) json["outage"] = status.outage;
  if (const std::string cause = refusal_cause(status); !cause.empty()) json["refusal_cause"] = cause;
  if (!status.possible_loss.empty()) json["possible_loss"] = status.possible_loss;
  json["partitions"] = {{"total", status.map == nullptr ? 0 : status.map->settings.partitions},
                        {"healthy", status.healthy},
                        {"under_replicated", status.under_replicated},
                        {"unserved", status.unserved},
                        {"moving", status.moving},
                        {"no_durable_copy", status.no_durable_copy},
                        {"below_minimum", status.below_minimum}};
  if (status.map != nullptr) json["zones"] = zones_to_json(status);
  json["has_statistics"] = !statistics.members.empty();
  json["members"] = Json::array();
  auto incoming_copies = count_incoming_copies(status);
  for (const auto& member : status.members) {
    const dht::MemberStatistics reported = statistics_of(member.id, statistics);
    Json& entry =
        json["members"].emplace_back(to_json(member, member.id == status.id ? status.statistics : reported.statistics,
                                             member.lease ? reported.usage : dht::NodeUsage{}));
    entry["durable"] = status.map->is_durable(member.id);
    entry["dispensable"] = member.is_dispensable;
    entry["excluded"] = find_exclusion(status, member.id) != nullptr;
    entry["waits_for"] = waits_for(status, member, incoming_copies[member.id]);
  }
  json["operations"] = Json::array();
  for (const auto& operation : statistics.operations)
    json["operations"].push_back(to_json(operation));
  return json.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace dhtd
