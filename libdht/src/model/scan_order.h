// ScanOrder: the order in which all storages scan the entries of a partition: that of a seeded hash of the keys.
//
// The order is part of the formats on disk and between nodes, so it must never change: tests compare it with fixed
// numbers.
//
// Thread rule: immutable, usable from any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include <dht/storage.h>

#include "base/hash.h"

namespace dht::base {

class ScanOrder {
 public:
  explicit ScanOrder(std::uint64_t scan_seed) noexcept : hash_(scan_seed) {}
  /// The place of `key`. The lowest bit is zero, so that no key has the place `kScanEnd`.
  ScanCursor operator()(std::string_view key) const noexcept { return hash_(key) & ~ScanCursor{1}; }

 private:
  SeededHash hash_;
};

}  // namespace dht::base
