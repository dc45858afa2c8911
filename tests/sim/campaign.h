// run_campaign: simulates many seeds in several processes and sums up the results.
//
// Thread rule: one thread.
#pragma once

#include "options.h"
#include "outcome.h"

namespace sim {

/// A shorter campaign may miss a case of the Coverage by chance.
inline constexpr std::uint64_t kSeedsForCoverage = 100;

/// Prints each failed seed at once, and the sums at the end. A case that no seed has reached counts as a stall.
ExitCode run_campaign(const Options& options, const Simulator& simulate);

}  // namespace sim
