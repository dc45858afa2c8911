// ProtocolGate: decides when the map's least protocol version is raised. That ends the option of going back to an older
// release, so the leader does it on request, or a day after the last member was upgraded, and only while every node of
// the map is known to be ready for it. A version below 6 is raised to 6 at once.
//
// Thread rule: that of the Leader.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "leader/leader_context.h"
#include "map/map_change.h"
#include "wire/control.h"

namespace dht::cluster {

inline constexpr Duration kUntilProtocolIsRaised = std::chrono::hours(24);

class ProtocolGate {
 public:
  /// `time_left`: what the former leader has told. Without it, each change of the leader would begin a new day.
  ProtocolGate(std::optional<Duration> time_left, Instant now);

  /// The answer has the map once its version is high enough. Until then it says "try later", or names the obstacles.
  wire::Answer ask(std::uint16_t version, const LeaderContext& context);
  /// Follows the members' reports. Returns true if the map must change. Call this regularly.
  bool update(const LeaderContext& context);
  /// Raises the version, if `ask` or `update` has confirmed that, and it is still possible.
  void raise(const LeaderContext& context, MapChange& change);

  /// The time until the version is raised without a request. Empty while the day is not being counted.
  std::optional<Duration> time_left(Instant now) const;

 private:
  /// Repeat this while a raise is wanted. Returns true when every member has reported since the first call, because a
  /// process that has just ended still counts as alive, and an older release may replace it.
  bool confirm_reports(const LeaderContext& context);

  std::optional<Instant> confirming_since_;
  bool is_confirmed_ = false;
  std::optional<Instant> due_;
};

}  // namespace dht::cluster
