#include "leader/moves/copy_placement.h"

#include <algorithm>
#include <functional>
#include <tuple>

#include "leader/moves/move_inputs.h"

namespace dht::cluster {
namespace {

class CopyPlacer {
 public:
  CopyPlacer(std::span<const ZonedMember> members, std::size_t minimum, RoomSurvey& survey)
      : members_(members), minimum_(minimum), survey_(survey) {}

  void add_missing(CopyPlacement& at, CopyPurpose purpose) {
    while (at.placed.size() < at.planned.size() && purpose_of_next(at) == purpose) {
      const NodeId receiver = find_receiver(at, purpose);
      if (!receiver) return;
      add(at, receiver);
    }
  }

  void even_out(CopyPlacement& at, std::map<NodeId, Warning>& too_small) {
    if (at.placed.size() < at.planned.size()) return;
    for (const NodeId node : at.planned) {
      if (contains(at.placed, node)) continue;
      if (fits(at, node, CopyPurpose::rebalance)) {
        add(at, node);
        continue;
      }
      Warning& warning = too_small.try_emplace(node, Warning{Warning::Kind::no_room_for_share, node}).first->second;
      ++warning.count;
      warning.missing_bytes += survey_.size(at.partition);
    }
    const auto dispensability = [&](NodeId node) { return std::pair(!contains(at.planned, node), in_zone(at, node)); };
    while (at.placed.size() > at.planned.size())
      std::erase(at.placed,
                 NodeId(*std::ranges::max_element(at.placed.rbegin(), at.placed.rend(), {}, dispensability)));
  }

 private:
  CopyPurpose purpose_of_next(const CopyPlacement& at) const {
    if (at.placed.size() < minimum_) return CopyPurpose::rescue;
    return at.placed.size() < at.present.size() + at.lost ? CopyPurpose::repair : CopyPurpose::rebalance;
  }

  bool fits(const CopyPlacement& at, NodeId node, CopyPurpose purpose) const {
    return survey_.size(at.partition) <= survey_.room(node, purpose) && !contains(at.placed, node);
  }

  /// Counts the placed copies in the zone of `member`.
  std::ptrdiff_t in_zone(const CopyPlacement& at, NodeId member) const {
    const auto zone_of = [this](NodeId node) {
      return std::ranges::lower_bound(members_, node, {}, &ZonedMember::id)->zone;
    };
    return std::ranges::count(at.placed, zone_of(member), zone_of);
  }

  NodeId find_receiver(const CopyPlacement& at, CopyPurpose purpose) const {
    for (const NodeId node : at.planned) {
      if (fits(at, node, CopyPurpose::rebalance)) return node;
    }
    const auto drawbacks = [&](NodeId node) {
      const CopyPurpose level = *std::ranges::find_if(kCopyPurposes, [&](auto one) { return fits(at, node, one); });
      return std::tuple(level == CopyPurpose::rescue, in_zone(at, node), level, ~survey_.room(node, level));
    };
    NodeId best;
    for (const ZonedMember& member : members_) {
      if (fits(at, member.id, purpose) && (!best || drawbacks(member.id) < drawbacks(best))) best = member.id;
    }
    return best;
  }

  void add(CopyPlacement& at, NodeId node) {
    survey_.reserve(node, survey_.size(at.partition));
    at.placed.push_back(node);
  }

  std::span<const ZonedMember> members_;
  std::size_t minimum_;
  RoomSurvey& survey_;
};

}  // namespace

std::map<NodeId, Warning> place_copies(std::span<CopyPlacement> placements, std::span<const ZonedMember> members,
                                       std::size_t minimum, RoomSurvey& survey) {
  // A large copy comes first, because small ones can still fill the gaps.
  std::vector<CopyPlacement*> by_size;
  for (CopyPlacement& at : placements) {
    at.placed = at.present;
    by_size.push_back(&at);
  }
  std::ranges::stable_sort(by_size, std::greater(),
                           [&](const CopyPlacement* at) { return survey.size(at->partition); });
  CopyPlacer placer(members, minimum, survey);
  for (const CopyPurpose purpose : {CopyPurpose::rescue, CopyPurpose::repair, CopyPurpose::rebalance}) {
    for (CopyPlacement* at : by_size)
      placer.add_missing(*at, purpose);
  }
  std::map<NodeId, Warning> too_small;
  for (CopyPlacement& at : placements)
    placer.even_out(at, too_small);
  return too_small;
}

}  // namespace dht::cluster
