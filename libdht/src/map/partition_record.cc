#include "map/partition_record.h"

namespace dht::wire {

bool take_record(std::string_view& bytes, const SharedList<NodeRecord>& nodes, PartitionRecord& record) {
  const auto take_below = [&](std::uint64_t limit, std::uint64_t& value) {
    return take_varint(bytes, value) && value < limit;
  };
  const auto take_node = [&](NodeId& id) {
    std::uint64_t index = 0;
    if (!take_below(nodes.size(), index)) return false;
    id = nodes[static_cast<std::size_t>(index)].id;
    return true;
  };
  const auto take_size = [&](auto& list) {
    std::uint64_t size = 0;
    if (!take_below(std::min(nodes.size(), bytes.size()), size)) return false;
    list.resize(static_cast<std::size_t>(size));
    return true;
  };
  const auto take_learner = [&](LearnerRecord& learner) {
    std::uint64_t has_old_copy = 0;
    if (!take_node(learner.node) || !take_varint(bytes, learner.since) || !take_below(2, has_old_copy)) return false;
    learner.has_old_copy = has_old_copy != 0;
    return true;
  };

  std::uint64_t with_primary = 0;
  std::uint64_t since_empty = 0;
  if (!take_varint(bytes, record.epoch) || !take_below(record.epoch, with_primary)) return false;
  record.primary_term = record.epoch - with_primary;
  if (!take_below(record.primary_term, since_empty)) return false;
  record.empty_from = record.primary_term - since_empty;
  return take_varint(bytes, record.floor) && take_node(record.primary) && take_size(record.backups) &&
         std::ranges::all_of(record.backups, take_node) && take_size(record.learners) &&
         std::ranges::all_of(record.learners, take_learner);
}

}  // namespace dht::wire
