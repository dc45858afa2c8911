// The commands by which a client of Redis Cluster learns where the slots are. Only the cluster view answers them.

#include <algorithm>
#include <memory>

#include <fmt/format.h>

#include "redis/command_table.h"

namespace dhtd::redis {
namespace {

void require_cluster_view(const CommandCall& call) {
  if (call.client.view != View::cluster) throw CommandError("ERR This instance has cluster support disabled");
}

std::shared_ptr<const SlotMap> slot_map(const CommandCall& call) {
  require_cluster_view(call);
  return call.service.cluster.current();
}

void cluster_slots(const CommandCall& call, ReplyWriter& out) {
  out.raw(slot_map(call)->slots_reply(call.client.version));
}

void cluster_nodes(const CommandCall& call, ReplyWriter& out) { out.verbatim(slot_map(call)->nodes_text()); }

void cluster_shards(const CommandCall& call, ReplyWriter& out) {
  const auto slots = slot_map(call);
  out.array(slots->owners().size());
  for (const SlotOwner& owner : slots->owners()) {
    out.map(2).bulk("slots").array(2 * owner.ranges.size());
    for (const auto& [first, last] : owner.ranges)
      out.integer(first).integer(last);
    out.bulk("nodes").array(1).map(7);
    out.bulk("id").bulk(owner.id);
    out.bulk("port").integer(owner.port);
    out.bulk("ip").bulk(owner.host);
    out.bulk("endpoint").bulk(owner.host);
    out.bulk("role").bulk("master");
    out.bulk("replication-offset").integer(0);
    out.bulk("health").bulk("online");
  }
}

void cluster_info(const CommandCall& call, ReplyWriter& out) {
  const auto slots = slot_map(call);
  const dht::NodeStatus status = call.service.admin.status();
  const std::uint32_t unserved = status.unserved * (dht::kHashSlots / slots->map()->settings.partitions);
  const auto with_slots =
      std::ranges::count_if(slots->owners(), [](const SlotOwner& owner) { return !owner.ranges.empty(); });
  out.verbatim(fmt::format(
      "cluster_state:{0}\r\ncluster_slots_assigned:{1}\r\ncluster_slots_ok:{2}\r\ncluster_slots_pfail:0\r\n"
      "cluster_slots_fail:{3}\r\ncluster_known_nodes:{4}\r\ncluster_size:{5}\r\ncluster_current_epoch:{6}\r\n"
      "cluster_my_epoch:{6}\r\n",
      status.ready ? "ok" : "fail", dht::kHashSlots, dht::kHashSlots - unserved, unserved, slots->owners().size(),
      with_slots, slots->map()->revision));
}

void cluster_keyslot(const CommandCall& call, ReplyWriter& out) {
  require_cluster_view(call);
  out.integer(dht::hash_slot(call[2]));
}

void cluster_myid(const CommandCall& call, ReplyWriter& out) {
  require_cluster_view(call);
  out.bulk(redis_id_of(call.service.admin.id()));
}

/// ASKING, READONLY and READWRITE change nothing: every node takes every command, and the primary carries it out.
void accept_routing_mode(const CommandCall& call, ReplyWriter& out) {
  require_cluster_view(call);
  out.ok();
}

constexpr Command kClusterCommands[] = {
    {.name = "asking", .arity = 1, .answer = accept_routing_mode},
    {.name = "cluster", .arity = -2},
    {.name = "cluster|info", .arity = 2, .answer = cluster_info},
    {.name = "cluster|keyslot", .arity = 3, .answer = cluster_keyslot},
    {.name = "cluster|myid", .arity = 2, .answer = cluster_myid},
    {.name = "cluster|nodes", .arity = 2, .answer = cluster_nodes, .lists_slot_owners = true},
    {.name = "cluster|shards", .arity = 2, .answer = cluster_shards, .lists_slot_owners = true},
    {.name = "cluster|slots", .arity = 2, .answer = cluster_slots, .lists_slot_owners = true},
    {.name = "readonly", .arity = 1, .answer = accept_routing_mode},
    {.name = "readwrite", .arity = 1, .answer = accept_routing_mode},
};

}  // namespace

std::span<const Command> cluster_commands() { return kClusterCommands; }

}  // namespace dhtd::redis
