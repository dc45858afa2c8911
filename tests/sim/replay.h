// replay: runs one seed and prints all that happens in it.
//
// Thread rule: one thread.
#pragma once

#include "options.h"
#include "outcome.h"

namespace sim {

/// The output is the same each time. The seed runs in a process of its own, so that a crash is reported like other
/// failures.
ExitCode replay(const Options& options, const Simulator& simulate);

}  // namespace sim
