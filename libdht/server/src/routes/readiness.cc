#include "routes/readiness.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "admin/diagnosis.h"

namespace dhtd {
namespace {

/// The number of partitions of which only this node has a current copy.
std::uint32_t only_copies(const dht::NodeStatus& status) {
  const auto self = std::ranges::find(status.members, status.id, &dht::MemberStatus::id);
  return self == status.members.end() ? 0 : self->only_copy;
}

std::string why_needed_for_minimum(std::size_t partitions, const dht::ClusterMap& map) {
  return fmt::format(
      "Without this node, {} partitions have fewer copies than the minimum of {}, and are not served. Add a member "
      "first.",
      partitions, map.copies.minimum);
}

/// True if a majority of `voters` is left without the node `self`.
bool has_majority_without(const std::vector<dht::NodeId>& voters, dht::NodeId self) {
  return voters.size() > 2 || std::ranges::count(voters, self) == 0;
}

/// For a node that all symptoms involve. Stopping such a node is how an operator begins the repair, so missing copies
/// do not forbid it. The map decides, because a node without a lease counts no member as alive.
std::string why_sick_node_is_needed(const dht::NodeStatus& status) {
  const dht::ClusterMap& map = *status.map;
  const dht::NodeRecord* self = map.find(status.id);
  const bool is_marked_down = self != nullptr && self->state == dht::NodeState::down;
  if (!status.holds_lease && !(status.has_leader && is_marked_down))
    return "This node holds no lease, so it cannot tell whether the other members need it.";
  for (const dht::MemberStatus& member : status.members) {
    if (member.id == status.id || member.is_dispensable) continue;
    if (member.state != dht::NodeState::active)
      return fmt::format("\"{}\" is {}.", member.name, to_string(member.state));
    if (status.holds_lease && !member.lease) return fmt::format("\"{}\" is not answering.", member.name);
  }
  const auto last_copies = std::ranges::count_if(map.partitions, [&](const dht::PartitionRecord& partition) {
    return partition.primary == status.id && partition.backups.empty();
  });
  if (last_copies > 0) return fmt::format("Only this node has a copy of {} partitions.", last_copies);
  const auto at_minimum = std::ranges::count_if(map.partitions, [&](const dht::PartitionRecord& partition) {
    return partition.is_held_by(status.id) && partition.holders() <= map.copies.minimum;
  });
  if (at_minimum > 0) return why_needed_for_minimum(static_cast<std::size_t>(at_minimum), map);
  if (!has_majority_without(map.voters, status.id) || !has_majority_without(map.next_voters, status.id))
    return "The other voters are no majority without this node.";
  return {};
}

/// `status` must have a symptom.
std::string why_symptoms_forbid_stop(const dht::NodeStatus& status) {
  for (const dht::Symptom& symptom : status.symptoms) {
    if (!status.map || !symptom.involves(status.id))
      return symptom_message(status, symptom) + ". Repair this fault first.";
  }
  const std::string need = why_sick_node_is_needed(status);
  return need.empty() ? need : symptom_message(status, status.symptoms.front()) + ". " + need;
}

/// Returns the message that names an excluded member with a copy of the partition; empty if there is no such member.
std::string why_holder_is_excluded(const dht::NodeStatus& status, const dht::PartitionRecord& partition) {
  for (const dht::Symptom& symptom : status.symptoms) {
    if (symptom.kind != dht::Symptom::Kind::excluded || !partition.is_held_by(symptom.node)) continue;
    return fmt::format(
        "The request was not carried out and may be sent again: no member that serves has a copy of this key. {}. "
        "Keep that member running, because it has a copy.",
        symptom_message(status, symptom));
  }
  return {};
}

std::string advise_on_down_member(const dht::NodeStatus& status, const dht::MemberStatus& member) {
  if (std::string fork = why_forked(status, member.id); !fork.empty()) return fork;
  const dht::NodeRecord* record = status.map ? status.map->find(member.id) : nullptr;
  const bool was_in_memory = record != nullptr && !record->is_durable;
  if (was_in_memory) {
    return fmt::format(
        "\"{0}\" is down, and had its entries in memory: remove it (POST /dht/forget?name={0}) if its "
        "process has ended.",
        member.name);
  }
  return fmt::format("\"{0}\" is down: start it, or remove it (POST /dht/forget?name={0}) if it is lost for good.",
                     member.name);
}

/// Nullopt if the usual rules decide. They count a damaged copy as a whole one, so they hold only when the damaged
/// members have no copies left.
std::optional<std::string> why_copy_faults_forbid_stop(const dht::NodeStatus& status) {
  using enum dht::CopyFault::Kind;
  std::optional<std::string> reason;
  for (const dht::CopyFault& fault : status.copy_faults) {
    const bool forbids = fault.kind != different && fault.stage != dht::CopyFault::Stage::replaceable;
    if (fault.kind == damaged && fault.node == status.id) return forbids ? dht::describe(fault, *status.map) : "";
    const auto is_held = [&fault](const dht::PartitionRecord& record) { return record.is_held_by(fault.node); };
    const bool holds_copies = fault.kind == damaged && std::ranges::any_of(status.map->partitions, is_held);
    if ((forbids || holds_copies) && !reason) reason = dht::describe(fault, *status.map);
  }
  return reason;
}

}  // namespace

dht::NodeStatus current_status(const ClusterAdmin& admin, const SharedServiceState& state) {
  dht::NodeStatus status = admin.status();
  status.ready = status.ready && state.load(std::memory_order_acquire) == ServiceState::serving;
  return status;
}

std::string why_not_ready(const ClusterAdmin& admin, const SharedServiceState& state) {
  if (state.load(std::memory_order_acquire) != ServiceState::serving) {
    return "Not ready: this node is stopping, and hands its data over to the other members.";
  }
  if (admin.is_ready()) return {};
  const dht::NodeStatus status = admin.status();
  if (const std::string cause = refusal_cause(status); !cause.empty()) return "Not ready. " + cause;
  if (status.search && !status.search->summary.empty()) return "Not ready. " + status.search->summary;
  const auto map = admin.map();
  const auto* self = map->find(admin.id());
  if (self == nullptr)
    return "Not ready: this node is in no cluster at the moment. It is joining a cluster, or founding its own.";
  if (self->state == dht::NodeState::leaving) return "Not ready: this node is leaving its cluster.";
  if (self->state == dht::NodeState::down) {
    return "Not ready: the cluster counts this node as down. Requests are refused until the leader has contact with "
           "this node again.";
  }
  return "Not ready. " + describe_lost_majority(*map);
}

std::string why_no_cluster(const ClusterAdmin& admin) {
  const dht::NodeStatus status = admin.status();
  return status.search ? status.search->summary : std::string();
}

std::string describe_risk(const ClusterAdmin& admin) {
  const std::uint32_t alone = only_copies(admin.status());
  if (alone == 0 || admin.map()->replicas() == 1) return {};
  return fmt::format(
      "Only this node has the current copy of {} partitions: keep this node running until other members have a copy.\n",
      alone);
}

std::string why_not_safe_to_stop(const dht::NodeStatus& status) {
  if (!status.outage.empty()) return status.outage;
  if (const auto reason = why_copy_faults_forbid_stop(status)) return *reason;
  if (!status.symptoms.empty()) return why_symptoms_forbid_stop(status);
  if (!status.ready) return "This node is not ready: wait until GET /readyz says ready.";
  const std::string no_room = why_copies_wait(status);
  for (const dht::MemberStatus& member : status.members) {
    if ((member.state == dht::NodeState::active && member.lease) || member.is_dispensable) continue;
    if (member.state == dht::NodeState::down)
      return advise_on_down_member(status, member) + (no_room.empty() ? "" : " " + no_room);
    if (!no_room.empty()) break;
    return fmt::format("\"{}\" is {}: wait until this has ended.", member.name,
                       member.state == dht::NodeState::active ? "not answering" : to_string(member.state));
  }
  if (status.unserved + status.under_replicated > 0) {
    return fmt::format("{} partitions have fewer copies than they should have{}",
                       status.unserved + status.under_replicated,
                       no_room.empty() ? ": wait until they are copied." : ". " + no_room);
  }
  if (status.moving > 0) {
    return fmt::format("{} partitions are moving to other members: wait until they have moved.", status.moving);
  }
  const auto self = std::ranges::find(status.members, status.id, &dht::MemberStatus::id);
  if (status.map && status.map->copies.minimum > 1 && self != status.members.end() && self->needed_for_minimum > 0)
    return why_needed_for_minimum(self->needed_for_minimum, *status.map);
  const std::uint32_t alone = only_copies(status);
  if (alone == 0) return {};
  return fmt::format(
      "Only this node has a copy of {} partitions: requests for them are refused while this node is stopped. More "
      "members, and two copies or more (--replicas), avoid this.",
      alone);
}

std::string why_refused(const ClusterAdmin& admin) {
  const std::string cause = refusal_cause(admin);
  return cause.empty() ? cause : "The request was not carried out, because this node is not ready. " + cause;
}

std::string why_copy_fails(const ClusterAdmin& admin, std::optional<dht::PartitionId> partition) {
  const auto status = admin.recent_status();
  for (const dht::CopyFault& fault : status->copy_faults) {
    if (fault.kind != dht::CopyFault::Kind::suspect && fault.stage != dht::CopyFault::Stage::last_copy) continue;
    if (!partition || fault.count > fault.partitions.size() || std::ranges::count(fault.partitions, *partition) > 0)
      return "The request was not carried out. " + dht::describe(fault, *status->map);
  }
  return {};
}

std::string why_not_applied(const ClusterAdmin& admin, KeyGroup group) {
  constexpr const char* kNoPrimary =
      "The request was not carried out and may be sent again: no primary took it in time.";
  if (std::string message = why_refused(admin); !message.empty()) return message;
  const bool ready = admin.is_ready();
  const auto map = admin.map();
  const auto* self = map->find(admin.id());
  if (!ready && self != nullptr && self->state == dht::NodeState::active) {
    return "The request was not carried out: this node holds no lease, because it has no contact with a majority of "
           "the voters. No entry is lost. Send the request to another member, or again when GET /readyz says ready.";
  }
  const dht::PartitionId number = partition_of(group, admin, *map);
  if (number >= map->partitions.size()) return kNoPrimary;
  if (std::string message = why_copy_fails(admin, number); !message.empty()) return message;
  const dht::PartitionRecord& partition = map->partitions.at(number);
  const dht::NodeRecord& holder = *map->find(partition.primary);
  if (holder.state != dht::NodeState::down && map->is_short(partition)) {
    const std::string no_room = why_copies_wait(*admin.recent_status());
    return fmt::format(
        "The request was not carried out and may be sent again: this key has fewer copies than the minimum of {} "
        "({}). It is served again when another member has a copy. Start any members that are down, and keep \"{}\" "
        "running.{}",
        map->copies.minimum, map->copies.is_automatic ? "automatic" : "--min-copies", holder.name,
        no_room.empty() ? "" : " " + no_room);
  }
  if (holder.state != dht::NodeState::down) {
    const std::optional<dht::base::OldIntent> intent = admin.intents().of_slot(slot_of_group(group), *map);
    if (!intent) return kNoPrimary;
    return "The request was not carried out and may be sent again: a key of its hash slot is locked. " +
           describe_intent(*intent, *map);
  }
  if (const std::string fork = why_forked(*admin.recent_status(), holder.id); !fork.empty())
    return "The request was not carried out: no running member has a copy of this key. " + fork;
  if (std::string message = why_holder_is_excluded(*admin.recent_status(), partition); !message.empty()) return message;
  if (!partition.backups.empty()) {
    return fmt::format(
        "The request was not carried out: no member that has a copy of this key answers. Start \"{}\" ({}) or another "
        "of these members, and the key is served again. If all of them are lost for good, remove them: POST "
        "/dht/forget?name=NAME,NAME. Entries that have no other copy are then lost.",
        holder.name, to_string(holder.address));
  }
  return fmt::format(
      "The request was not carried out: the only copy of this key is at member \"{}\" ({}), which does not answer. {}",
      holder.name, to_string(holder.address),
      holder.is_durable ? "Start that member, and the key is served again. If the member is lost for good, remove it: "
                          "POST /dht/forget?name=NAME. Entries that have no other copy are then lost."
                        : "The copy is in memory, so it is lost if the process of that member has ended. Then remove "
                          "the member: POST /dht/forget?name=NAME.");
}

}  // namespace dhtd
