// Health: what is wrong with a cluster, the worst first. `dht status` and the web page both show this one ranking.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "doctor/warnings.h"

namespace dhtd::doctor {

/// The fields of these two are described in libdht/doc/reference/http_status.md.
struct Fault {
  std::string kind{};
  std::string message{};
  std::string_view runbook{};
};

struct Health {
  std::string_view level{};
  std::vector<Fault> faults{};
  std::vector<std::string> risks{};
  std::vector<std::string> advice{};
};

/// This node's own notice of a possible loss, or else that of another member. Empty if there is none.
const std::string& loss_notice(const dht::NodeStatus& status, const Observations& observed);

/// `statistics` is empty if the leader has not answered.
Health assess_health(const dht::NodeStatus& status, const dht::ClusterStatistics& statistics,
                     const Observations& observed);

}  // namespace dhtd::doctor
