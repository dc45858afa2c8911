#include <algorithm>
#include <functional>
#include <vector>

#include <dht/plan.h>

namespace dht {

RoomEstimate missing_room(std::span<const SizedPartition> partitions, std::vector<MemberRoom> members,
                          std::size_t copies) {
  std::ranges::sort(members, {}, &MemberRoom::id);
  const auto stays = [&](NodeId node) { return std::ranges::binary_search(members, node, {}, &MemberRoom::id); };
  std::vector<std::pair<const SizedPartition*, std::size_t>> lacking;
  const std::size_t wanted = std::min(copies, members.size());
  for (const SizedPartition& partition : partitions) {
    const auto kept = static_cast<std::size_t>(std::ranges::count_if(partition.holders, stays));
    if (kept < wanted) lacking.emplace_back(&partition, wanted - kept);
  }
  std::ranges::stable_sort(lacking, std::greater(), [](const auto& item) { return item.first->bytes; });

  // The largest copy goes first, to the member with the most room.
  RoomEstimate estimate;
  std::ranges::make_heap(members, {}, &MemberRoom::bytes);
  for (auto [partition, count] : lacking) {
    estimate.needed_bytes += count * partition->bytes;
    auto end = members.end();
    while (count > 0 && end != members.begin() && members.front().bytes >= partition->bytes) {
      std::ranges::pop_heap(members.begin(), end--, {}, &MemberRoom::bytes);
      if (std::ranges::contains(partition->holders, end->id)) continue;
      end->bytes -= partition->bytes;
      --count;
    }
    while (end != members.end())
      std::ranges::push_heap(members.begin(), ++end, {}, &MemberRoom::bytes);
    estimate.missing_bytes += count * partition->bytes;
  }
  return estimate;
}

}  // namespace dht
