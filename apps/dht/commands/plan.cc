// The commands `plan join` and `plan leave`. They run the leader's planner in this process, so a plan costs the cluster
// no time. The price is that a tool of another release may plan differently than the leader.
#include <algorithm>
#include <cstdlib>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/plan.h>
#include <dht/storage.h>
#include <dht/units.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "member_lookup.h"
#include "output.h"

namespace dht_tool {
namespace {

using dht::PartitionHolders;

struct PlannedMember {
  std::string name;
  std::string zone;
  std::uint32_t weight = dht::kDefaultWeight;
  std::uint64_t room_bytes = dht::kUnlimitedRoom;
  bool leaves = false;
  double bytes_per_partition = 0;  ///< the average of the partitions of which the member is the primary
  std::uint64_t footprint_per_partition = 0;
  std::uint64_t copies_before = 0;
  std::uint64_t copies_after = 0;
  std::uint64_t new_copies = 0;
  double new_bytes = 0;
  std::uint64_t new_footprint = 0;
};

struct PlanResult {
  std::vector<PlannedMember> members;  ///< the old and the new ones, sorted by name
  std::vector<std::string> warnings;
};

PlannedMember to_planned(const MemberRow& member) {
  const std::uint64_t partitions = std::max<std::uint64_t>(member.primary, 1);
  return {.name = member.name,
          .zone = member.zone,
          .weight = static_cast<std::uint32_t>(member.weight.value_or(dht::kDefaultWeight)),
          .room_bytes = member.room_bytes.value_or(dht::kUnlimitedRoom),
          .leaves = member.state != "active",
          .bytes_per_partition = static_cast<double>(member.bytes) / static_cast<double>(partitions),
          .footprint_per_partition = dht::footprint_bytes({member.entries, member.bytes}) / partitions};
}

dht::NodeId to_id(const std::string& hex) { return dht::NodeId{std::strtoull(hex.c_str(), nullptr, 16)}; }

std::vector<dht::NodeId> holders_of(PartitionHolders holders) {
  holders.backups.push_back(holders.primary);
  return holders.backups;
}

class MovePlan {
 public:
  explicit MovePlan(const ServerOptions& server) : client_(server), status_(ClusterStatus::fetch(client_)) {
    // A join is the cure for copies that wait for room.
    const bool only_lacks_room =
        !status_.why_copies_wait().empty() && status_.partitions("unserved") + status_.partitions("moving") == 0;
    if (const std::string fault = status_.why_not_healthy(); !fault.empty() && !only_lacks_room)
      throw CommandError(ExitCode::unavailable, "A plan needs a healthy cluster: see 'dht status'. " + fault);
    for (const MemberRow& member : status_.members())
      members_[to_id(member.id)] = to_planned(member);
  }

  const ClusterStatus& status() const noexcept { return status_; }
  void add(dht::NodeId id, PlannedMember member) { members_.emplace(id, std::move(member)); }
  void remove(const MemberRow& member) { members_.at(to_id(member.id)).leaves = true; }

  /// Call this once.
  PlanResult compute() {
    std::vector<dht::ZonedMember> staying;
    for (const auto& [id, member] : members_) {
      if (!member.leaves) staying.push_back({id, member.zone, member.weight});
    }
    if (staying.empty()) throw CommandError(ExitCode::refused, "No member would be left to take the data.");
    if (staying.size() < status_.min_copies() && !status_.has_automatic_minimum()) {
      throw CommandError(ExitCode::refused,
                         fmt::format("The minimum of copies needs {} members. Lower it first with 'dht set-copies'.",
                                     status_.min_copies()));
    }
    const std::vector<PartitionHolders> before = fetch_layout();
    const auto after = dht::plan_layout(before, staying, status_.json().at("replicas"));
    for (std::size_t partition = 0; partition < before.size(); ++partition)
      count_copies(before[partition], after[partition]);
    std::vector<PlannedMember> members;
    for (const auto& [id, member] : members_)
      members.push_back(member);
    std::ranges::sort(members, {}, &PlannedMember::name);
    std::vector<std::string> warnings = check_room(before);
    for (const std::string& warning : status_.warnings())
      warnings.push_back(warning + " (This is the state before the change.)");
    return {std::move(members), std::move(warnings)};
  }

 private:
  dht::NodeId id_of(const std::string& name) const { return to_id(status_.only_member(name).id); }

  std::vector<PartitionHolders> fetch_layout() {
    const Json answer = client_.get_json("/dht/partitions");
    if (answer.at("revision") != status_.json().at("revision"))
      throw CommandError(ExitCode::unavailable, "The cluster has changed during the plan. Try again.");
    std::vector<PartitionHolders> layout;
    for (const Json& partition : answer.at("partitions")) {
      layout.push_back({.primary = id_of(partition.at("primary"))});
      for (const Json& name : partition.at("backups"))
        layout.back().backups.push_back(id_of(name));
    }
    return layout;
  }

