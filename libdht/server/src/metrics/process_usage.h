// ProcessUsage: what this process takes from its machine.
//
// Thread rule: may be called from any thread.
#pragma once

#include <cstdint>

namespace dhtd::metrics {

/// A field is zero if the system does not report the number.
struct ProcessUsage {
  double user_seconds = 0;
  double system_seconds = 0;
  std::uint64_t resident_bytes = 0;
  std::uint64_t virtual_bytes = 0;
  std::uint64_t max_descriptors = 0;

  /// `used_bytes` must not be zero.
  double resident_ratio(std::uint64_t used_bytes) const noexcept {
    return static_cast<double>(resident_bytes) / static_cast<double>(used_bytes);
  }
};

ProcessUsage read_process_usage();
/// Before Linux 6.2 this takes some milliseconds for 10,000 descriptors.
std::uint64_t count_open_descriptors();

}  // namespace dhtd::metrics
