// StepDraws makes up the steps of operations, by what the last answers have told about the keys.
//
// Thread rule: one object, one thread.
#pragma once

#include <cstddef>
#include <cstdint>

#include "../dice.h"
#include "rounds.h"

namespace dht::testing::simulation {

/// What the concurrent operations of a burst compete for.
enum class Theme : std::uint8_t {
  mix,         ///< any steps on any keys
  transfers,   ///< between the same two keys in both directions, so each is the home of some
  write_skew,  ///< each checks one of two keys, and writes the other one
  renames,     ///< a value moves between two keys, beside snapshots
};
inline constexpr std::size_t kThemes = 4;

class StepDraws {
 public:
  explicit StepDraws(std::uint64_t seed) : dice_(seed) {}

  /// One step alone can also be sent as a plain get or write.
  SerialSteps draw(Theme theme, const Round& round);

 private:
  SerialSteps any_steps(const Round& round, std::size_t count);
  SerialSteps snapshot();
  SerialSteps transfer(std::size_t from, std::size_t to);
  SerialSteps skewed_write(const Round& round, std::size_t checked, std::size_t written);
  SerialSteps rename(const Round& round, std::size_t from, std::size_t to);
  SerialStep new_value(std::size_t key);
  void expect_hint(SerialStep& step, const Round& round);

  Dice dice_;
  std::int64_t values_ = 0;
};

}  // namespace dht::testing::simulation
