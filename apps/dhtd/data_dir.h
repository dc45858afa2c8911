// open_data_dir: opens the durable storage for `--data-dir`.
//
// Thread rule: may be called from any thread.
#pragma once

#include <cstddef>
#include <memory>

#include <dht/log.h>
#include <dht/metrics.h>
#include <dht/storage.h>

#include "options.h"

namespace dhtd {

/// Opens the storage. Throws std::exception, with a message, if the storage cannot be opened, or if dhtd was built
/// without RocksDB.
std::unique_ptr<dht::Storage> open_data_dir(const Options& options, std::size_t max_open_files, dht::LogSink log,
                                            dht::DurationHistogram& sync_durations);

}  // namespace dhtd
