// balance_seats: makes the members' numbers of seats as even as possible, at the least cost.
//
// This is a minimum-cost flow, found by successive shortest paths. A path leads from a member with too many seats to a
// member with too few. Each member on the path passes one seat to the next. A new SeatTable has the least possible
// cost, and only shortest paths are taken. So no other assignment with the same numbers of seats is ever cheaper.
//
// Thread rule: a pure function.
#pragma once

#include <cstdint>
#include <span>

#include "plan/seat_table.h"

namespace dht::cluster {

/// The shares follow the `weights`, one for each member.
/// If the shares cannot be equal, members with a higher priority get the larger shares, whatever this costs.
/// `priorities` is empty, or has one priority for each member. No priority may exceed the number of partitions.
void balance_seats(SeatTable& table, std::span<const std::uint32_t> weights, std::span<const std::uint32_t> priorities);

}  // namespace dht::cluster
