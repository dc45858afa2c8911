#include "routes/cluster/status_json.h"

#include <algorithm>
#include <map>
#include <optional>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <dht/zones.h>

#include "admin/diagnosis.h"
#include "doctor/cluster_health.h"
#include "doctor/fault_tolerance.h"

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

Json health_to_json(const doctor::Health& health) {
  Json faults = Json::array();
  for (const doctor::Fault& fault : health.faults) {
    Json& entry = faults.emplace_back(Json{{"kind", fault.kind}, {"message", fault.message}});
    if (!fault.runbook.empty()) entry["runbook"] = fault.runbook;
  }
  return {{"level", health.level}, {"faults", faults}, {"risks", health.risks}, {"advice", health.advice}};
}

Json zones_to_json(const dht::NodeStatus& status) {
  dht::ZoneReport report = dht::report_zones(*status.map);
  // The map shows such a member as down, so the advice would be to start or to forget a member that runs.
  if (std::ranges::any_of(status.members, [&](const auto& member) { return is_known_to_run(status, member.id); }))
    report.advice.clear();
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

/// Names no key, because every access token may read the status.
Json intent_to_json(const dht::Warning& warning, const dht::ClusterMap& map) {
  Json json{{"partition", warning.partition}, {"home", warning.home}, {"duration_ms", warning.duration_ms}};
  if (warning.home < map.partitions.size()) json["home_primary"] = name_of(map, map.partitions[warning.home].primary);
  return json;
}

Json warnings_to_json(const dht::NodeStatus& status, const doctor::Observations& observed) {
  Json list = Json::array();
  for (const doctor::Finding& warning : doctor::all_warnings(status, observed.certificates, observed.refused_calls)) {
    Json& entry = list.emplace_back(Json{{"kind", warning.kind}});
    if (!warning.members.empty()) entry["node"] = warning.members.front();
    const dht::Warning figures =
        warning.figures.value_or(dht::Warning{.count = static_cast<std::uint32_t>(warning.members.size())});
    entry["count"] = figures.count;
    entry["missing_bytes"] = figures.missing_bytes;
    if (figures.kind == dht::Warning::Kind::wrong_clock) entry["clock_ahead_ms"] = figures.clock_ahead_ms;
    if (figures.kind == dht::Warning::Kind::blocking_intent) entry.update(intent_to_json(figures, *status.map));
    entry["message"] = warning.message;
    if (figures.kind == dht::Warning::Kind::last_copy_down && !observed.may_advise_removal)
      entry["message"] = fmt::format("Start \"{}\": it has the only current copy of some keys.", warning.members[0]);
  }
  return list;
}

Json copy_faults_to_json(const dht::NodeStatus& status) {
  Json list = Json::array();
  for (const dht::CopyFault& fault : status.copy_faults) {
    Json& entry = list.emplace_back(Json{{"kind", to_string(fault.kind)}});
    if (fault.kind == dht::CopyFault::Kind::damaged) entry["stage"] = to_string(fault.stage);
    entry["node"] = name_of(*status.map, fault.node);
    if (fault.peer) entry["peer"] = name_of(*status.map, fault.peer);
    if (fault.outlier) entry["outlier"] = name_of(*status.map, fault.outlier);
    entry["count"] = fault.count;
    entry["partitions"] = fault.partitions;
    entry["message"] = dht::describe(fault, *status.map);
  }
  return list;
}

Json scrub_to_json(const dht::ScrubStatus& scrub) {
  return {{"requested", scrub.requested},     {"completed", scrub.completed},
          {"running", scrub.is_running},      {"done_bytes", scrub.done_bytes},
          {"total_bytes", scrub.total_bytes}, {"compared_partitions", scrub.compared_partitions},
          {"age_ms", scrub.age_ms},           {"interval_ms", scrub.interval_ms}};
}

/// The lack of a warning means that a loss fits only if the leader knows the limits of all members.
Json room_for_loss_to_json(const dht::NodeStatus& status, const dht::ClusterStatistics& statistics) {
  using Kind = dht::Warning::Kind;
  std::map<std::string, std::size_t> zone_sizes;
  std::size_t members = 0;
  bool is_known = find_warning(status, Kind::no_room_for_copies) == nullptr;
  const dht::Warning* member_loss = find_warning(status, Kind::no_room_for_member_loss);
  const std::string* warned_zone = nullptr;
  for (const dht::MemberStatus& member : status.members) {
    if (member.state != dht::NodeState::active) continue;
    if (!member.lease) {
      is_known = false;
      continue;
    }
    ++members;
    ++zone_sizes[member.zone];
    if (member_loss != nullptr && member_loss->node == member.id) warned_zone = &member.zone;
    if (statistics_of(member.id, statistics).usage.space.value_or(dht::Space{}).rebalance_level_bytes == 0)
      is_known = false;
  }
  Json json{{"member", nullptr}, {"zone", nullptr}};
  if (member_loss != nullptr) {
    json["member"] = false;
  } else if (is_known && members > 1) {
    json["member"] = true;
    if (zone_sizes.size() > 1) json["zone"] = true;
  }
  // A zone with one member has no warning of its own.
  if (find_warning(status, Kind::no_room_for_zone_loss) != nullptr ||
      (warned_zone != nullptr && zone_sizes[*warned_zone] == 1))
    json["zone"] = false;
  return json;
}

Json space_to_json(const dht::NodeStatus& status, const dht::MemberStatus& member,
                   const dht::MemberStatistics& reported) {
  const auto if_known = [](bool is_known, std::uint64_t number) { return is_known ? Json(number) : Json(); };
  const dht::NodeUsage usage = member.lease ? reported.usage : dht::NodeUsage{};
  const std::optional<dht::Space> space = member.id == status.id ? std::optional(status.space) : usage.space;
  return {{"weight", if_known(usage.space.has_value(), usage.weight)},
          {"used_bytes", space ? Json(space->used_bytes) : Json()},
          {"free_bytes", space ? if_known(space->put_level_bytes != 0, space->free_bytes()) : Json()},
          {"room_bytes", if_known(member.lease && reported.room_bytes, reported.room_bytes.value_or(0))}};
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
std::string waits_for(const dht::NodeStatus& status, const dht::MemberStatus& member, std::uint32_t incoming_copies,
                      bool may_advise_removal) {
  const auto copies = [](std::uint32_t count) { return fmt::format("{} {}", count, count == 1 ? "copy" : "copies"); };
  if (const dht::Symptom* exclusion = find_exclusion(status, member.id))
    return exclusion->peer ? "a working link to " + name_of(*status.map, exclusion->peer) : "a faster disk";
  if (!status.holds_lease) {
    if (member.id != status.id) return "";
    return refusal_cause(status).empty() ? "a majority of the voters" : "a lease";
  }
  if (awaits_replacement(status, member.id)) return "a new data directory";
  if (!why_forked(status, member.id).empty()) return "a decision on its history";
  if (member.is_dispensable) return "";
  if (member.state == dht::NodeState::down)
    return std::string(status.map->is_durable(member.id) ? "a restart" : "its return") +
           (may_advise_removal ? ", or dht forget" : "");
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

Json to_json(const dht::MoveProgress& move) {
  Json json{{"remaining_bytes", move.remaining_bytes}};
  if (move.bytes_per_s) json["bytes_per_s"] = *move.bytes_per_s;
  if (move.remaining_s) json["remaining_seconds"] = *move.remaining_s;
  return json;
}

Json partition_sizes_to_json(const dht::ClusterStatistics& statistics, std::size_t partitions) {
  std::uint64_t rest_bytes = 0;
  for (const dht::MemberStatistics& member : statistics.members)
    rest_bytes += footprint_bytes(member.statistics);
  Json largest = Json::array();
  for (const dht::PartitionSize& size : statistics.largest) {
    largest.push_back({{"partition", size.partition}, {"bytes", size.bytes}});
    rest_bytes -= std::min(rest_bytes, size.bytes);
  }
  const std::size_t others = partitions > largest.size() ? partitions - largest.size() : 1;
  return {{"largest", largest}, {"usual_bytes", rest_bytes / others}};
}

Json to_json(const dht::SearchView& search) {
  Json addresses = Json::array();
  for (const dht::SearchedAddress& searched : search.addresses)
    addresses.push_back({{"address", to_string(searched.address)}, {"fault", searched.fault}});
  return {{"found", search.found}, {"needed", search.needed}, {"summary", search.summary}, {"addresses", addresses}};
}

/// A new leader treats each member as alive for a lease, also a crashed predecessor. Until the member's first report
/// its figures are zero, so it must not count as a member that answers.
void mark_unreported_members(dht::NodeStatus& status, const dht::ClusterStatistics& statistics) {
  if (statistics.members.empty()) return;
  for (dht::MemberStatus& member : status.members) {
    // The leader ignores the reports of a joining node.
    if (member.id == status.id || member.state == dht::NodeState::joining) continue;
    if (statistics_of(member.id, statistics).usage == dht::NodeUsage{}) member.lease = false;
  }
}

}  // namespace

std::string to_json(dht::NodeStatus status, const dht::ClusterStatistics& statistics,
                    const doctor::Observations& observed) {
  mark_unreported_members(status, statistics);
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
    json["min_copies_automatic"] = map.copies.is_automatic;
    json["lease_ms"] = map.settings.lease_ms;
    json["protocol"] = map.least_protocol;
    if (map.least_protocol < dht::kNewestProtocol && !status.search) {
      // Only an injected membership, or a leader of release 0.8.0, stays below version 6.
      const std::uint16_t next =
          map.has_cross_partition_transactions() ? dht::kNewestProtocol : dht::kTransactionsProtocol;
      json["protocol_raise"] = {{"to", next}, {"in_s", nullptr}};
      if (const auto left = status.protocol_raise_in) json["protocol_raise"]["in_s"] = *left / std::chrono::seconds(1);
    }
  }
  json["ready"] = status.ready;
  json["health"] = health_to_json(doctor::assess_health(status, statistics, observed));
  if (status.search) json["search"] = to_json(*status.search);
  if (!status.other_cluster.empty()) json["other_cluster"] = status.other_cluster;
  json["symptoms"] = symptoms_to_json(status);
  json["warnings"] = warnings_to_json(status, observed);
  json["copy_faults"] = copy_faults_to_json(status);
  json["room_for_loss"] = room_for_loss_to_json(status, statistics);
  if (!status.outage.empty()) json["outage"] = status.outage;
  if (const std::string cause = refusal_cause(status); !cause.empty()) json["refusal_cause"] = cause;
  if (lacks_majority(status)) {
    for (const char* field : {"outage", "refusal_cause"})
      json[field] = describe_lost_majority(*status.map);
  }
  if (const auto left = doctor::fault_tolerance(status); left && !observed.has_left) {
    json["fault_tolerance"] = {{"members", left->members},       {"zones", left->zones},
                               {"by_voters", left->by_voters},   {"by_copies", left->by_copies},
                               {"by_minimum", left->by_minimum}, {"message", left->message}};
  }
  if (observed.degraded_since && !observed.has_left)
    json["degraded_since_s"] = observed.degraded_since->time_since_epoch().count();
  if (const std::string& loss = doctor::loss_notice(status, observed); !loss.empty()) json["possible_loss"] = loss;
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
    entry.update(space_to_json(status, member, reported));
    entry["scrub"] = member.lease && reported.usage.scrub ? scrub_to_json(*reported.usage.scrub) : Json();
    entry["durable"] = status.map->is_durable(member.id);
    entry["dispensable"] = member.is_dispensable;
    entry["excluded"] = find_exclusion(status, member.id) != nullptr;
    entry["waits_for"] = waits_for(status, member, incoming_copies[member.id], observed.may_advise_removal);
  }
  json["operations"] = Json::array();
  for (const auto& operation : statistics.operations)
    json["operations"].push_back(to_json(operation));
  if (statistics.move) json["move"] = to_json(*statistics.move);
  if (!statistics.largest.empty() && status.map != nullptr)
    json["partition_sizes"] = partition_sizes_to_json(statistics, status.map->partitions.size());
  return json.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

}  // namespace dhtd
