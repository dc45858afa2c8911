#include "data_dir.h"

#include <stdexcept>
#include <utility>

#ifdef DHTD_WITH_ROCKSDB
#include <dht/rocksdb.h>
#endif

namespace dhtd {

std::unique_ptr<dht::Storage> open_data_dir(const Options& options, [[maybe_unused]] std::size_t max_open_files,
                                            [[maybe_unused]] dht::LogSink log,
                                            [[maybe_unused]] dht::DurationHistogram& sync_durations) {
#ifdef DHTD_WITH_ROCKSDB
  dht::RocksdbOptions rocksdb;
  rocksdb.directory = options.data_dir;
  rocksdb.sync_answers = options.sync_answers;
  rocksdb.cache_bytes = options.cache_bytes;
  rocksdb.max_open_files = static_cast<int>(max_open_files);
  rocksdb.log = std::move(log);
  rocksdb.sync_durations = &sync_durations;
  return dht::make_rocksdb_storage(std::move(rocksdb));
#else
  throw std::runtime_error(
      "--data-dir cannot be used, because this dhtd was built without RocksDB; leave the option out, or install "
      "librocksdb-dev and build dhtd again");
#endif
}

}  // namespace dhtd
