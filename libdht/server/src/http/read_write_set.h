// ReadWriteSet: the keys that a request reads or writes. Requests of one pipeline run side by side unless the write set
// of one overlaps the read set or the write set of the other.
//
// Running one request at a time would cost a round trip for each. Keys are compared by a hash, without their database,
// because a collision only makes a request wait. A request without a key in its path, such as a batch, counts for all
// keys. So does a write whose conditions need a read first.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>

namespace dhtd::http {

struct ReadWriteSet {
  std::uint32_t key_hash = 0;  ///< zero if the request may concern any key
  bool writes = false;         ///< true: the key is in the write set; false: in the read set
  bool is_endless = false;     ///< a wait or a watch, which a later request may be meant to end

  bool must_follow(const ReadWriteSet& earlier) const noexcept {
    const bool share_key = key_hash == earlier.key_hash || key_hash == 0 || earlier.key_hash == 0;
    return share_key && (writes || earlier.writes) && !earlier.is_endless;
  }
};

/// Bloom filters of the read sets and the write sets, which spare most requests the comparison with each earlier one.
class ConflictFilter {
 public:
  /// Returns false if the request follows none of those that were added before.
  bool add(const ReadWriteSet& keys) noexcept {
    const std::uint64_t bits = keys.key_hash == 0 ? UINT64_MAX : std::uint64_t{1} << (keys.key_hash >> 26U);
    const bool may_follow = (bits & (keys.writes ? read_or_written_ : written_)) != 0;
    read_or_written_ |= bits;
    if (keys.writes) written_ |= bits;
    return may_follow;
  }

 private:
  std::uint64_t read_or_written_ = 0;
  std::uint64_t written_ = 0;
};

}  // namespace dhtd::http
