#include "routes/entries/scanned_slice.h"

#include <utility>

namespace dhtd {

dht::base::CollectionQuery scan_query(std::uint64_t cursor, std::uint64_t elements) {
  return {.kind = dht::base::CollectionQuery::Kind::scan,
          .first = static_cast<std::int64_t>(cursor),
          .limit = elements,
          .text = "*"};
}

ScannedSlice scanned_slice_in(const dht::StepResult& read, const dht::base::CollectionQuery& query) {
  dht::base::Excerpt excerpt = dht::base::excerpt_in(read, query);
  return {excerpt.type, std::move(excerpt.elements), excerpt.number};
}

}  // namespace dhtd
