// The commands that describe a cluster: status, where and stop-next.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/units.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "output.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

constexpr std::size_t kStatusColumns = 80;

/// Breaks the text at blanks. Each line begins with `indent`.
void print_wrapped(std::string_view text, const std::string& indent = {}) {
  const std::size_t width = kStatusColumns - indent.size();
  while (text.size() > width) {
    const std::size_t blank = text.rfind(' ', std::max(width, text.find(' ')));
    if (blank == std::string_view::npos) break;
    print_line(indent + std::string(text.substr(0, blank)));
    text.remove_prefix(blank + 1);
  }
  print_line(indent + std::string(text));
}

void print_paragraph(const std::string& text) {
  print_line("");
  print_wrapped(text);
}

std::string describe_state(const ClusterStatus& status, const MemberRow& member) {
  if (member.excluded) return "excluded";
  if (!status.has_majority()) return member.name == status.name() ? "no-lease" : "unknown";
  if (member.state == "active" && member.lease && status.is_damaged(member.name)) return "damaged";
  return member.state == "active" && !member.lease ? "silent" : member.state;
}

std::string first_line(const ClusterStatus& status, const std::string& fault) {
  const std::vector<std::string> risks = status.health().at("risks");
  if (risks.empty()) return fault.empty() ? "Healthy." : "Not healthy: " + fault;
  const std::string risk = fmt::format("{}.", fmt::join(risks, ", and "));
  return fault.empty() ? "Healthy, but " + risk : fmt::format("Not healthy, and {} {}", risk, fault);
}

std::string size_cell(const std::optional<std::uint64_t>& bytes) { return bytes ? dht::format_byte_size(*bytes) : "-"; }

/// Omits the least important columns until the table fits.
void print_members(const ClusterStatus& status) {
  std::uint64_t all_copies = 0;
  for (const MemberRow& member : status.members())
    all_copies += member.primary + member.backup;
  std::string alignment = "<<<<>>>>>";
  TableRows rows{{"MEMBER", "ADDRESS", "ZONE", "STATE", "SHARE", "ENTRIES", "OPS/S", "USED", "FREE"}};
  bool has_named_zones = false;
  for (const MemberRow& member : status.members()) {
    const auto if_known = [&](std::uint64_t figure) {
      return member.lease && status.json().at("has_statistics") == true ? std::to_string(figure) : "-";
    };
    const double share = 100.0 * static_cast<double>(member.primary + member.backup) / static_cast<double>(all_copies);
    rows.push_back({member.name, member.address, member.zone, describe_state(status, member),
                    fmt::format("{:.1f}%", share), if_known(member.entries), if_known(member.operations_per_s),
                    size_cell(member.used_bytes), size_cell(member.free_bytes)});
    has_named_zones = has_named_zones || !member.address.starts_with(member.zone + ":");
  }
  const auto omit = [&](std::string_view title) {
    const auto column = std::ranges::find(rows.front(), title) - rows.front().begin();
    alignment.erase(alignment.begin() + column);
    for (auto& row : rows)
      row.erase(row.begin() + column);
  };
  if (!has_named_zones) omit("ZONE");
  for (const char* title : {"SHARE", "OPS/S", "ADDRESS"}) {
    if (format_table(alignment, rows).front().size() > kStatusColumns) omit(title);
  }
  print_table(alignment, rows);
}

void print_section(const char* title, const std::vector<std::string>& messages) {
  if (!messages.empty()) print_paragraph(fmt::format("{}:", title));
  for (const std::string& message : messages)
    print_wrapped(message, "  ");
}

std::vector<std::string> describe_waits(const ClusterStatus& status) {
  std::vector<std::string> lines;
  for (const MemberRow& member : status.members()) {
    if (!member.waits_for.empty()) lines.push_back(fmt::format("\"{}\" waits for {}.", member.name, member.waits_for));
  }
  return lines;
}

void print_move(const ClusterStatus& status) {
  if (!status.json().contains("move")) return;
  std::vector<std::string> parts;
  if (const std::uint64_t bytes = status.json().at("move").at("remaining_bytes"); bytes != 0)
    parts.push_back(fmt::format("about {} to go", dht::format_byte_size(bytes)));
  if (const std::string speed = status.describe_move(); !speed.empty()) parts.push_back(speed);
  print_paragraph(fmt::format("Copying: {}.", fmt::join(parts, ", ")));
}

