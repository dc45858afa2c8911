// PositionHash: gives the positions of keys in the index of a memory storage.
//
// Implementations: `KeyPosition`, the scan order of dht/storage.h; tests have others, whose positions collide.
//
// Thread rule: immutable, usable from any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "model/scan_order.h"

namespace dht::storage {

class PositionHash {
 public:
  virtual ~PositionHash() = default;
  /// The same object always gives equal positions for equal keys. Never returns `kScanEnd`.
  virtual std::uint64_t operator()(std::string_view key) const noexcept = 0;
};

class KeyPosition final : public PositionHash {
 public:
  explicit KeyPosition(std::uint64_t scan_seed) noexcept : order_(scan_seed) {}
  std::uint64_t operator()(std::string_view key) const noexcept override { return order_(key); }

 private:
  base::ScanOrder order_;
};

}  // namespace dht::storage
