#include "leader/health/broken_links.h"

#include "map/node_roles.h"

namespace dht::cluster {

void BrokenLinks::update(const LeaderContext& at) {
  const std::map<Ends, Report> before = std::exchange(reports_, {});
  links_.clear();
  for (const auto& [node, member] : at.members.all()) {
    for (Symptom symptom : member.report.symptoms) {
      symptom.node = node;
      if (!symptom.is_of_link() || symptom.peer == node) continue;
      if (!at.is_in_contact(node) || !at.is_in_contact(symptom.peer)) continue;
      const Ends ends{node, symptom.peer};
      const auto known = before.find(ends);
      Report& report = reports_[ends] = known != before.end() ? known->second : Report{.since = at.now};
      // Confirm the report of a member that is down at once. Otherwise the member would return first.
      const bool is_down_anyway = is_down(*at.map, node);
      // A report follows half a lease of silence.
      const Instant silent_since = report.since - lease_ / (is_down_anyway ? 2 : 4);
      const Instant peer_heard_at = at.grants.heard_at(symptom.peer);
      if (!report.peer_heard_at && peer_heard_at > silent_since) report.peer_heard_at = peer_heard_at;
      if (!report.peer_heard_at) continue;
      const bool is_confirmed = is_down_anyway || (at.now - report.since >= lease_ / 4 &&
                                                   at.grants.heard_at(node) >= *report.peer_heard_at + lease_ / 8);
      links_.push_back({symptom, is_confirmed});
    }
  }
}

const BrokenLinks::Report* BrokenLinks::find(const Ends& ends) const {
  const auto found = reports_.find(ends);
  return found != reports_.end() && found->second.peer_heard_at ? &found->second : nullptr;
}

bool BrokenLinks::is_broken(NodeId one, NodeId other) const {
  return find({one, other}) != nullptr || find({other, one}) != nullptr;
}

bool BrokenLinks::is_undecided(NodeId one, NodeId other, Instant now) const {
  const auto is_new = [&](const Report* report) { return report != nullptr && now - report->since < 2 * lease_; };
  return is_new(find({one, other})) || is_new(find({other, one}));
}

}  // namespace dht::cluster
