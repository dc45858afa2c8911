// The model of a table that runs one operation at a time. It shares no code with the nodes.
//
// Thread rule: plain values.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>

#include "serial_history.h"

namespace dht::testing::simulation {

struct SerialCell {
  bool exists = false;
  bool has_ttl = false;
  std::int64_t value = 0;
  Version version = 0;  ///< zero until an answer tells it
  Version floor = 0;    ///< the highest version that the key is known to have had before

  auto operator<=>(const SerialCell&) const = default;
};
using SerialState = std::array<SerialCell, kSerialKeys>;

/// The state after the operation, or nullopt if the operation cannot get its answer in `state`. An operation of unknown
/// outcome is applied if its conditions hold.
std::optional<SerialState> state_after(const SerialState& state, const SerialOperation& operation);
/// The cell after its entry is erased, or has expired.
SerialCell emptied(const SerialCell& cell);

std::string describe(const SerialState& state);

}  // namespace dht::testing::simulation
