#include "storage/filtered_scan.h"

#include <algorithm>
#include <string>

namespace dht::storage {

ScanChunk filtered_scan(const Index& index, ScanCursor from, std::size_t max_bytes, const ScanFilter& filter) {
  // An entry without its value counts as much as a small one, so that a short page needs only a short scan.
  constexpr std::size_t kLeastValueBytes = 128;
  ScanChunk chunk;
  std::size_t bytes = 0;
  Function<bool(const Record&)> collect = [&](const Record& record) {
    bytes += record.key().size();
    if (record.key().starts_with(filter.prefix)) {
      chunk.entries.push_back({std::string(record.key()), filter.with_values ? entry_of(record) : version_of(record),
                               index.position_of(record)});
      bytes += filter.with_values ? record.value().size() : std::min(record.value().size(), kLeastValueBytes);
    } else {
      ++chunk.skipped;
    }
    return bytes < max_bytes;
  };
  chunk.next = index.scan(from, collect);
  return chunk;
}

}  // namespace dht::storage