/// A loss that does not fit has a warning.
void print_room_for_loss(const ClusterStatus& status) {
  const Json& fits = status.json().at("room_for_loss");
  bool lacks_room = false;
  for (const char* kind : {"puts_refused", "no_room_for_copies", "no_room_for_zone_loss", "no_room_for_share"})
    lacks_room = lacks_room || !status.warnings(kind).empty();
  if (fits.at("member") != true || lacks_room) return;
  print_paragraph(fmt::format("There is room for the {} of any one member{}.",
                              status.json().at("replicas") == 1 ? "leave" : "loss",
                              fits.at("zone") == true ? " or zone" : ""));
}

/// Tells what works in a cluster that is not healthy, and what another failure would cost.
void print_risks(const ClusterStatus& status) {
  const std::vector<std::string> voters = status.json().at("voters");
  const auto living = static_cast<std::size_t>(std::ranges::count_if(status.members(), [&](const MemberRow& member) {
    return member.lease && std::ranges::count(voters, member.name) > 0;
  }));
  print_paragraph(fmt::format("Partitions: {} not served, {} under-replicated, {} moving.",
                              status.partitions("unserved"), status.partitions("under_replicated"),
                              status.partitions("moving")));
  print_line(fmt::format("Voters: {} of {} answer, {} needed.", living, voters.size(), voters.size() / 2 + 1));
}

const MemberRow& longest_running(const ClusterStatus& status) {
  return *std::ranges::max_element(status.members(), {}, &MemberRow::uptime_ms);
}

std::string why_none_may_stop(const ClusterStatus& status, std::size_t least_members) {
  if (std::string reason = status.why_not_healthy_besides_damage(least_members); !reason.empty()) return reason;
  for (const MemberRow& member : status.members()) {
    if (member.dispensable) continue;
    if (member.uptime_ms == 0) return fmt::format("The leader has no report from \"{}\" yet.", member.name);
    if (status.min_copies() > 1 && member.needed_for_minimum > 0) {
      return fmt::format("Without \"{}\", {} below the minimum of {} copies. A safe stop needs another member.",
                         member.name, counted(member.needed_for_minimum, "partition is", "partitions are"),
                         status.min_copies());
    }
    if (member.only_copy > 0) {
      return fmt::format("Only \"{}\" has a copy of {}. A safe stop needs at least two members and --replicas 2.",
                         member.name, counted(member.only_copy, "partition", "partitions"));
    }
  }
  return {};
}

bool awaits_restart(const MemberRow& member, const Invocation& call) {
  const double started_s = (static_cast<double>(wall_ms()) - static_cast<double>(member.uptime_ms)) / 1000;
  return !call.started_before_s || started_s < *call.started_before_s;
}

struct NextStop {
  MemberRow member{};
  std::string obstacle{};
};

NextStop choose_next_stop(const ClusterStatus& status, const Invocation& call) {
  for (const char* kind : {"certificate_expired", "certificate_refused"}) {
    if (const auto messages = status.warnings(kind); !messages.empty()) return {.obstacle = messages.front()};
  }
  const std::vector<CopyFaultRow> damages = status.copy_faults("damaged");
  for (const CopyFaultRow& damage : damages) {
    if (damage.stage == "replaceable" && awaits_restart(status.member(damage.member), call))
      return {.member = status.member(damage.member)};
  }
  for (const CopyFaultRow& damage : damages) {
    if (damage.stage != "replaceable" || status.member(damage.member).backup > 0) return {.obstacle = damage.message};
  }
  if (std::string reason = why_none_may_stop(status, call.least_members); !reason.empty()) return {.obstacle = reason};
  return {.member = longest_running(status)};
}

/// Only for a cluster with durable members, in which an operator expects every partition on a disk.
void print_copies_in_memory(const ClusterStatus& status) {
  const Json& members = status.json().at("members");
  const bool has_disks =
      std::any_of(members.begin(), members.end(), [](const Json& member) { return member.at("durable") == true; });
  const std::uint64_t count = status.partitions("no_durable_copy");
  if (has_disks && count > 0)
    print_paragraph(fmt::format("{} no copy on a disk.", counted(count, "partition has", "partitions have")));
}

void print_protocol(const ClusterStatus& status) {
  print_paragraph(fmt::format("The cluster uses protocol version {}.", status.json().at("protocol").get<int>()));
  if (const std::string raise = status.describe_protocol_raise(); !raise.empty()) print_wrapped(raise);
}

