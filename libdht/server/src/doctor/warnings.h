// Finding: a risk and its cure. The warnings are the findings that arise while a cluster runs. The status, the metrics
// and `dht doctor` all take them from here.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/node.h>

#include "doctor/member_facts.h"

namespace dhtd::doctor {

inline constexpr std::string_view kCertificateExpired = "certificate_expired";
inline constexpr std::string_view kCertificateExpiring = "certificate_expiring";
inline constexpr std::string_view kCertificateRefused = "certificate_refused";
inline constexpr std::string_view kFewPartitions = "few_partitions";
inline constexpr std::string_view kNoFaultTolerance = "no_fault_tolerance";
inline constexpr std::string_view kRefusedScripts = "refused_scripts";
inline constexpr std::string_view kRefusedCommands = "refused_commands";
inline constexpr std::chrono::days kExpiryWarningTime{14};

struct Finding {
  std::string_view kind{};             ///< a literal, on which programs rely
  std::vector<std::string> members{};  ///< empty if the finding is about the whole cluster
  std::string message{};
  std::optional<dht::Warning> figures{};  ///< if the finding is a warning of the node
};
using Findings = std::vector<Finding>;

/// What a server knows of its cluster beyond the status of its node.
struct Observations {
  Findings certificates{};
  std::string possible_loss{};  ///< as another member reports it
  std::optional<std::chrono::sys_seconds> degraded_since{};
  /// False in the first minutes after a member was marked down, because a crashed member usually returns by itself.
  bool may_advise_removal = false;
  /// The members that cannot use a changed file of credentials, sorted.
  std::vector<std::string> with_refused_file{};
  /// True if this node has left its cluster and refuses clients. Its status then describes a cluster of one.
  bool has_left = false;
  Findings refused_calls{};
};

struct Member {
  std::string name{};
  MemberFacts facts{};
};

/// Such as `"a", "b", "c", "d", "e" and 7 more`.
std::string list_names(const std::vector<std::string>& names);

/// The findings of kCertificateExpiring come last.
Findings check_certificates(const std::vector<Member>& members, std::chrono::sys_seconds now);

/// At most one finding of kRefusedScripts, and one of kRefusedCommands.
Findings check_refused_calls(const std::vector<Member>& members);

/// Merges the node's warnings with the results of the two checks, the most important first.
Findings all_warnings(const dht::NodeStatus& status, const Findings& certificates, const Findings& refused_calls);
std::vector<std::string_view> warning_kinds();

}  // namespace dhtd::doctor
