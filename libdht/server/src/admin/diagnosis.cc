#include "admin/diagnosis.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace dhtd {
namespace {

/// Returns the symptom that best explains why this node is not ready; null if none does.
const dht::Symptom* find_own_fault(const dht::NodeStatus& status) {
  using enum dht::Symptom::Kind;
  for (const dht::Symptom::Kind kind : {excluded, slow_disk, small_frames_only, broken_link}) {
    // Without a leader the peers may have crashed. The missing majority is then the better explanation.
    if (kind == broken_link && !status.has_leader) continue;
    for (const dht::Symptom& symptom : status.symptoms) {
      if (symptom.kind == kind && symptom.involves(status.id)) return &symptom;
    }
  }
  return nullptr;
}

}  // namespace

const dht::Symptom* find_symptom(const dht::NodeStatus& status, dht::Symptom::Kind kind, dht::NodeId member) {
  const auto found = std::ranges::find_if(
      status.symptoms, [&](const dht::Symptom& symptom) { return symptom.kind == kind && symptom.node == member; });
  return found == status.symptoms.end() ? nullptr : &*found;
}

std::string symptom_message(const dht::NodeStatus& status, const dht::Symptom& symptom) {
  return status.map ? dht::describe(symptom, *status.map) : dht::describe(symptom, dht::ClusterMap{});
}

const dht::Warning* find_warning(const dht::NodeStatus& status, dht::Warning::Kind kind) {
  const auto found = std::ranges::find(status.warnings, kind, &dht::Warning::kind);
  return found == status.warnings.end() ? nullptr : &*found;
}

std::string why_forked(const dht::NodeStatus& status, dht::NodeId member) {
  const dht::Warning warning{.kind = dht::Warning::Kind::forked_member, .node = member};
  return std::ranges::contains(status.warnings, warning) ? dht::describe(warning, *status.map) : "";
}

bool awaits_replacement(const dht::NodeStatus& status, dht::NodeId member) {
  return std::ranges::any_of(status.copy_faults, [member](const dht::CopyFault& fault) {
    return fault.node == member && fault.replacement_obstacle;
  });
}

bool is_known_to_run(const dht::NodeStatus& status, dht::NodeId member) {
  return find_exclusion(status, member) != nullptr || awaits_replacement(status, member) ||
         !why_forked(status, member).empty();
}

std::string why_copies_wait(const dht::NodeStatus& status) {
  const dht::Warning* warning = find_warning(status, dht::Warning::Kind::no_room_for_copies);
  if (warning == nullptr || status.unserved + status.under_replicated == 0) return {};
  return dht::describe(*warning, *status.map);
}

std::string refusal_cause(const dht::NodeStatus& status) {
  if (!status.outage.empty()) return status.outage;
  const dht::Symptom* fault = status.ready ? nullptr : find_own_fault(status);
  if (fault == nullptr) return {};
  std::string cause = symptom_message(status, *fault) + ".";
  if (!status.has_leader) return cause + " No leader answers this node.";
  if (fault->kind == dht::Symptom::Kind::excluded) cause += " This node returns by itself after the fault has ended.";
  return cause;
}

std::string refusal_cause(const ClusterAdmin& admin) {
  return admin.is_ready() ? std::string() : refusal_cause(*admin.recent_status());
}

bool lacks_majority(const dht::NodeStatus& status) {
  return status.map && !status.search && !status.ready && !status.holds_lease && !status.has_leader &&
         refusal_cause(status).empty();
}

std::string describe_lost_majority(const dht::ClusterMap& map) {
  std::vector<std::string> voters;
  for (const dht::NodeRecord& node : map.nodes) {
    if (map.is_voter(node.id)) voters.push_back(node.name);
  }
  std::ranges::sort(voters);
  return fmt::format(
      "This node has no contact with a majority of the voters, so it holds no lease. Requests are refused until it "
      "reaches {} of these voters: {}. Start the missing voters, or check the network of this node.",
      voters.size() / 2 + 1, fmt::join(voters, ", "));
}

}  // namespace dhtd
