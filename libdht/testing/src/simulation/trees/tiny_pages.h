// Tiny pages make a collection of a few dozen elements a tree of several levels.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>

#include <dht/testing/cluster.h>

#include "../dice.h"

namespace dht::testing::simulation {

inline constexpr std::size_t kMostTinyFlatBytes = 256;

/// A sixth of the seeds keep the default, because only a flat collection of several kB travels as a patch. In a fifth
/// of the others the nodes differ, as they do with different limits of values.
inline void use_tiny_pages(const NewProcess& process, std::uint64_t seed) {
  Dice dice(seed * 11 + 5);
  if (dice.percent(16)) return;
  if (dice.percent(20)) dice = Dice(dice.roll() + process.node);
  process.parts.server.flat_collection_bytes = dice.between(24, dice.percent(60) ? 96 : kMostTinyFlatBytes);
}

}  // namespace dht::testing::simulation
