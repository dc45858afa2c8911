// RoomDoubt: how far the leader distrusts its estimate of a member's room, because the member has ended copies.
//
// An ended copy frees its bytes, so the member then looks as it did before. Without the doubt the leader would begin
// the same copy again and again.
//
// Thread rule: a plain value.
#pragma once

#include <cstdint>

#include <dht/membership.h>
#include <dht/scheduler.h>

namespace dht::cluster {

class RoomDoubt {
 public:
  /// Call this with each report. Returns true if the doubt has changed. It ends when the member has clearly more room,
  /// or after a time that grows with each failure, because room may return in a way that no report shows.
  bool update(const NodeReport& before, const NodeReport& report, Instant now, Duration lease);
  /// Call this when the member becomes a learner. The copies that it ends until the next call are one failure.
  void note_attempt() noexcept { has_tried_again_ = true; }

  bool exists() const noexcept { return halvings_ != 0; }
  /// False while the member may have ended copies only at lower levels. Last copies must not pay for those.
  bool concerns_rescue() const noexcept { return concerns_rescue_; }
  std::uint64_t discount(std::uint64_t room_bytes) const noexcept { return room_bytes >> halvings_; }

 private:
  unsigned halvings_ = 0;
  unsigned timeouts_ = 0;
  bool concerns_rescue_ = false;
  bool has_tried_again_ = true;
  Instant until_{};
  // At the last failure.
  std::uint64_t level_bytes_ = 0;
  std::uint64_t held_bytes_ = 0;
};

}  // namespace dht::cluster
