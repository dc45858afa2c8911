// The default size of dhtd's write buffers. Large buffers save a third of the disk writes, but need more memory and a
// larger disk reserve. dhtd chooses at each start, because the stored data does not depend on the size.
//
// Thread rule: plain values and functions.
#pragma once

#include <cstdint>
#include <filesystem>

#include <dht/server_options.h>

#include "config/container_limits.h"

namespace dhtd {

struct DiskRoom {
  std::uint64_t free_bytes = 0;
  std::uint64_t used_bytes = 0;  ///< by the files of the data directory
};

/// The directory need not exist yet. No bytes are free if the disk cannot be read, or if it is a tmpfs, whose reserve
/// would take memory.
DiskRoom read_disk_room(const std::filesystem::path& data_dir);

/// Returns 128 MiB or 32 MiB. `options` must be `completed`.
std::uint64_t fitting_write_buffer_bytes(dht::ServerOptions options, const MemoryLimits& memory, const DiskRoom& disk);

}  // namespace dhtd
