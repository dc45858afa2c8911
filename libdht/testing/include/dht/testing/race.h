// race: runs blocking callers side by side on virtual time, so that a test can make them meet.
//
//   dht::testing::race(timeline, seed, {[&] { buy(table, "anna"); }, [&] { buy(table, "berta"); }});
//
// A caller runs until it waits: in a blocking call on a table, or in `run_for` or `run_until`. It begins, and goes on
// after each wait, up to 4 ms late. The seed decides these times, so the same seed always gives the same run.
//
// Thread rule: call it outside of the timeline's tasks. Each caller has a thread, but only one of them runs at a time,
// so they need no mutex. A caller must not hold a mutex while it waits.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include <dht/testing/timeline.h>

namespace dht::testing {

/// Returns when all callers have ended. Then it throws the exception of the first one that has thrown, if any.
void race(Timeline& timeline, std::uint64_t seed, const std::vector<std::function<void()>>& callers);

}  // namespace dht::testing
