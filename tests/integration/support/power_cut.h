// PowerCut: simulates a power failure by removing what was not synced from a node's files. The node runs with
// shim/synced_shim.cc, which records the syncs. Its process must have been killed before.
//
// A file that was never synced is removed. Of bytes that were written after the last sync a part may be left. Some
// files need no sync by design: RocksDB's LOCK, and `synced` (rocksdb/src/files/sync_number_file.h). They are left or
// removed at random.
//
// Renaming and removing of files is not undone, even if the directory was not synced.
//
// Thread rule: the main thread.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <random>
#include <string>
#include <vector>

namespace dht::integration {

class PowerCut {
 public:
  /// The records of the syncs are kept in this folder, which must not be a data directory.
  explicit PowerCut(std::filesystem::path journals) : journals_(std::move(journals)) {}

  /// The launcher (see NodeSetup) that loads the shim into the node. The environment variable DHT_SYNCED_SHIM names the
  /// shim.
  std::vector<std::string> launcher(std::size_t node) const;
  /// Makes the node's syncs fail, or work again. The bytes of a failed sync stay readable until `cut`.
  void set_failing(std::size_t node, bool is_failing) const;
  /// What was removed.
  struct Loss {
    std::uint64_t bytes = 0;
    std::size_t files = 0;
  };
  /// Removes what was not synced. The process must have ended.
  Loss cut(std::size_t node, const std::filesystem::path& data, std::mt19937_64& random) const;

 private:
  std::filesystem::path journal(std::size_t node) const;

  const std::filesystem::path journals_;
};

}  // namespace dht::integration
