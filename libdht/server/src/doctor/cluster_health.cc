#include "doctor/cluster_health.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <dht/zones.h>

#include "admin/diagnosis.h"
#include "base/loss_notice.h"

namespace dhtd::doctor {
namespace {

std::string count_of(std::size_t count, const char* singular, const char* plural) {
  return fmt::format("{} {}", count, count == 1 ? singular : plural);
}

/// Adds the faults that make requests fail or put data at risk.
void add_severe_faults(const dht::NodeStatus& status, bool has_left, std::vector<Fault>& faults) {
  using enum dht::CopyFault::Kind;
  if (std::string cause = refusal_cause(status); !cause.empty())
    faults.push_back({has_left ? "left_cluster" : "requests_refused", std::move(cause), "troubleshooting.md"});
  if (lacks_majority(status)) faults.push_back({"no_majority", describe_lost_majority(*status.map), "recovery.md"});
  for (const dht::CopyFault& fault : status.copy_faults) {
    if (fault.kind == different) continue;
    faults.push_back(
        {fault.kind == damaged ? "damaged_file" : "suspect_copies", dht::describe(fault, *status.map), "integrity.md"});
  }
  if (!status.holds_lease || status.unserved == 0) return;
  std::string message = count_of(status.unserved, "partition is", "partitions are") + " not served.";
  if (status.below_minimum > 0)
    message += fmt::format(" Below the minimum of {} copies: {}.", status.map->copies.minimum, status.below_minimum);
  if (!status.symptoms.empty()) message += " " + symptom_message(status, status.symptoms.front()) + ".";
  faults.push_back({"partitions_unserved", message, "troubleshooting.md"});
}

void add_member_faults(const dht::NodeStatus& status, std::vector<Fault>& faults) {
  if (!status.symptoms.empty()) {
    const dht::Symptom& first = status.symptoms.front();
    faults.push_back({std::string(to_string(first.kind)), symptom_message(status, first) + ".", "sick_members.md"});
  }
  std::vector<std::string> down;
  for (const dht::MemberStatus& member : status.members) {
    if (member.state == dht::NodeState::down && !member.is_dispensable) down.push_back(member.name);
  }
  std::ranges::sort(down);
  if (!down.empty())
    faults.push_back(
        {"member_down", list_names(down) + (down.size() == 1 ? " is down." : " are down."), "recovery.md"});
  for (const dht::MemberStatus& member : status.members) {
    if (member.state == dht::NodeState::active && !member.lease) {
      faults.push_back({"member_silent", fmt::format("\"{}\" does not answer.", member.name), "troubleshooting.md"});
    } else if (member.state != dht::NodeState::active && member.state != dht::NodeState::down) {
      faults.push_back({fmt::format("member_{}", to_string(member.state)),
                        fmt::format("\"{}\" is {}.", member.name, to_string(member.state))});
    }
  }
}

void add_cluster_faults(const dht::NodeStatus& status, const dht::ClusterStatistics& statistics,
                        std::vector<Fault>& faults) {
  if (status.under_replicated > 0)
    faults.push_back(
        {"copies_missing", count_of(status.under_replicated, "partition lacks", "partitions lack") + " a copy."});
  if (status.moving > 0 || !statistics.operations.empty()) faults.push_back({"rebalancing", "Partitions are moving."});
  if (statistics.members.empty()) faults.push_back({"leader_silent", "The leader does not answer."});
  if (!status.other_cluster.empty()) faults.push_back({"two_clusters", status.other_cluster, "recovery.md"});
}

/// Adds the warnings that belong into the headline. Returns true if one of them makes requests fail or reads differ.
bool add_risks(const dht::NodeStatus& status, const Findings& warnings, Health& health) {
  const auto add_if = [&](bool applies, std::string risk) {
    if (applies) health.risks.push_back(std::move(risk));
  };
  const auto warned = [&](std::string_view kind) { return std::ranges::count(warnings, kind, &Finding::kind); };
  const auto full = static_cast<std::size_t>(warned("puts_refused"));
  add_if(warned(kCertificateExpired) > 0, "a certificate has expired");
  add_if(warned(kCertificateRefused) > 0, "a certificate is refused");
  add_if(std::ranges::contains(status.copy_faults, dht::CopyFault::Kind::different, &dht::CopyFault::kind),
         "copies differ");
  add_if(full > 0, "puts are refused: " + count_of(full, "member is", "members are") + " full");
  add_if(warned("blocking_intent") > 0, "a transaction blocks keys");
  const bool is_severe = !health.risks.empty();
  add_if(warned("forked_member") > 0, "a member has another history");
  add_if(warned("slow_disk") > 0, "a disk is slow");
  add_if(warned(kRefusedScripts) > 0, "clients send scripts that are refused");
  add_if(warned(kRefusedCommands) > 0, "clients send commands that are refused");
  add_if(health.faults.empty() && warned(kCertificateExpiring) > 0, "a certificate expires soon");
  return is_severe;
}

std::vector<std::string> advice_for(const dht::NodeStatus& status, bool may_advise_removal) {
  std::vector<std::string> stopped;
  std::vector<std::string> dispensable;
  for (const dht::MemberStatus& member : status.members) {
    if (member.state != dht::NodeState::down || is_known_to_run(status, member.id)) continue;
    (member.is_dispensable ? dispensable : stopped).push_back(member.name);
  }
  std::ranges::sort(stopped);
  std::ranges::sort(dispensable);
  if (!stopped.empty())
    return {fmt::format("Start {}, or check the network.{}", list_names(stopped),
                        may_advise_removal ? " If a member is lost for good, remove it with 'dht forget'." : "")};
  if (!dispensable.empty() && may_advise_removal)
    return {fmt::format("The cluster does not need {}. 'dht forget' removes a member that is down from the list.",
                        list_names(dispensable))};
  // The advice on zones would be to remove the members that are down. Nobody expects one zone to survive its loss.
  const dht::ZoneReport report = dht::report_zones(*status.map);
  const bool lacks_member = std::ranges::any_of(report.zones, [](const auto& zone) { return zone.down > 0; });
  return lacks_member || report.zones.size() == 1 ? std::vector<std::string>() : report.advice;
}

}  // namespace

const std::string& loss_notice(const dht::NodeStatus& status, const Observations& observed) {
  return status.possible_loss.empty() ? observed.possible_loss : status.possible_loss;
}

Health assess_health(const dht::NodeStatus& status, const dht::ClusterStatistics& statistics,
                     const Observations& observed) {
  Health health;
  add_severe_faults(status, observed.has_left, health.faults);
  const bool has_severe_fault = !health.faults.empty();
  if (status.search) health.faults.push_back({"no_cluster", status.search->summary, "troubleshooting.md"});
  // Without a lease, this node's view of the other members may be old.
  const bool is_informed = status.holds_lease && status.map != nullptr;
  if (is_informed) add_member_faults(status, health.faults);
  if (!status.ready) health.faults.push_back({"not_ready", fmt::format("\"{}\" is not ready.", status.name)});
  if (is_informed) {
    add_cluster_faults(status, statistics, health.faults);
    health.advice = advice_for(status, observed.may_advise_removal);
  }
  if (!observed.with_refused_file.empty()) {
    health.faults.push_back({"credentials_refused",
                             fmt::format("A file of credentials cannot be used on {}, so a revoked token or secret may "
                                         "still work, and a restart may fail. Correct the file that the log names.",
                                         list_names(observed.with_refused_file))});
  }
  const Findings warnings = all_warnings(status, observed.certificates, observed.refused_calls);
  const bool has_severe_risk = add_risks(status, warnings, health);
  if (dht::base::reports_certain_loss(loss_notice(status, observed))) health.risks.emplace_back("entries were lost");
  health.level = health.faults.empty() && health.risks.empty() && warnings.empty() ? "good" : "warning";
  if (has_severe_fault || has_severe_risk) health.level = "bad";
  return health;
}

}  // namespace dhtd::doctor
