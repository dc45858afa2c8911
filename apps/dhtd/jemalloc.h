// The settings of jemalloc that depend on dhtd's options.
//
// Thread rule: call the function before the serving threads start.
#pragma once

namespace dhtd {

/// Returns unused pages to the system after a tenth of a second, and not after ten seconds. Otherwise a busy cache
/// whose values change in size takes a multiple of its limit. Requests with very large values become slower by page
/// faults.
void return_memory_soon();

}  // namespace dhtd
