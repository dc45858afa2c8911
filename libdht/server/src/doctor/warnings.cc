#include "doctor/warnings.h"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

#include <dht/partitioner.h>

#include "doctor/fault_tolerance.h"

namespace dhtd::doctor {
namespace {

struct ExpiringFile {
  std::optional<std::chrono::sys_seconds> Expiries::*expiry;
  std::string_view name;
  std::string_view cure;
};

constexpr ExpiringFile kExpiringFiles[] = {
    {&Expiries::authority, "certificate authority",
     "Add a new authority to the file of --tls-authority on all members and clients, and then replace the "
     "certificates"},
    {&Expiries::certificate, "certificate", "Replace the files of --tls-certificate and --tls-key"}};

std::string utc_minute_of(std::chrono::sys_seconds time) {
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const auto minutes = (time - day) / std::chrono::minutes(1);
  return fmt::format("{}-{:02}-{:02} {:02}:{:02} UTC", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), minutes / 60,
                     minutes % 60);
}

std::string describe_expiry(const ExpiringFile& file, const std::vector<std::string>& names,
                            const std::vector<std::chrono::sys_seconds>& times, bool has_expired) {
  const auto [first, last] = std::ranges::minmax(times);
  const std::string from = utc_minute_of(first);
  const std::string to = utc_minute_of(last);
  return fmt::format(
      "The {} of {} {} {}. {} fail, and a restarted member may not be able to return. {}; no restart is needed.",
      file.name, list_names(names), has_expired ? "expired" : "expires",
      from == to ? "on " + from : fmt::format("between {} and {}", from, to),
      has_expired ? "New TLS connections" : "After that, new TLS connections", file.cure);
}

/// Blames the member with the most failing connections: one with a foreign authority also refuses all the others.
std::optional<Finding> check_refusals(const std::vector<Member>& members) {
  std::map<std::string, std::pair<int, int>> failures;  // in both directions, and as the refused side
  for (const auto& [name, facts] : members) {
    for (const auto& [refused, reason] : facts.refusals) {
      ++failures[name].first;
      ++failures[refused].first;
      ++failures[refused].second;
    }
  }
  if (failures.empty()) return std::nullopt;
  const std::string& blamed = std::ranges::max_element(failures, {}, [](const auto& one) { return one.second; })->first;
  std::vector<std::string> refusers;
  std::string fault = fmt::format("\"{}\" refuses the certificates of other members", blamed);
  for (const auto& [name, facts] : members) {
    if (!facts.refusals.contains(blamed)) continue;
    refusers.insert(std::ranges::lower_bound(refusers, name), name);
    fault = fmt::format("The certificate of \"{}\" is refused by {}: {}", blamed, list_names(refusers),
                        facts.refusals.at(blamed));
  }
  return Finding{kCertificateRefused,
                 {blamed},
                 fault +
                     ". Only open connections still work, so restart no member. Correct the files of --tls-certificate "
                     "and --tls-authority."};
}

/// Such as `"lpush" and "xadd", and others that the log names`.
std::string list_refused_commands(const RefusedCalls& calls) {
  if (calls.commands.empty()) return "the log names them";
  const std::string names = list_names({calls.commands.begin(), calls.commands.end()});
  return calls.has_other_commands ? names + ", and others that the log names" : names;
}

std::optional<Finding> check_partition_count(const dht::ClusterMap& map) {
  constexpr std::size_t kLeastPartitionsPerMember = 3;
  const std::size_t members = map.nodes.size();
  const std::uint32_t partitions = map.settings.partitions;
  const std::uint32_t advised = dht::default_partition_count(members);
  if (members < 2 || partitions >= kLeastPartitionsPerMember * members || partitions >= advised) return std::nullopt;
  return Finding{kFewPartitions,
                 {},
                 fmt::format("The cluster has only {} {} for {} members, so the members get uneven shares of keys and "
                             "requests. The number cannot change. For even shares, run 'dht export', bootstrap a new "
                             "cluster with --partitions {} or more on empty data directories, and run 'dht import'.",
                             partitions, partitions == 1 ? "partition" : "partitions", members, advised)};
}

}  // namespace

std::string list_names(const std::vector<std::string>& names) {
  constexpr std::size_t kMostNamed = 5;
  std::string text;
  for (std::size_t i = 0; i < std::min(names.size(), kMostNamed); ++i) {
    if (i > 0) text += i + 1 == names.size() ? " and " : ", ";
    text += fmt::format("\"{}\"", names[i]);
  }
  return names.size() > kMostNamed ? fmt::format("{} and {} more", text, names.size() - kMostNamed) : text;
}

