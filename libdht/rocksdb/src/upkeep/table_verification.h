// verify_table: reads a table file from the disk, past all caches, and checks each of its checksums.
//
// Thread rule: may be called from any thread. Waits for the disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include <rocksdb/file_system.h>

#include <dht/function.h>

namespace dht::rocks {

/// Gets the size of each read, and may wait. Returns false to end the verification, whose result then means nothing.
using ReadPacer = Function<bool(std::size_t bytes)>;

/// `size` is the size that the MANIFEST has for the file.
rocksdb::Status verify_table(const std::shared_ptr<rocksdb::FileSystem>& files, const std::string& path,
                             std::uint64_t size, ReadPacer pace);

}  // namespace dht::rocks
