#include "membership/context/member_context.h"

#include <algorithm>
#include <utility>

#include <dht/partitioner.h>

#include "base/random_id.h"
#include "lease/rules.h"
#include "map/copy_rules.h"
#include "wire/handshake.h"

namespace dht::cluster {
namespace {

ClusterMapPtr founded(const MemberOptions& options, bool is_durable, Scheduler& scheduler) {
  const auto cluster = base::random_id<ClusterId>(scheduler);
  ClusterSettings settings;
  settings.scan_seed = scheduler.random();
  const std::size_t nodes = std::max<std::size_t>(options.expect, options.join.size());
  settings.partitions = options.requested.partitions.value_or(default_partition_count(nodes));
  const std::uint32_t minimum = options.requested.min_copies.value_or(1);
  if (options.default_lease) settings.lease_ms = static_cast<std::uint32_t>(options.default_lease->count());
  settings.lease_ms = options.requested.lease_ms.value_or(settings.lease_ms);
  settings.when_full = options.requested.when_full.value_or(settings.when_full);
  settings.replicas = options.requested.replicas.value_or(default_replicas(minimum, settings.when_full));
  if (!options.requested.partitioner.empty()) settings.partitioner = options.requested.partitioner;
  ClusterMap map = found_cluster(cluster, settings, options.id, options.name, options.address, is_durable);
  // Nobody uses the cluster of a node with seeds, and that node may have to join a cluster of any version.
  map.least_protocol = options.join.empty() ? options.allowed_protocol() : kTransactionsProtocol;
  set_first_minimum(map, options.requested.min_copies);
  // The node serves before its first heartbeat has told the metadata.
  NodeRecord self = map.nodes[0];
  self.metadata = options.metadata;
  map.nodes = std::vector<NodeRecord>{std::move(self)};
  return std::make_shared<const ClusterMap>(std::move(map));
}

}  // namespace

MemberContext::MemberContext(MemberOptions options, Scheduler& scheduler)
    : options_(std::move(options)),
      scheduler_(scheduler),
      map_(has_past() ? options_.past->map : founded(options_, is_durable(), scheduler)) {}

void MemberContext::set_map(ClusterMapPtr map) {
  std::lock_guard lock(map_mutex_);
  map_ = std::move(map);
}

ClusterMapPtr MemberContext::map() const {
  std::lock_guard lock(map_mutex_);
  return map_;
}

Duration MemberContext::lease() const { return lease::length_of(map()->settings); }

bool MemberContext::names_former_process(const ClusterMap& map) const {
  if (!has_past() || map.leader != id()) return false;
  const StoredMembership& past = *options_.past;
  const std::uint64_t accepted = past.voter.map ? past.voter.map->leader_term : 0;
  return map.cluster == past.map->cluster && map.leader_term <= std::max(past.map->leader_term, accepted);
}

wire::Call MemberContext::make_call(wire::CallKind kind) const {
  wire::Call call;
  call.kind = kind;
  call.node = {.id = options_.id,
               .name = options_.name,
               .address = options_.address,
               .state = NodeState::joining,
               .is_durable = is_durable(),
               .metadata = options_.metadata,
               .zone = options_.zone};
  call.wall_ms = scheduler_.wall_ms();
  call.protocol = wire::kProtocolVersion;
  call.keeps_protocol = options_.keeps_protocol;
  call.skips_syncs = skips_syncs();
  return call;
}

wire::Call MemberContext::make_join_call(bool brings_entries) const {
  wire::Call call = make_call(wire::CallKind::join);
  call.requested = options_.requested;
  if (!brings_entries) call.wall_ms = 0;
  return call;
}

Duration MemberContext::jittered(Duration about) {
  const auto span = static_cast<std::uint64_t>(about.count()) + 1;
  return about / 2 + Duration(static_cast<Duration::rep>(scheduler_.random() % span));
}

void MemberContext::later(Duration delay, Function<void()> task) {
  const std::uint64_t number = ++last_task_;
  delayed_[number] = scheduler_.call_later(delay, [this, number, task = std::move(task)]() mutable {
    // Move the task out first: erasing the timer destroys this lambda with its captures.
    auto due = std::move(task);
    delayed_.erase(number);
    due();
  });
}

Task<> MemberContext::sleep(Duration time) {
  Task<> over;
  later(time, over.handler());
  return over;
}

void MemberContext::log(LogLevel level, std::string_view line) const {
  if (options_.log) options_.log(level, line);
}

}  // namespace dht::cluster
