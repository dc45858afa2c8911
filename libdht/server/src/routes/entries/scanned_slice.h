// ScannedSlice: a part of a collection as a flat form, from a query that scans. Exports and batches send such parts.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>
#include <string>

#include "model/collection_query.h"

namespace dhtd {

struct ScannedSlice {
  dht::ValueType type = dht::ValueType::string;
  std::string elements{};  ///< empty if there is none
  std::uint64_t next = 0;  ///< the next cursor, or zero at the end
};

dht::base::CollectionQuery scan_query(std::uint64_t cursor, std::uint64_t elements);
ScannedSlice scanned_slice_in(const dht::StepResult& read, const dht::base::CollectionQuery& query);

}  // namespace dhtd
