// Times the blocking calls of a dht::Table, so that an embedded node and a client run the same code.
//
// Thread rule: call it from one thread.
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include <dht/table.h>

namespace table_calls {

/// Fills an empty table with `keys`, and with collections and a string that have `elements` parts. Prints the labels of
/// the calls in one line, separated by tabs. Then each line of input, "INDEX SECONDS", repeats one of these calls for
/// that time. Its output is the number of calls, and this process's CPU time in microseconds.
///
/// Returns at the end of the input. Throws if a call fails or has a wrong result.
void take_turns(dht::Table& table, std::size_t elements, std::span<const std::string> keys);

}  // namespace table_calls
