// The records of an Index as the results of a storage.
//
// Thread rule: the index must not change during a call.
#pragma once

#include <cstddef>

#include <dht/storage.h>

#include "storage/index.h"
#include "storage/record.h"

namespace dht::storage {

/// The record's entry without its value.
inline StoredEntry version_of(const Record& record) {
  return {.version = record.version(), .copy_of = record.copy_of(), .expires_at_ms = record.expires_at_ms()};
}

inline StoredEntry entry_of(const Record& record) {
  return {Value(record.value()), record.version(), record.copy_of(), record.expires_at_ms()};
}

/// See `PartitionStorage::scan_filtered`.
ScanChunk filtered_scan(const Index& index, ScanCursor from, std::size_t max_bytes, const ScanFilter& filter);

}  // namespace dht::storage
