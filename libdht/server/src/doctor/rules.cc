#include "doctor/rules.h"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/zones.h>

#include "admin/diagnosis.h"

namespace dhtd::doctor {
namespace {

using MemberNames = std::vector<std::string>;
using MembersByValue = std::map<std::string, MemberNames>;

/// A pass begins one interval after the last one, and may take as long again. With the scrub switched off, the
/// operator's own passes are measured by the default interval.
bool is_scrub_old(const MemberFacts& facts) {
  constexpr auto kDefaultMs = static_cast<std::uint64_t>(std::chrono::milliseconds(dht::kDefaultScrubInterval).count());
  return facts.scrub_age_ms / 2 > (facts.scrub_interval_ms != 0 ? facts.scrub_interval_ms : kDefaultMs);
}

struct MemberRule {
  std::string_view kind;
  bool (*applies)(const MemberFacts&);
  std::string_view message;  ///< {} stands for the members
};

constexpr MemberRule kMemberRules[] = {
    {"no_sync", [](const MemberFacts& facts) { return facts.skips_syncs; },
     "Writes are acknowledged before they are on the disk of {}, so a power cut can lose them. Restart without "
     "--sync none."},
    {"serves_after_leave", [](const MemberFacts& facts) { return !facts.refuses_after_leave; },
     "If removed from the cluster, {} would accept writes that the cluster never gets. Upgrade to 0.8.0."},
    {"no_tokens", [](const MemberFacts& facts) { return facts.tokens_digest.empty(); },
     "Clients of {} need no access token, so each of them can delete all entries and remove members. Restart with "
     "--tokens and --cluster-secret-file."},
    {"no_tls", [](const MemberFacts& facts) { return !facts.requires_tls; },
     "TLS is not required by {}, so entries and access tokens can be read on the network. Restart all members with a "
     "certificate and --tls optional, and then with --tls required."},
    {"credentials_refused", [](const MemberFacts& facts) { return facts.has_refused_file; },
     "A changed file of credentials is refused by {}, so the old content stays in use, and a restart may fail. Correct "
     "the file that the log names."},
    {"no_seeds", [](const MemberFacts& facts) { return facts.lacks_seeds; },
     "After a restart without its data and its member file, or at another address, {} could serve an empty table "
     "alone. "
     "Restart with the members in --join."},
    {"low_memory_limit", [](const MemberFacts& facts) { return facts.lacks_memory; },
     "The memory limit of {} is below the budgets, so the system may kill the process. Raise the limit, or lower the "
     "budgets that the log names at the start."},
    {"no_member_file", [](const MemberFacts& facts) { return facts.lacks_member_file; },
     "The file of --member-file cannot be written on {}, so a restart without the data could begin an empty table. "
     "The log has the reason."},
    {"old_scrub", is_scrub_old,
     "The scrub is overdue on {}, so a damaged file may go unnoticed. Run 'dht verify'. If this finding returns, raise "
     "--scrub-rate, and check that --scrub-interval is not 0."}};

void check_faults(const dht::NodeStatus& status, Findings& findings) {
  for (const dht::CopyFault& fault : status.copy_faults)
    findings.push_back({"copy_fault", {}, dht::describe(fault, *status.map)});
  for (const dht::Symptom& symptom : status.symptoms)
    findings.push_back(
        {"symptom", {}, symptom_message(status, symptom) + ". Repair this fault before you stop another member."});
  if (!status.other_cluster.empty()) findings.push_back({"other_cluster", {}, status.other_cluster});
  // A node without a lease counts all partitions as unserved.
  if (!status.holds_lease || status.unserved + status.under_replicated == 0) return;
  findings.push_back({"missing_copies",
                      {},
                      fmt::format("{} partitions lack a copy, and {} of them are not served. Keep at least {} members "
                                  "running, and wait until 'dht status' shows all copies.",
                                  status.unserved + status.under_replicated, status.unserved, status.map->replicas())});
}

void check_copies(const dht::ClusterMap& map, Findings& findings) {
  MemberNames in_memory;
  for (const dht::NodeRecord& node : map.nodes) {
    if (!node.is_durable && node.state != dht::NodeState::down) in_memory.push_back(node.name);
  }
  std::ranges::sort(in_memory);
  if (!in_memory.empty()) {
    findings.push_back({"in_memory", in_memory,
                        fmt::format("The copies on {} are only in memory, so a crash or power cut loses them. Unless "
                                    "the cluster is a cache, restart one member at a time with --data-dir.",
                                    list_names(in_memory))});
  }
  if (map.copies.minimum < 2) {
    std::string cure = fmt::format("With at least {0} members, run 'dht set-copies --replicas {0} --min 2'.",
                                   std::max(3U, map.replicas()));
    if (map.copies.wanted_minimum > 1)
      cure = "A higher minimum is set, and applies when all partitions have enough copies.";
    if (map.copies.is_automatic && map.replicas() >= 3)
      cure = "It rises to 2 by itself when three members have all copies, unless a member has --sync none.";
    findings.push_back({"one_copy",
                        {},
                        "The minimum of copies is 1, so after one failure a write can be acknowledged by a single "
                        "member, and be lost with it. " +
                            cure});
  }
  if (const dht::ZoneReport zones = dht::report_zones(map); !zones.survives_loss) {
    findings.push_back(
        {"zone_loss",
         {},
         fmt::format("The cluster would not survive the loss of a zone. {}", fmt::join(zones.advice, " "))});
  }
}

void check_names(const dht::ClusterMap& map, Findings& findings) {
  MembersByValue addresses;
  for (const dht::NodeRecord& node : map.nodes) {
    if (node.state != dht::NodeState::down) addresses[node.name].push_back(to_string(node.address));
  }
  for (const auto& [name, all] : addresses) {
    if (all.size() < 2) continue;
    findings.push_back({"same_name",
                        {name},
                        fmt::format("The members at {} have the same name \"{}\". Restart one with another --name.",
                                    list_names(all), name)});
  }
}

void check_members(const std::vector<Member>& members, Findings& findings) {
  for (const MemberRule& rule : kMemberRules) {
    MemberNames names;
    for (const Member& member : members) {
      if (rule.applies(member.facts)) names.push_back(member.name);
    }
    if (!names.empty())
      findings.push_back({rule.kind, names, fmt::format(fmt::runtime(rule.message), list_names(names))});
  }
}

/// The members outside the largest group.
MemberNames minority_of(const MembersByValue& groups) {
  const auto largest = std::ranges::max_element(groups, {}, [](const auto& group) { return group.second.size(); });
  MemberNames others;
  for (const auto& [value, names] : groups) {
    if (value != largest->first) others.append_range(names);
  }
  std::ranges::sort(others);
  return others;
}

void check_tokens(const std::vector<Member>& members, Findings& findings) {
  MembersByValue digests;
  MembersByValue operators;
  for (const auto& [name, facts] : members) {
    if (!facts.tokens_digest.empty()) digests[facts.tokens_digest].push_back(name);
    if (!facts.operators_with_prefix.empty()) operators[facts.operators_with_prefix].push_back(name);
  }
  for (const auto& [tokens, names] : operators) {
    findings.push_back({"operate_with_prefix", names,
                        fmt::format("On {}, an access token with the role operate can remove members despite its "
                                    "prefix. This applies to {}. Upgrade to 0.8.0.",
                                    list_names(names), tokens)});
  }
  if (digests.size() < 2) return;
  const MemberNames names = minority_of(digests);
  findings.push_back({"tokens_differ", names,
                      fmt::format("The access tokens on {} differ from those of the other members, so a revoked token "
                                  "may still work. Give all members the same file of --tokens.",
                                  list_names(names))});
}

/// Members send an empty text for the value that was the default when the option was added.
std::string_view shown_value(std::string_view flag, std::string_view value) noexcept {
  if (!value.empty()) return value;
  if (flag == "--full-collection-error") return "err";
  if (flag == "--query-plus") return "plus";
  return "not set";
}

void check_shared_options(const std::vector<Member>& members, Findings& findings) {
  std::map<std::string, MembersByValue> options;
  for (const Member& member : members) {
    for (const auto& [flag, value] : member.facts.options)
      options[flag][value].push_back(member.name);
  }
  for (const auto& [flag, groups] : options) {
    if (groups.size() < 2) continue;
    std::vector<std::string> parts;
    for (const auto& [value, names] : groups)
      parts.push_back(fmt::format("{} on {}", shown_value(flag, value), list_names(names)));
    findings.push_back(
        {"options_differ", minority_of(groups),
         fmt::format("{} differs between members: {}. Give all members the same, so that they behave alike.", flag,
                     fmt::join(parts, "; "))});
  }
}

}  // namespace

Report examine(const dht::NodeStatus& status, const std::vector<dht::base::MemberAnswer>& answers,
               std::chrono::sys_seconds now) {
  Report report;
  std::vector<Member> members;
  for (const dht::base::MemberAnswer& answer : answers) {
    if (auto message = decode_message(answer.body); message && message->kind == Message::Kind::answer) {
      members.push_back({answer.member, std::move(message->facts)});
      report.checked.push_back(answer.member);
    } else {
      report.not_checked.push_back(
          fmt::format("\"{}\" {}.", answer.member, answer.failure.empty() ? "sent no report" : answer.failure));
    }
  }
  if (!status.ready) {
    report.not_checked.push_back(fmt::format(
        "\"{}\" is not ready, so it cannot judge the cluster's copies, room and clocks. 'dht status' tells why.",
        status.name));
  }
  report.findings = all_warnings(status, check_certificates(members, now), check_refused_calls(members));
  if (status.map && !status.search) {
    check_faults(status, report.findings);
    check_copies(*status.map, report.findings);
    check_names(*status.map, report.findings);
  }
  // Members can have different seeds.
  const auto witness =
      std::ranges::find_if(members, [](const Member& one) { return !one.facts.other_cluster.empty(); });
  if (witness != members.end() && status.other_cluster.empty())
    report.findings.push_back({"other_cluster", {witness->name}, witness->facts.other_cluster});
  for (const auto check : {check_members, check_tokens, check_shared_options})
    check(members, report.findings);
  return report;
}

}  // namespace dhtd::doctor
