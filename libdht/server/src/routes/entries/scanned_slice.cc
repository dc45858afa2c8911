#include "routes/entries/scanned_slice.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

namespace dhtd {
namespace {

/// A scan has the order of checksums, but the flat form of a sorted set needs that of scores.
std::string ordered_by_score(std::string_view scanned) {
  constexpr dht::ValueType kType = dht::ValueType::sorted_set;
  std::vector<dht::base::Element> members;
  dht::base::walk_items(dht::base::checked_items(scanned, kType).value_or(""), kType,
                        [&members](const dht::base::Element& member) { members.push_back(member); });
  std::ranges::sort(members, {}, [](const dht::base::Element& member) {
    return std::pair(dht::base::decode_score(member.value), member.name);
  });
  dht::base::CollectionWriter ordered(kType, scanned.size());
  for (const dht::base::Element& member : members)
    ordered.add_items(member.bytes);
  return std::move(ordered).finish().value_or("");
}

}  // namespace

dht::base::CollectionQuery scan_query(std::uint64_t cursor, std::uint64_t elements) {
  return {.kind = dht::base::CollectionQuery::Kind::scan,
          .first = static_cast<std::int64_t>(cursor),
          .limit = elements,
          .text = "*"};
}

ScannedSlice scanned_slice_in(const dht::StepResult& read, const dht::base::CollectionQuery& query) {
  dht::base::Excerpt excerpt = dht::base::excerpt_in(read, query);
  if (excerpt.type == dht::ValueType::sorted_set) excerpt.elements = ordered_by_score(excerpt.elements);
  return {excerpt.type, std::move(excerpt.elements), excerpt.number};
}

}  // namespace dhtd
