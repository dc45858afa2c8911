// ReadWriteSet: the keys that a request reads or writes. Reads of one pipeline run side by side, and the WriteQueue
// orders writes of different keys. All other requests wait for each other.
//
// Keys are compared by a hash, without their database, because a collision only makes a request wait. A request without
// a key in its path, such as a batch, counts for all keys. So does a write whose conditions need a read first.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>

namespace dhtd::http {

struct ReadWriteSet {
  std::uint32_t key_hash = 0;  ///< zero if the request may concern any key
  bool writes = false;         ///< true: the key is in the write set; false: in the read set
  bool is_endless = false;     ///< a wait or a watch, which a later request may be meant to end
  bool is_ordered = false;     ///< a write in flight: see base::Flow::is_write_ordered

  bool must_follow(const ReadWriteSet& earlier) const noexcept {
    if (earlier.is_endless || (!writes && !earlier.writes)) return false;
    const bool share_key = key_hash == earlier.key_hash || key_hash == 0 || earlier.key_hash == 0;
    return share_key || (writes != earlier.writes && !earlier.is_ordered);
  }
};

/// A Bloom filter of the write sets, which spares most requests the comparison with each earlier one.
class ConflictFilter {
 public:
  /// Returns false if the request follows none of those that were added before.
  bool add(const ReadWriteSet& keys) noexcept {
    if (!keys.writes) {
      has_read_ = true;
      return written_ != 0;
    }
    const std::uint64_t bits = keys.key_hash == 0 ? UINT64_MAX : std::uint64_t{1} << (keys.key_hash >> 26U);
    const bool may_follow = has_read_ || (bits & written_) != 0;
    written_ |= bits;
    return may_follow;
  }

 private:
  bool has_read_ = false;
  std::uint64_t written_ = 0;
};

}  // namespace dhtd::http
