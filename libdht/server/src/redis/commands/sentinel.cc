// SENTINEL, as far as clients use it to find a master. See sentinel_port.h, and sentinel.h for the other ports.

#include <string>
#include <utility>

#include "redis/command_table.h"
#include "redis/topology/sentinel_port.h"

namespace dhtd::redis {
namespace {

bool is_on_sentinel_port(const CommandCall& call) noexcept { return call.client.view == View::sentinel; }

void note_master_name(const CommandCall& call) {
  is_on_sentinel_port(call) ? call.service.sentinel_port->note_name(call[2]) : call.service.sentinel.note_name(call[2]);
}

std::vector<dht::NodeRecord> other_sentinels(const CommandCall& call) {
  return is_on_sentinel_port(call) ? call.service.sentinel_port->other_sentinels()
                                   : call.service.sentinel.other_members();
}

/// LOADING makes redis-py ask the next Sentinel, and any other error ends its search.
dht::NodeRecord named_master(const CommandCall& call) {
  if (is_on_sentinel_port(call)) return call.service.sentinel_port->master();
  if (std::optional<dht::NodeRecord> master = call.service.sentinel.master()) return *std::move(master);
  throw CommandError(
      "LOADING this node names no master, because it is no member with a lease, or the last one to stop. Ask another "
      "node. GET /readyz on the HTTP port tells more.");
}

/// `further_fields` must follow.
void describe_node(ReplyWriter& out, dht::NodeId id, const dht::Address& address, std::string_view name,
                   std::string_view flags, std::size_t further_fields) {
  out.map(5 + further_fields).bulk("name").bulk(name).bulk("ip").bulk(address.host);
  out.bulk("port").bulk(std::to_string(address.port)).bulk("runid").bulk(redis_id_of(id));
  out.bulk("flags").bulk(flags);
}

void describe_master(const CommandCall& call, ReplyWriter& out, const dht::NodeRecord& master, std::string_view name) {
  describe_node(out, master.id, redis_address_of(master), name, "master", 4);
  out.bulk("role-reported").bulk("master").bulk("num-slaves").bulk("0");
  out.bulk("num-other-sentinels").bulk(std::to_string(other_sentinels(call).size()));
  out.bulk("quorum").bulk("1");
}

void sentinel_address(const CommandCall& call, ReplyWriter& out) {
  const dht::Address address = redis_address_of(named_master(call));
  note_master_name(call);
  out.array(2).bulk(address.host).bulk(std::to_string(address.port));
}

void sentinel_master(const CommandCall& call, ReplyWriter& out) {
  describe_master(call, out, named_master(call), call[2]);
  note_master_name(call);
}

void sentinel_masters(const CommandCall& call, ReplyWriter& out) {
  const dht::NodeRecord master = named_master(call);
  const std::vector<std::string>& names = call.service.sentinel.listed_names();
  out.array(names.size());
  for (const std::string& name : names)
    describe_master(call, out, master, name);
}

/// Clients that prefer a replica then use the master.
void sentinel_replicas(const CommandCall& call, ReplyWriter& out) {
  named_master(call);
  out.array(0);
}

void sentinel_sentinels(const CommandCall& call, ReplyWriter& out) {
  named_master(call);
  const std::vector<dht::NodeRecord> members = other_sentinels(call);
  out.array(members.size());
  for (const dht::NodeRecord& member : members) {
    const dht::Address address =
        is_on_sentinel_port(call) ? sentinel_address_of(member).value() : redis_address_of(member);
    describe_node(out, member.id, address, redis_id_of(member.id), "sentinel", 0);
  }
}

void sentinel_myid(const CommandCall& call, ReplyWriter& out) { out.bulk(redis_id_of(call.service.admin.id())); }

constexpr Command kSentinelCommands[] = {
    {.name = "sentinel", .arity = -2},
    {.name = "sentinel|get-master-addr-by-name", .arity = 3, .answer = sentinel_address},
    {.name = "sentinel|master", .arity = 3, .answer = sentinel_master},
    {.name = "sentinel|masters", .arity = 2, .answer = sentinel_masters},
    {.name = "sentinel|myid", .arity = 2, .answer = sentinel_myid},
    {.name = "sentinel|replicas", .arity = 3, .answer = sentinel_replicas},
    {.name = "sentinel|sentinels", .arity = 3, .answer = sentinel_sentinels},
    {.name = "sentinel|slaves", .arity = 3, .answer = sentinel_replicas},
};

}  // namespace

std::span<const Command> sentinel_commands() { return kSentinelCommands; }

}  // namespace dhtd::redis
