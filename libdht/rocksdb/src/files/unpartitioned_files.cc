#include "files/unpartitioned_files.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include <rocksdb/table_properties.h>

namespace dht::rocks {
namespace {

constexpr std::size_t kSampledFiles = 64;

/// Zero for a partitioned file, and for a file that cannot be read: its first use reports that.
std::uint64_t pinned_bytes_of(rocksdb::DB& database, const rocksdb::LiveFileMetaData& file) {
  const std::string end = file.smallestkey + '\0';
  const rocksdb::Range first_key(file.smallestkey, end);
  rocksdb::TablePropertiesCollection overlapping;
  if (!database.GetPropertiesOfTablesInRange(database.DefaultColumnFamily(), &first_key, 1, &overlapping).ok())
    return 0;
  for (const auto& [path, table] : overlapping) {
    if (path.ends_with(file.name) && table->index_partitions == 0) return table->index_size + table->filter_size;
  }
  return 0;
}

}  // namespace

int UnpartitionedFiles::fit_open_files(int open_files, std::uint64_t room_bytes) const noexcept {
  if (total_bytes <= room_bytes) return open_files;
  const std::uint64_t fitting = std::max<std::uint64_t>(room_bytes / largest_bytes, kLeastOpenTableFiles);
  return static_cast<int>(std::min(fitting, static_cast<std::uint64_t>(open_files)));
}

UnpartitionedFiles measure_unpartitioned_files(rocksdb::DB& database) {
  std::vector<rocksdb::LiveFileMetaData> files;
  database.GetLiveFilesMetaData(&files);
  const std::size_t stride = 1 + files.size() / kSampledFiles;
  UnpartitionedFiles found;
  for (std::size_t i = 0; i < files.size(); i += stride) {
    const std::uint64_t bytes = pinned_bytes_of(database, files[i]);
    found.total_bytes += bytes * stride;
    found.largest_bytes = std::max(found.largest_bytes, bytes);
  }
  return found;
}

}  // namespace dht::rocks
