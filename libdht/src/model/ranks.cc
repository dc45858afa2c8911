#include "model/ranks.h"

#include <unordered_set>

#include "base/crc32c.h"
#include "base/hash.h"

namespace dht::base {

RankRange ranks_between(std::size_t members, std::int64_t first, std::int64_t last) noexcept {
  const auto size = static_cast<std::int64_t>(members);
  first = std::max<std::int64_t>(first < 0 ? first + size : first, 0);
  last = std::min(last < 0 ? last + size : last, size - 1);
  return first > last ? RankRange{} : RankRange{static_cast<std::size_t>(first), static_cast<std::size_t>(last) + 1};
}

void sort_by_score(std::span<Element> members) {
  std::ranges::sort(members, {}, [](const Element& one) { return std::pair(decode_score(one.value), one.name); });
}

std::vector<std::size_t> random_ranks(std::size_t size, std::uint64_t count, std::string_view seed) {
  constexpr std::size_t kSparseFactor = 16;
  std::uint64_t state = crc32c(seed);
  count = std::min<std::uint64_t>(count, size);
  std::vector<std::size_t> ranks;
  if (count > size / kSparseFactor && count > 1) {
    // Selection sampling: Knuth, The Art of Computer Programming, 3.4.2, algorithm S.
    for (std::size_t rank = 0; ranks.size() < count; ++rank) {
      if (split_mix(state) % (size - rank) < count - ranks.size()) ranks.push_back(rank);
    }
    return ranks;
  }
  // Floyd's algorithm: Bentley, "A Sample of Brilliance", 1987.
  std::unordered_set<std::size_t> drawn;
  for (std::size_t last = size - count; last < size; ++last) {
    const std::size_t rank = split_mix(state) % (last + 1);
    ranks.push_back(drawn.contains(rank) ? last : rank);
    drawn.insert(ranks.back());
  }
  std::ranges::sort(ranks);
  return ranks;
}

}  // namespace dht::base
