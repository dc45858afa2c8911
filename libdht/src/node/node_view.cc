// Node::Impl: passes a new MembershipView on to the parts that depend on it.

#include <algorithm>
#include <cstdint>
#include <set>

#include "node/node_impl.h"

namespace dht {

void Node::Impl::on_view(const MembershipView& view) {
  view_.disk_allowance = view.disk_allowance;
  view_.stops.draining = view.draining;
  view_.excluded.clear();
  for (const Symptom& symptom : view.symptoms) {
    if (symptom.kind == Symptom::Kind::excluded) view_.excluded.insert(symptom.node);
  }
  is_excluded_ = view_.excluded.contains(id_);
  if (view.is_misplaced) standing_.set_holding(view.holds_requests);
  if (view.is_misplaced != standing_.is_misplaced()) {
    standing_.set_misplaced(view.is_misplaced);
    end_listening_if_due();
    placement_.wake();
  }
  update_broker();
  // Until the repair, no failover brings these keys into the reach of an excluded member.
  std::set<NodeId> cut_off;
  for (const Symptom& symptom : view.symptoms) {
    if (is_excluded_ && symptom.is_of_link() && symptom.involves(id_))
      cut_off.insert(symptom.node == id_ ? symptom.peer : symptom.node);
  }
  current()->forwarder().set_cut_off_peers(cut_off);
  const std::uint64_t pace = node::write_bytes_per_s(std::max(view.write_pressure, parts_.storage->write_pressure()));
  admission_.pace_writes(pace);
  copies_.set_pace(pace);
  current()->suspects().on_view(view);
  scrubber_.on_view(view);
  memory_.set_view(view, map()->nodes.size());
  if (!memory_.parts_of_members().empty()) wake_eviction();
}

}  // namespace dht