void print_advice(const ClusterStatus& status) {
  const Json& health = status.health();
  for (const Json& advice : health.at("advice"))
    print_paragraph(advice.get<std::string>());
  const Json& faults = health.at("faults");
  if (!faults.empty() && faults.front().contains("runbook"))
    print_paragraph("Runbook: " + faults.front().value("runbook", ""));
}

}  // namespace

void run_status(const Invocation& call) {
  HttpClient client(call.server);
  const auto obstacle = [&](const ClusterStatus& status) { return status.why_not_healthy(call.least_members); };
  const ClusterStatus status =
      call.wait.empty() ? ClusterStatus::fetch(client) : wait_for_status(client, call, obstacle);
  if (call.json) return print_line(status.json().dump());
  const std::string fault = status.why_not_healthy();
  print_wrapped(first_line(status, fault));
  if (status.json().contains("possible_loss")) print_wrapped("Notice: " + status.json().value("possible_loss", ""));
  if (status.members().empty() || status.has_left()) return print_advice(status);
  print_wrapped(fmt::format("{}, leader {}. {} with {}.", counted(status.members().size(), "member", "members"),
                            status.json().at("leader").dump(),
                            counted(status.partitions("total"), "partition", "partitions"), status.describe_copies()));
  print_line("");
  print_members(status);
  print_section("Waiting", describe_waits(status));
  print_move(status);
  print_section("Faults of copies", status.copy_fault_messages());
  print_section("Symptoms", status.symptoms());
  print_section("Warnings", status.warnings());
  if (status.warnings("no_fault_tolerance").empty() && status.warnings("certificate_refused").empty()) {
    if (status.json().contains("fault_tolerance") && status.members().size() > 1)
      print_paragraph(status.json().at("fault_tolerance").value("message", ""));
    if (fault.empty()) print_room_for_loss(status);
  }
  print_copies_in_memory(status);
  print_protocol(status);
  if (!fault.empty() && status.has_majority()) print_risks(status);
  print_advice(status);
}

void run_where(const Invocation& call) {
  HttpClient client(call.server);
  std::string target = "/dht/where?key=" + percent_encode(call.key);
  add_database(target, call);
  const Json partition = client.get_json(std::move(target));
  if (call.json) return print_line(partition.dump());
  const ClusterStatus status = ClusterStatus::fetch(client);
  TableRows rows{{"ROLE", "MEMBER", "ADDRESS", "ZONE", "STATE"}};
  const auto add_row = [&](const char* role, const std::string& name) {
    for (const MemberRow& member : status.members()) {
      if (member.name == name)
        rows.push_back({role, name, member.address, member.zone, describe_state(status, member)});
    }
  };
  add_row("primary", partition.at("primary"));
  for (const Json& name : partition.at("backups"))
    add_row("backup", name);
  for (const Json& name : partition.at("learners"))
    add_row("learner", name);
  print_line(fmt::format("Partition {}: {}{}", partition.at("partition").dump(),
                         partition.at("state").get<std::string>(),
                         partition.value("below_minimum", false) ? ", below the minimum" : ""));
  print_line(fmt::format("The cluster keeps {}.\n", status.describe_copies()));
  print_table("<<<<<", rows);
  if (partition.contains("intent"))
    print_paragraph("The key is locked. " + partition.at("intent").value("message", ""));
}

void run_stop_next(const Invocation& call) {
  // A member that has just crashed counts as alive until its lease ends. So each member must send a new heartbeat.
  std::map<std::string, std::uint64_t> first_uptimes_ms;
  NextStop next;
  HttpClient client(call.server);
  const ClusterStatus status = wait_for_status(client, call, [&](const ClusterStatus& now) {
    next = choose_next_stop(now, call);
    std::string reason = next.obstacle;
    if (!reason.empty()) {
      first_uptimes_ms.clear();
      return reason;
    }
    for (const MemberRow& member : now.members()) {
      if (member.state == "down") continue;
      if (first_uptimes_ms.try_emplace(member.id, member.uptime_ms).first->second == member.uptime_ms)
        reason = fmt::format("\"{}\" has not sent its next heartbeat yet.", member.name);
    }
    return reason;
  });
  const MemberRow& member = next.member;
  if (!awaits_restart(member, call))
    throw CommandError(ExitCode::negative_answer,
                       "No member is left to stop: all have started after the time of --started-before.");
  print_warnings(status.copy_fault_messages());
  print_warnings(status.warnings());
  print_line(call.json ? Json{{"name", member.name}, {"address", member.address}, {"zone", member.zone}}.dump()
                       : member.name);
}

}  // namespace dht_tool