  void count_copies(const PartitionHolders& before, const PartitionHolders& after) {
    const std::vector<dht::NodeId> old_holders = holders_of(before);
    for (const dht::NodeId id : old_holders)
      ++members_.at(id).copies_before;
    for (const dht::NodeId id : holders_of(after)) {
      PlannedMember& member = members_.at(id);
      ++member.copies_after;
      if (std::ranges::count(old_holders, id) != 0) continue;
      ++member.new_copies;
      member.new_bytes += members_.at(before.primary).bytes_per_partition;
      member.new_footprint += members_.at(before.primary).footprint_per_partition;
    }
  }

  /// Returns warnings if the new copies fit nowhere, or not where they are planned.
  std::vector<std::string> check_room(const std::vector<PartitionHolders>& layout) const {
    std::vector<std::string> warnings;
    std::vector<dht::MemberRoom> rooms;
    for (const auto& [id, member] : members_) {
      if (!member.leaves) rooms.push_back({id, member.room_bytes});
      if (member.new_footprint <= member.room_bytes) continue;
      warnings.push_back(fmt::format(
          "\"{}\" would take only what fits: it has room for about {} of its {} of new copies.", member.name,
          dht::format_byte_size(member.room_bytes), dht::format_byte_size(member.new_footprint)));
    }
    std::ranges::sort(warnings);
    std::vector<dht::SizedPartition> partitions;
    for (const PartitionHolders& holders : layout)
      partitions.push_back({holders_of(holders), members_.at(holders.primary).footprint_per_partition});
    const dht::RoomEstimate estimate = dht::missing_room(partitions, std::move(rooms), status_.json().at("replicas"));
    if (estimate.missing_bytes == 0) return warnings;
    warnings.insert(warnings.begin(), fmt::format("The copies would not fit: about {} of {} find no room. Add a "
                                                  "member, give the members more room, or delete entries.",
                                                  dht::format_byte_size(estimate.missing_bytes),
                                                  dht::format_byte_size(estimate.needed_bytes)));
    return warnings;
  }

  HttpClient client_;
  ClusterStatus status_;
  std::map<dht::NodeId, PlannedMember> members_;
};

void print_plan(const PlanResult& plan, bool as_json) {
  std::uint64_t all_copies = 0;
  std::uint64_t all_bytes = 0;
  Json list = Json::array();
  TableRows rows{{"MEMBER", "ZONE", "COPIES NOW", "COPIES AFTER", "RECEIVES"}};
  for (const PlannedMember& member : plan.members) {
    const auto bytes = static_cast<std::uint64_t>(member.new_bytes);
    all_copies += member.new_copies;
    all_bytes += bytes;
    list.push_back({{"name", member.name},
                    {"zone", member.zone},
                    {"copies_before", member.copies_before},
                    {"copies_after", member.copies_after},
                    {"new_copies", member.new_copies},
                    {"new_bytes", bytes}});
    rows.push_back({member.name, member.zone, std::to_string(member.copies_before), std::to_string(member.copies_after),
                    member.new_copies == 0 ? "-" : dht::format_byte_size(bytes)});
  }
  if (as_json)
    return print_line(
        Json{{"copies", all_copies}, {"bytes", all_bytes}, {"members", list}, {"warnings", plan.warnings}}.dump());
  print_line(fmt::format("{} would move, with about {} of keys and values.\n",
                         counted(all_copies, "copy of a partition", "copies of partitions"),
                         dht::format_byte_size(all_bytes)));
  print_table("<<>>>", rows);
  print_warnings(plan.warnings);
}

void add_new_nodes(MovePlan& plan, const Invocation& call) {
  const Json& zones = plan.status().json().at("zones").at("list");
  const std::string zone =
      call.zone.empty() && zones.size() == 1 ? zones.front().at("name").get<std::string>() : call.zone;
  for (std::uint32_t number = 1; number <= call.count.value_or(1); ++number) {
    const std::string name = fmt::format("(new-{})", number);
    plan.add(dht::NodeId{number}, {.name = name, .zone = zone.empty() ? name : zone, .weight = call.weight});
  }
}

}  // namespace

void run_plan_join(const Invocation& call) {
  MovePlan plan(call.peer.empty() ? call.server : call.at_peer());
  if (call.peer.empty()) {
    add_new_nodes(plan, call);
  } else {
    HttpClient client(call.server);
    const ClusterStatus own = ClusterStatus::fetch(client);
    const MemberRow& node = own.own_member();
    if (own.members().size() > 1) {
      throw CommandError(
          ExitCode::refused,
          fmt::format("\"{}\" is in a cluster with other members. Give the new node as --server, and a member as PEER.",
                      node.name));
    }
    plan.add(to_id(node.id), to_planned(node));
  }
  print_plan(plan.compute(), call.json);
}

void run_plan_leave(const Invocation& call) {
  MovePlan plan(call.server);
  if (call.names.empty()) plan.remove(plan.status().own_member());
  for (const std::string& name : call.names)
    plan.remove(member_of_host(plan.status(), name));
  print_plan(plan.compute(), call.json);
}

}  // namespace dht_tool
