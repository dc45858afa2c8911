// Symptom: a fault of a member that still runs, such as a slow disk or a broken link.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <dht/cluster_map.h>
#include <dht/types.h>

namespace dht {

struct Symptom {
  enum class Kind : std::uint8_t {
    slow_disk,          ///< a sync of `node` has been pending for a lease or longer
    broken_link,        ///< `node` gets no answer from `peer`
    small_frames_only,  ///< between `node` and `peer` only small frames pass, as with a wrong MTU
    stalled_copies,     ///< no copy that `node` sends has advanced for ten leases
    /// The leader moves all work off `node`, and then gives it no lease. The cause is its link to `peer` or, without a
    /// `peer`, its disk.
    excluded,
  };
  static constexpr Kind kLastKind = Kind::excluded;

  Kind kind = Kind::slow_disk;
  NodeId node{};
  NodeId peer{};
  std::uint64_t duration_ms = 0;  ///< for `slow_disk`: the longest recent wait for a sync; else the symptom's age

  /// True for a fault of the link between `node` and `peer`.
  bool is_of_link() const noexcept { return kind == Kind::broken_link || kind == Kind::small_frames_only; }
  /// True if the symptom is that of `member`, or of a link to it.
  bool involves(NodeId member) const noexcept { return node == member || (is_of_link() && peer == member); }

  bool operator==(const Symptom&) const = default;
};

/// The name of the enumerator, such as "slow_disk".
std::string_view to_string(Symptom::Kind kind) noexcept;

/// A line for people, such as "b: sync pending for 3.2 s". `map` provides the members' names.
std::string describe(const Symptom& symptom, const ClusterMap& map);

}  // namespace dht
