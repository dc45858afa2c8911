// StepTrap waits for a frame that belongs to one step of a transaction, and names its sender or its receiver as the
// victim of a fault. These are the primaries of the home and of a participant, or a primary and its backup.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <tuple>

#include <dht/testing/cluster.h>

#include "../dice.h"
#include "../trace.h"

namespace dht::testing::simulation {

class StepTrap {
 public:
  StepTrap(Cluster& cluster, const Trace& trace, std::uint64_t seed) : cluster_(cluster), trace_(trace), dice_(seed) {}

  /// Draws the step to wait for. This replaces an earlier one.
  void arm();
  void disarm() noexcept { step_.reset(); }
  /// Takes each frame just before its delivery. Returns the victim's place, at most once after `arm`.
  std::optional<std::size_t> see(const Address& from, const Address& to, Lane lane, Frame frame);

 private:
  /// `piece`: an intent, a decision or their end is on its way to a backup.
  enum class Step : std::uint8_t { prepare, vote, piece, finish, push };

  std::optional<Step> step_of(const Address& from, const Address& to, Lane lane, Frame frame);

  Cluster& cluster_;
  const Trace& trace_;
  Dice dice_;
  std::optional<Step> step_;
  std::size_t frames_to_pass_ = 0;                                  ///< of that step
  std::set<std::tuple<Address, Address, std::uint64_t>> prepares_;  ///< the sender, the receiver and the request
};

}  // namespace dht::testing::simulation
