#include "config/option_checks.h"

#include <algorithm>
#include <filesystem>
#include <stdexcept>

#include <fmt/format.h>

#include <dht/node.h>

#include "base/accounting/memory_budgets.h"
#include "base/url_scheme.h"
#include "config/container_limits.h"
#include "http/allowed_hosts.h"
#include "node/runtime/disk_member_file.h"
#include "node/runtime/option_rules.h"

namespace dhtd {
namespace {

void check_security(const dht::ServerOptions& options, std::vector<std::string>& warnings) {
  const bool has_tokens = !options.tokens_file.empty();
  const bool has_secret = !options.cluster_secret_file.empty();
  if (has_tokens && !has_secret && options.insecure) {
    throw std::invalid_argument(
        "--tokens protects nothing with --insecure, because everybody could join as a node and read all entries; use "
        "--cluster-secret-file instead of --insecure");
  }
  if (has_tokens && !has_secret && !options.join.empty()) {
    throw std::invalid_argument(
        "--join with --tokens needs --cluster-secret-file, or a client without a token could pose as a node; dhtd "
        "make-secret FILE writes such a file");
  }
  if (has_tokens && !options.tls && options.tls_certificate_file.empty() && !dht::is_loopback_host(options.host)) {
    throw std::invalid_argument(
        fmt::format("tokens would travel to {} in plain text. Give this node --tls-certificate and --tls-key (dhtd "
                    "make-certificate DIR). If the network is private, or a proxy ends TLS, give it --tls off",
                    options.host));
  }
  if (has_tokens && has_secret && options.insecure)
    warnings.push_back("--insecure has no effect with --tokens and --cluster-secret-file: both are checked");
  const bool names_tls_file =
      !(options.tls_certificate_file + options.tls_key_file + options.tls_authority_file).empty();
  if ((options.tls == dht::TlsMode::off || !names_tls_file) && dht::base::has_https_scheme(options.join))
    throw std::invalid_argument(
        "--join has an address with https://, but this node has no TLS (option --tls). Give it --tls-certificate and "
        "--tls-key, or remove https://");
  if (options.tls == dht::TlsMode::off) {
    if (names_tls_file) warnings.push_back("the files of TLS have no effect with --tls off");
  } else if ((names_tls_file || options.tls) &&
             (options.tls_certificate_file.empty() || options.tls_key_file.empty())) {
    throw std::invalid_argument(
        "TLS needs both --tls-certificate and --tls-key; dhtd make-certificate DIR writes such files");
  }
}

void check_min_copies(const dht::ServerOptions& options, const OptionSources& sources) {
  if (options.min_copies.value_or(1) <= 1) return;
  const auto conflict =
      dht::node::find_copy_conflict({.replicas = options.replicas,
                                     .min_copies = options.min_copies,
                                     .skips_syncs = !options.sync_answers && !options.data_dir.empty()});
  if (!conflict) return;
  const std::string option = fmt::format("{} {}", source_of("--min-copies", sources), *options.min_copies);
  if (*options.min_copies >= dht::kMostReplicas)
    throw std::invalid_argument(
        fmt::format("{} needs more copies than a cluster can have. Give at most {}", option, dht::kMostReplicas - 1));
  throw std::invalid_argument(
      fmt::format("{} needs another setting of {}: {}", option, source_of(conflict->flag, sources), conflict->message));
}

void check_wildcard_host(const dht::ServerOptions& options, const OptionSources& sources) {
  constexpr std::string_view kWildcards[] = {"0.0.0.0", "0", "*", "::", "[::]", "::0", "[::0]"};
  if (options.join.empty() || !options.advertise.empty() || !std::ranges::contains(kWildcards, options.host)) return;
  throw std::invalid_argument(
      fmt::format("this node cannot join other nodes: {} is {}, which is no address that they can connect to. Add "
                  "--advertise HOST:PORT",
                  source_of("--host", sources), options.host));
}

void warn_of_blank_in_prefix(const std::string& option, const std::vector<std::string>& prefixes,
                             std::vector<std::string>& warnings) {
  const auto found = std::ranges::find_if(prefixes, [](const std::string& prefix) {
    return prefix.find_first_of(" \t") != std::string::npos || prefix.contains("\u00a0");
  });
  if (found == prefixes.end()) return;
  warnings.push_back(
      fmt::format("{} '{}' is one prefix with a blank, and matches only keys that have this blank. Separate several "
                  "prefixes by commas only",
                  option, *found));
}

template <typename Number>
void check_range(std::string_view option, Number value, Number least, Number most, std::string_view unit = "") {
  if (value >= least && value <= most) return;
  throw std::invalid_argument(
      fmt::format("{} cannot be {}{}; it must be from {} to {}", option, value, unit, least, most));
}

void check_timeout(std::string_view option, std::chrono::milliseconds time) {
  check_range<std::int64_t>(option, time.count(), 1, std::chrono::milliseconds(kLongestTimeout).count(), " ms");
}

void check_member_file(const dht::ServerOptions& options, const std::string& option) {
  if (options.member_file == dht::node::kNoMemberFile) return;
  const auto full = [](const std::string& path) {
    return std::filesystem::absolute(path + '/').lexically_normal().string();
  };
  if (!options.data_dir.empty() && full(options.member_file).starts_with(full(options.data_dir)))
    throw std::invalid_argument(option + " must be outside of --data-dir, because it must outlast that disk");
  if (std::error_code unknown; std::filesystem::is_directory(options.member_file, unknown))
    throw std::invalid_argument(option + " names a directory, so it would protect nothing. Name a file in it");
}

void check_ranges(const dht::ServerOptions& options) {
  check_range("--threads", options.threads, 0U, dht::kMostThreads);
  check_range("--weight", options.weight, 1U, dht::kMostWeight);
  check_range<std::size_t>("--max-connections", options.max_connections, 1, kMostConnections);
  check_range<std::size_t>("--max-in-flight", options.max_in_flight, 1, kMostInFlight);
  check_range<std::int64_t>("--max-batching-delay", options.max_batching_delay.count(), 0,
                            kLongestBatchingDelay.count(), " us");
  if (const auto seeds = dht::parse_peer_list(options.join); !options.join.empty() && seeds && seeds->empty())
    throw std::invalid_argument("--join has no address; leave it empty to start a new cluster");
  if (!options.advertise_redis_cluster.empty() && !dht::parse_address(options.advertise_redis_cluster))
    throw std::invalid_argument("--advertise-redis-cluster must be of the form HOST:PORT");
  if (!options.advertise_redis.empty() && !dht::parse_address(options.advertise_redis))
    throw std::invalid_argument("--advertise-redis must be of the form HOST:PORT");
  if (!options.advertise_sentinel.empty() && !dht::parse_address(options.advertise_sentinel))
    throw std::invalid_argument("--advertise-sentinel must be of the form HOST:PORT");
  // The addresses share the node's metadata with their labels.
  constexpr std::size_t kMostAdvertisedBytes = 200;
  if (options.sentinel_port &&
      options.advertise_sentinel.size() + options.advertise_redis.size() + options.advertise_redis_cluster.size() >
          kMostAdvertisedBytes) {
    throw std::invalid_argument(
        fmt::format("--advertise-sentinel, --advertise-redis and --advertise-redis-cluster may have {} bytes together; "
                    "use shorter host names",
                    kMostAdvertisedBytes));
  }
  for (const std::string& name : options.sentinel_names) {
    if (name.empty() || name.find_first_of(" \t") != std::string::npos)
      throw std::invalid_argument("--sentinel-names must have names without blanks, separated by commas");
  }
  if (const auto reason = dht::node::why_not_indexable(options.index_prefixes)) throw std::invalid_argument(*reason);
  check_timeout("--idle-timeout", options.idle_timeout);
  check_timeout("--header-timeout", options.header_timeout);
  if (options.stop_timeout) check_timeout("--stop-timeout", *options.stop_timeout);
  if (options.max_request_memory_bytes != 0 && options.max_request_memory_bytes < kLeastRequestMemoryBytes)
    throw std::invalid_argument("--max-request-memory must be at least 1M");
  if (options.move_bytes_per_s != 0 && options.move_bytes_per_s < kLeastMoveBytesPerS)
    throw std::invalid_argument("--move-rate must be at least 16K");
  check_range<std::int64_t>("--scrub-interval", options.scrub_interval.count(), 0,
                            std::chrono::milliseconds(kLongestScrubInterval).count(), " ms");
  if (options.scrub_bytes_per_s < kLeastScrubBytesPerS)
    throw std::invalid_argument("--scrub-rate must be at least 16K");
  if (options.max_disk_bytes != 0 && options.max_disk_bytes < dht::kLeastMaxDiskBytes)
    throw std::invalid_argument("--max-disk must be at least 64M");
  if (!dht::base::is_write_buffer_size(options.write_buffer_bytes))
    throw std::invalid_argument(
        fmt::format("--write-buffer must be from 32M to 256M, not {} bytes", options.write_buffer_bytes));
  if (const std::string_view bad = http::find_bad_host(options.allowed_hosts);
      !options.allowed_hosts.empty() && !bad.empty())
    throw std::invalid_argument(fmt::format("'{}' in --allowed-hosts is not a host name", bad));
}

}  // namespace

std::string source_of(const std::string& option, const OptionSources& sources) {
  const auto found = sources.find(option);
  return found == sources.end() ? option : found->second;
}

dht::TlsMode tls_mode_of(const dht::ServerOptions& options) noexcept {
  return options.tls.value_or(options.tls_certificate_file.empty() ? dht::TlsMode::off : dht::TlsMode::required);
}

std::string warning_for_https(std::string_view subject, dht::TlsMode tls) {
  if (tls == dht::TlsMode::required) return {};
  return fmt::format(
      "{} has an address with https://, but {}: --tls decides, and not the scheme. Use --tls required with "
      "--tls-certificate and --tls-key, or remove https://",
      subject,
      tls == dht::TlsMode::off ? "this node has no TLS, so its connections are unencrypted"
                               : "TLS is optional on this node, so its connections may be unencrypted");
}

std::vector<std::string> check_together(const dht::ServerOptions& options, const OptionSources& sources) {
  check_ranges(options);
  const auto called = [&](const std::string& option) { return source_of(option, sources); };
  if (options.expect != 0 && options.join.empty()) {
    throw std::invalid_argument(called("--expect") + " needs the option --join, the list of the nodes to expect");
  }
  std::map<std::uint16_t, std::string> ports{{options.port, "--port"}};
  for (const auto& [field, option] : kExtraPorts) {
    const std::optional<std::uint16_t> port = options.*field;
    if (port.value_or(0) == 0 || ports.emplace(*port, option).second) continue;
    throw std::invalid_argument(
        fmt::format("{} and {} are both {}; give each a port of its own", called(ports[*port]), called(option), *port));
  }
  if (options.replace_damaged && options.join.empty() && !options.data_dir.empty()) {
    throw std::invalid_argument(
        fmt::format("{} needs --join, because a node with a new directory must find its cluster again",
                    called("--replace-damaged")));
  }
  if (!options.member_file.empty()) check_member_file(options, called("--member-file"));
  if (options.max_memory_bytes != 0 && !options.data_dir.empty()) {
    throw std::invalid_argument(
        fmt::format("{} cannot be used with {}, which keeps the entries on disk; leave one of the two out",
                    called("--max-memory"), called("--data-dir")));
  }
  if (options.when_full == dht::WhenFull::evict && !options.data_dir.empty()) {
    throw std::invalid_argument(
        fmt::format("{} evict cannot be used with {}: a delete frees no space on a disk at once; leave one of the two "
                    "out",
                    called("--when-full"), called("--data-dir")));
  }
  if (options.flush_needs_operate && options.tokens_file.empty())
    throw std::invalid_argument(called("--flush-role") +
                                " operate needs --tokens: without them every client may flush");
  check_min_copies(options, sources);
  check_wildcard_host(options, sources);
  std::vector<std::string> warnings;
  warn_of_blank_in_prefix(called("--audit-prefix"), options.audit_prefixes, warnings);
  warn_of_blank_in_prefix(called("--index-prefix"), options.index_prefixes, warnings);
  if (!options.advertise_redis_cluster.empty() && !options.redis_cluster_port)
    throw std::invalid_argument(called("--advertise-redis-cluster") + " needs the option --redis-cluster-port");
  const std::optional<dht::Address> advertised = dht::parse_address(options.advertise);
  const bool is_mapped = advertised && options.port != 0 && advertised->port != options.port;
  if (is_mapped && options.redis_cluster_port && options.advertise_redis_cluster.empty()) {
    warnings.push_back(
        fmt::format("--advertise names another port than --port, but Redis Cluster clients are sent to port {}. If "
                    "that port is mapped, too, set --advertise-redis-cluster",
                    *options.redis_cluster_port));
  }
  if (!options.advertise_sentinel.empty() && !options.sentinel_port)
    throw std::invalid_argument(called("--advertise-sentinel") + " needs the option --sentinel-port");
  if (is_mapped && options.sentinel_port && options.advertise_sentinel.empty()) {
    warnings.push_back(
        fmt::format("--advertise names another port than --port, but clients are told of a Sentinel on port {}. If "
                    "that port is mapped, too, set --advertise-sentinel",
                    *options.sentinel_port));
  }
  check_security(options, warnings);
  return warnings;
}

dht::ServerOptions completed(dht::ServerOptions options) {
  check_together(options, {});
  options.tls = tls_mode_of(options);
  if (options.threads == 0) options.threads = default_threads(read_container_limits());
  if (options.max_request_memory_bytes == 0) options.max_request_memory_bytes = default_request_memory(options);
  if (!options.log) options.log = [](dht::LogLevel, std::string_view) {};
  return options;
}

}  // namespace dhtd
