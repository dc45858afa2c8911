// Footprint: what a request reads or changes. Requests of one pipeline run side by side unless their footprints
// overlap.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>

namespace dhtd::http {

struct Footprint {
  std::uint32_t key_hash = 0;  ///< zero if the request may concern any key
  bool changes = false;
  bool is_endless = false;  ///< a wait or a watch, which a later request may be meant to end

  bool must_follow(const Footprint& earlier) const noexcept {
    const bool share_key = key_hash == earlier.key_hash || key_hash == 0 || earlier.key_hash == 0;
    return share_key && (changes || earlier.changes) && !earlier.is_endless;
  }
};

/// A Bloom filter of footprints, which spares most requests the comparison with each earlier one.
class FootprintFilter {
 public:
  /// Returns false if the footprint follows none of those that were added before.
  bool add(const Footprint& footprint) noexcept {
    const std::uint64_t bits = footprint.key_hash == 0 ? UINT64_MAX : std::uint64_t{1} << (footprint.key_hash >> 26U);
    const bool may_follow = (bits & (footprint.changes ? used_ : changed_)) != 0;
    used_ |= bits;
    if (footprint.changes) changed_ |= bits;
    return may_follow;
  }

 private:
  std::uint64_t used_ = 0;
  std::uint64_t changed_ = 0;
};

}  // namespace dhtd::http
