// The answer to `GET /metrics`, in Prometheus' text format. No label has a key or an address.
//
// Thread rule: a pure function.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <dht/node.h>

#include "access/audit_log.h"
#include "doctor/warnings.h"
#include "metrics/process_usage.h"
#include "metrics/request_metrics.h"

namespace dhtd::metrics {

/// The help texts in metrics_page.cc explain the numbers.
struct MetricsSources {
  std::string_view version;
  dht::NodeStatus status;
  const dht::NodeMetrics& node;
  const dht::DurationHistogram& storage_syncs;
  const dht::DurationHistogram& loop_steps;
  const access::AuditLog& audit;
  std::vector<const RequestMetrics*> protocols;
  std::map<std::string, std::uint64_t> requests_by_token;
  std::uint64_t unknown_commands;
  std::uint64_t unknown_scripts;
  std::uint64_t blocked_clients;
  std::uint64_t lost_elements;
  std::uint64_t memory_bytes;
  std::uint64_t memory_limit_bytes;
  std::uint64_t request_memory_bytes;
  std::uint64_t request_memory_limit_bytes;
  std::optional<std::uint64_t> storage_free_bytes;
  std::optional<std::chrono::sys_seconds> certificate_expiry;
  bool has_refused_file;
  ProcessUsage process;
  std::uint64_t open_descriptors;
  std::chrono::system_clock::time_point started;
  double collection_fill_ratio = 0;
  doctor::Findings certificate_warnings{};
  doctor::Findings refused_call_warnings{};
  bool has_left = false;
};

std::string metrics_page(const MetricsSources& sources);

}  // namespace dhtd::metrics