Findings check_certificates(const std::vector<Member>& members, std::chrono::sys_seconds now) {
  Findings findings;
  for (const bool has_expired : {true, false}) {
    for (const ExpiringFile& file : kExpiringFiles) {
      std::vector<std::string> names;
      std::vector<std::chrono::sys_seconds> times;
      for (const Member& member : members) {
        const auto& expiry = member.facts.expiries.*file.expiry;
        if (!expiry || *expiry >= now + kExpiryWarningTime || (*expiry <= now) != has_expired) continue;
        names.push_back(member.name);
        times.push_back(*expiry);
      }
      if (names.empty()) continue;
      std::ranges::sort(names);
      findings.push_back({has_expired ? kCertificateExpired : kCertificateExpiring, names,
                          describe_expiry(file, names, times, has_expired)});
    }
    // An expired certificate is refused, too.
    if (auto refused = has_expired && findings.empty() ? check_refusals(members) : std::nullopt)
      findings.push_back(*std::move(refused));
  }
  return findings;
}

Findings check_refused_calls(const std::vector<Member>& members) {
  std::vector<std::string> with_scripts;
  std::vector<std::string> with_commands;
  RefusedCalls all;
  for (const auto& [name, facts] : members) {
    const RefusedCalls& calls = facts.refused_calls;
    if (calls.has_scripts) with_scripts.push_back(name);
    if (!calls.commands.empty() || calls.has_other_commands) with_commands.push_back(name);
    all.commands.insert(calls.commands.begin(), calls.commands.end());
    all.has_other_commands |= calls.has_other_commands;
  }
  std::ranges::sort(with_scripts);
  std::ranges::sort(with_commands);
  Findings findings;
  if (!with_scripts.empty()) {
    findings.push_back({kRefusedScripts, with_scripts,
                        fmt::format("Scripts of Redis clients were refused on {} within the last {} minutes, because "
                                    "Lua is off. Some libraries hide this error, or take it for a held lock. Start all "
                                    "nodes with --lua; see scripts.md.",
                                    list_names(with_scripts), RefusedCalls::kPeriod.count())});
  }
  if (!with_commands.empty()) {
    findings.push_back(
        {kRefusedCommands, with_commands,
         fmt::format("Redis commands that dhtd lacks were refused on {} within the last {} minutes: {}. Some libraries "
                     "hide this error. Turn off the feature that sends these commands, or point it at a Redis. "
                     "redis.md lists the commands of dhtd.",
                     list_names(with_commands), RefusedCalls::kPeriod.count(), list_refused_commands(all))});
  }
  return findings;
}

Findings all_warnings(const dht::NodeStatus& status, const Findings& certificates, const Findings& refused_calls) {
  const auto expiring = std::ranges::find(certificates, kCertificateExpiring, &Finding::kind);
  Findings warnings(certificates.begin(), expiring);
  for (const dht::Warning& warning : status.warnings) {
    Finding finding{to_string(warning.kind), {}, dht::describe(warning, *status.map), warning};
    const dht::NodeRecord* node = status.map->find(warning.node);
    if (warning.node) finding.members.push_back(node != nullptr ? node->name : to_string(warning.node));
    warnings.push_back(std::move(finding));
  }
  if (auto tolerance = fault_tolerance(status); tolerance && tolerance->is_exhausted)
    warnings.push_back({kNoFaultTolerance, {}, std::move(tolerance->message)});
  warnings.append_range(refused_calls);
  warnings.insert(warnings.end(), expiring, certificates.end());
  if (auto few = status.map && status.holds_lease ? check_partition_count(*status.map) : std::nullopt)
    warnings.push_back(*std::move(few));
  return warnings;
}

std::vector<std::string_view> warning_kinds() {
  std::vector<std::string_view> kinds{kCertificateExpired, kCertificateExpiring, kCertificateRefused, kFewPartitions,
                                      kNoFaultTolerance,   kRefusedScripts,      kRefusedCommands};
  for (int number = 0; number <= static_cast<int>(dht::Warning::kLastKind); ++number)
    kinds.push_back(to_string(static_cast<dht::Warning::Kind>(number)));
  return kinds;
}

}  // namespace dhtd::doctor
