#include "node/runtime/node_setup.h"

#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "map/copy_rules.h"
#include "node/runtime/default_parts.h"
#include "node/runtime/option_rules.h"
#include "node/session/operations/operation.h"
#include "wire/requested_settings.h"

namespace dht::node {
namespace {

void check_up_to(std::string_view setting, std::size_t value, std::size_t most) {
  if (value >= 1 && value <= most) return;
  throw std::invalid_argument(fmt::format("{} cannot be {}; it must be from 1 to {}", setting, value, most));
}

void check_not_zero(std::string_view setting, std::uint64_t value) {
  if (value == 0) throw std::invalid_argument(fmt::format("{} cannot be 0; it must be 1 or more", setting));
}

void check_time(std::string_view setting, std::chrono::milliseconds value, std::chrono::milliseconds least) {
  if (value >= least && value <= kLongestTime) return;
  throw std::invalid_argument(fmt::format("{} cannot be {} ms; it must be from {} ms to a year ({} ms)", setting,
                                          value.count(), least.count(), kLongestTime.count()));
}

void check_limits(const NodeOptions& options) {
  check_up_to("max_key_bytes", options.max_key_bytes, kMaxKeyBytes);
  check_up_to("max_value_bytes", options.max_value_bytes, kMaxValueBytes);
  if (!options.metadata.empty()) check_up_to("metadata", options.metadata.size(), kMaxMetadataBytes);
  if (const auto reason = why_not_indexable(options.index_prefixes)) throw std::invalid_argument(*reason);
  check_not_zero("max_requests_in_flight", options.max_requests_in_flight);
  check_not_zero("max_moves_per_node", options.max_moves_per_node.value_or(1));
  check_time("join_step_timeout", options.join_step_timeout, std::chrono::milliseconds(1));
  check_time("leave_timeout", options.leave_timeout, std::chrono::milliseconds(1));
  check_time("return_patience", options.return_patience, std::chrono::milliseconds(0));
}

/// `kind` is "node", "zone" or "partitioner".
void check_name_of(std::string_view kind, std::string_view name) {
  if (is_valid_name(name)) return;
  throw std::invalid_argument(
      fmt::format("\"{}\" cannot be a {}'s name; a name has 1 to {} bytes, no control characters, no comma, and no "
                  "colon or blank at the ends",
                  name, kind, kMaxNameBytes));
}

void check_options(const NodeOptions& options, const std::string& name) {
  check_limits(options);
  check_name_of("node", name);
  if (!options.zone.empty()) check_name_of("zone", options.zone);
  if (options.partitions && !is_valid_partition_count(*options.partitions)) {
    throw std::invalid_argument(
        fmt::format("{} partitions are not possible; the number must be a power of two from 1 to {}",
                    *options.partitions, kHashSlots));
  }
  const auto lease = options.lease.value_or(std::chrono::milliseconds(kShortestLeaseMs));
  if (lease < std::chrono::milliseconds(kShortestLeaseMs) || lease > std::chrono::milliseconds(kLongestLeaseMs)) {
    throw std::invalid_argument(fmt::format("a lease of {} ms is not possible; it must be from {} to {} ms",
                                            lease.count(), kShortestLeaseMs, kLongestLeaseMs));
  }
}

bool skips_syncs(const Storage& storage) { return storage.is_durable() && !storage.syncs_answers(); }

wire::RequestedSettings requested_settings(const NodeOptions& options, const Partitioner& partitioner) {
  wire::RequestedSettings requested{.partitions = options.partitions,
                                    .replicas = options.replicas,
                                    .when_full = options.when_full,
                                    .partitioner = std::string(partitioner.name()),
                                    .min_copies = options.min_copies};
  if (options.lease) requested.lease_ms = static_cast<std::uint32_t>(options.lease->count());
  return requested;
}

std::vector<NamedAddress> parse_join_list(std::string_view list) {
  std::string bad_item;
  auto peers = parse_peer_list(list, &bad_item);
  if (peers) return *std::move(peers);
  throw std::invalid_argument(
      fmt::format("\"{}\" in the list of nodes to join is neither HOST:PORT nor NAME:HOST:PORT", bad_item));
}

void check_reachable(const NodeOptions& options, const Address& address) {
  if (options.join.empty() || !is_wildcard(address)) return;
  throw std::invalid_argument(
      fmt::format("this node cannot join other nodes: it listens on {}, which is no address that they can connect to. "
                  "Start it with an address to advertise",
                  to_string(address)));
}

}  // namespace

NodeOptions completed(NodeOptions options, const Address& address, const Partitioner& partitioner,
                      const Storage& storage) {
  if (options.name.empty()) options.name = to_string(address);
  check_options(options, options.name);
  if (options.scrub_interval.count() < 0) throw std::invalid_argument("scrub_interval cannot be negative");
  if (options.scrub_bytes_per_s == 0)
    throw std::invalid_argument("scrub_bytes_per_s cannot be 0; a scrub_interval of 0 switches the scrub off");
  check_up_to("weight", options.weight, kMostWeight);
  if (options.when_full == WhenFull::evict && storage.is_durable()) {
    throw std::invalid_argument(
        "a node that keeps its entries on disk cannot ask for eviction: a delete frees no disk space at once. Start it "
        "without this option, or without the directory");
  }
  const auto conflict = find_copy_conflict(
      {.replicas = options.replicas, .min_copies = options.min_copies, .skips_syncs = skips_syncs(storage)});
  if (conflict) throw std::invalid_argument(conflict->message);
  check_name_of("partitioner", partitioner.name());
  return options;
}

std::optional<cluster::StoredMembership> recall(Storage& storage, const NodeOptions& options,
                                                const Partitioner& partitioner) {
  auto past = cluster::recall(storage);
  if (!past) return past;
  const auto conflict =
      wire::find_conflict(requested_settings(options, partitioner), past->map->settings, past->map->copies);
  if (conflict) {
    throw std::invalid_argument(
        fmt::format("this node has {}, but its stored data belongs to a cluster that {}; nothing was changed. {}, or "
                    "with an empty directory",
                    conflict->own, conflict->of_cluster(), conflict->cure));
  }
  if (cluster::fixed_minimum(*past->map) > 1 && skips_syncs(storage)) {
    throw std::invalid_argument(fmt::format(
        "{}. This node's cluster has such a minimum. Start the node without that option", wire::kMinimumNeedsSyncs));
  }
  return past;
}

cluster::MemberOptions member_options(const NodeOptions& options, NodeId id, const Address& address, Storage& storage,
                                      const Partitioner& partitioner,
                                      const std::optional<cluster::StoredMembership>& past) {
  check_reachable(options, address);
  const bool had_cluster = past && !past->founding;
  const ReplacementStatus replacement = storage.replacement();
  if (!had_cluster && options.join.empty() && (replacement.is_unreadable || replacement.has_old_files)) {
    throw std::invalid_argument(
        "this node has a damaged data directory, or has just replaced one, so it must not bootstrap a cluster. The "
        "files are kept. Start it with the addresses of its cluster (--join)");
  }
  return {.id = id,
          .name = options.name,
          .address = address,
          .zone = options.zone,
          .metadata = options.metadata,
          .is_reachable = !is_wildcard(address),
          .requested = requested_settings(options, partitioner),
          .step_timeout = options.join_step_timeout,
          .max_moves_per_node = options.max_moves_per_node,
          .return_patience = options.return_patience,
          .log = options.log,
          .storage = &storage,
          .past = had_cluster ? past : std::nullopt,
          .join = parse_join_list(options.join),
          .expect = options.expect,
          .founding = past && past->founding ? *past->founding : agreement::FoundingVoterState{},
          .default_lease = options.lease,
          .keeps_protocol = options.keep_protocol,
          .refuses_after_leave = options.refuse_after_leave,
          .forwards_after_last_leave = options.forward_after_last_leave,
          .stop_waits_for_members = options.stop_waits_for_members,
          .balances_bytes = options.balance_bytes,
          .discovers_seeds = static_cast<bool>(options.discover_seeds)};
}

}  // namespace dht::node
