// spread_pairs: places new copies so that no two members share much more than their part of the partitions. Without
// it, members that join together get the same partitions, and their common failure loses all of these.
//
// Thread rule: a pure function.
#pragma once

#include "plan/seat_table.h"

namespace dht::cluster {

/// Swaps seats between partitions. Keeps the cost, each member's number of seats and of present primaries, and the
/// spread over the zones. Changes nothing if no seat has a cost.
void spread_pairs(SeatTable& table);

}  // namespace dht::cluster
