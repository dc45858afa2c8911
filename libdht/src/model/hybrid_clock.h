// HybridClock: gives versions that always grow and stay near the wall clock. A version has 48 bits of milliseconds
// since 1970 and 16 bits of counter (Kulkarni et al., "Logical Physical Clocks", 2014, in its 64-bit form).
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <limits>

namespace dht::base {

/// A range of versions that lie too far in the future. They come from a wrong clock.
struct ImplausibleVersions {
  std::uint64_t above = 0;
  std::uint64_t up_to = std::numeric_limits<std::uint64_t>::max();

  bool contains(std::uint64_t version) const noexcept { return version > above && version <= up_to; }
};

/// The lowest bits of the version of a head (model/tree/head.h). Earlier releases have also given them to other
/// entries.
inline constexpr std::uint64_t kHeadVersionBits = 15;
constexpr bool may_be_head(std::uint64_t version) noexcept { return (version & kHeadVersionBits) == kHeadVersionBits; }
/// The least version from `least` on that suits a head, or that suits any other entry.
constexpr std::uint64_t version_from(std::uint64_t least, bool is_for_head) noexcept {
  return is_for_head ? least | kHeadVersionBits : least + (may_be_head(least) ? 1 : 0);
}

class HybridClock {
 public:
  /// All versions are below this limit (the year 6429). Refuse any other version from outside, because this clock could
  /// give no valid version after it.
  static constexpr std::uint64_t kLimit = std::uint64_t{1} << 63;

  /// A version from a correct clock is at most this far ahead of the wall clock or the floor. Members' clocks differ by
  /// up to a minute.
  static constexpr std::uint64_t kMostAheadMs = 120'000;

  /// The first version of the millisecond `wall_ms`.
  static std::uint64_t version_at(std::uint64_t wall_ms) noexcept;
  /// Returns a version greater than all that were given or observed before, and not behind the wall clock.
  std::uint64_t next(std::uint64_t wall_ms, bool is_for_head = false) noexcept;
  /// Returns a version greater than all before, for a change that no client has made.
  std::uint64_t next() noexcept { return last_ = version_from(last_ + 1, false); }
  /// Notes another clock's version, which must be below `kLimit`. All versions given later are greater.
  void observe(std::uint64_t version) noexcept;
  /// Makes all later versions greater than `floor`, which may be far ahead of the wall clock on purpose.
  void raise_floor(std::uint64_t floor) noexcept;
  /// The greatest version given or observed; zero at the start.
  std::uint64_t last() const noexcept { return last_; }
  /// Returns the versions that come from a wrong clock. Versions that this clock gave are not wrong, even if they had
  /// to follow a version from the future.
  ImplausibleVersions wrong_versions(std::uint64_t wall_ms) const noexcept;

 private:
  std::uint64_t highest_plausible(std::uint64_t wall_ms) const noexcept;

  std::uint64_t last_ = 0;
  std::uint64_t floor_ = 0;
  /// All versions from the future that this clock has given itself are greater than this version. Zero if there are
  /// none.
  std::uint64_t last_before_ahead_ = 0;
};

}  // namespace dht::base
