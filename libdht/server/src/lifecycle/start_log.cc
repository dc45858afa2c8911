#include "lifecycle/start_log.h"

#include <algorithm>
#include <filesystem>
#include <string>

#include <fmt/format.h>

#include <dht/units.h>

#include "admin/cluster_admin.h"
#include "base/accounting/memory_budgets.h"
#include "config/container_limits.h"
#include "config/https_addresses.h"
#include "config/option_checks.h"
#include "node/runtime/option_rules.h"

namespace dhtd {
namespace {

std::string_view warning_for_public_address(const dht::ServerOptions& options) {
  if (!options.tokens_file.empty()) {
    return options.tls == dht::TlsMode::required
               ? ""
               : "and TLS is not required: whoever sees the network can read tokens and entries (option --tls)";
  }
  if (options.insecure)
    return "and with --insecure they may read and change everything: keep the port behind a firewall";
  return options.cluster_secret_file.empty() ? "but their clients and nodes are refused. Start with --tokens and "
                                               "--cluster-secret-file, or with --insecure"
                                             : "but their clients are refused. Start with --tokens, or with --insecure";
}

std::string describe_storage(const dht::ServerOptions& options, const dht::ServerParts& parts) {
  if (parts.storage)
    return fmt::format("in the program's storage, which is {}durable", parts.storage->is_durable() ? "" : "not ");
  if (options.data_dir.empty() && options.max_memory_bytes == 0) return "only in memory (option --data-dir)";
  if (options.data_dir.empty()) {
    return fmt::format("only in memory (option --data-dir), up to {} (option --max-memory)",
                       dht::format_byte_size(options.max_memory_bytes));
  }
  std::error_code error;
  const std::string path = std::filesystem::absolute(options.data_dir, error).lexically_normal().string();
  const std::uint64_t buffer_bytes = std::max(options.write_buffer_bytes, dht::base::kUsualWriteBufferBytes);
  return fmt::format("in {}{}, with write buffers of up to {} (option --write-buffer)", error ? options.data_dir : path,
                     options.sync_answers ? "" : ", without syncs", dht::format_byte_size(buffer_bytes));
}

std::string describe_copy_counts(const dht::ServerOptions& options, const dht::Node& node) {
  if (const dht::ClusterMapPtr map = node.map(); node.has_cluster())
    return fmt::format("{}, minimum {}{}", map->replicas(), map->copies.wanted_minimum,
                       map->copies.is_automatic ? " (automatic)" : "");
  const std::uint32_t minimum = options.min_copies.value_or(1);
  const dht::WhenFull when_full = options.when_full.value_or(dht::WhenFull::refuse);
  return fmt::format("{}, minimum {}{}, unless this node joins a cluster with other numbers",
                     options.replicas.value_or(dht::cluster::default_replicas(minimum, when_full)), minimum,
                     options.min_copies || options.keep_protocol ? "" : " (automatic)");
}

}  // namespace

void log_version_and_storage(const dht::ServerOptions& options, const dht::ServerParts& parts) {
  options.log(dht::LogLevel::info,
              fmt::format("dhtd {} keeps its data {}", DHTD_VERSION, describe_storage(options, parts)));
}

void log_copies_and_page(const dht::ServerOptions& options, const dht::Node& node,
                         const listener::ListeningSockets& bound) {
  options.log(dht::LogLevel::info, "copies of each entry: " + describe_copy_counts(options, node));
  const bool has_address = !options.advertise.empty() || !bound.has_wildcard();
  options.log(dht::LogLevel::info,
              fmt::format("web UI: {}://{}/ui/", options.tls == dht::TlsMode::off ? "http" : "https",
                          to_string(has_address ? node.address() : dht::Address{"localhost", bound.port})));
}

void log_start(const dht::ServerOptions& options, const dht::ServerParts& parts,
               const listener::ListeningSockets& bound) {
  if (const std::string warning = warning_for_memory_limit(options, read_container_limits());
      !parts.storage && !warning.empty())
    options.log(dht::LogLevel::warning, warning);
  if (options.when_full == dht::WhenFull::evict && options.max_memory_bytes == 0)
    options.log(dht::LogLevel::warning, "--when-full has no effect on this node, because its memory has no limit");
  const bool public_address = std::any_of(bound.endpoints.begin(), bound.endpoints.end(),
                                          [](const auto& endpoint) { return !endpoint.address().is_loopback(); });
  if (const std::string_view warning = warning_for_public_address(options); public_address && !warning.empty()) {
    options.log(dht::LogLevel::warning, fmt::format("other machines may reach {}, {}", options.host, warning));
  }
  if (options.redis_cluster_port && is_custom(parts.partitioner)) {
    options.log(dht::LogLevel::warning,
                fmt::format("--redis-cluster-port does not work with the partitioner \"{}\": clients of Redis Cluster "
                            "route by hash slot, so they look for keys on the wrong nodes. The port stays open. Use "
                            "plain Redis clients on port {}, or the default partitioner",
                            parts.partitioner->name(), bound.port));
  }
  warn_of_https(options, "--join", options.join);
  warn_of_https(options, "--advertise", options.advertise);
  warn_of_https(options, "--advertise-redis-cluster", options.advertise_redis_cluster);
  warn_of_https(options, "--advertise-redis", options.advertise_redis);
  warn_of_https(options, "--advertise-sentinel", options.advertise_sentinel);
  if (!options.advertise_redis.empty())
    options.log(dht::LogLevel::info, "Sentinel clients are sent to " + options.advertise_redis);
  if (options.lua) options.log(dht::LogLevel::info, "clients may run Lua scripts");
}

}  // namespace dhtd
