#include "model/scan_order.h"

namespace dht {

ScanCursor scan_position(std::uint64_t scan_seed, std::string_view key) noexcept {
  return base::ScanOrder(scan_seed)(key);
}

}  // namespace dht
