// PatchedEntries: the entries of all partitions that were last written as patches. Such an entry is likely to be read
// and patched again, and RocksDB would fold all its operands for each read. The least recently used entries go first.
//
// The owner of a partition must call `take` or `erase_partition` for each change of an entry that it has put here.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include <dht/storage.h>

namespace dht::rocks {

class PatchedEntries {
 public:
  /// A value on disk (layout.h), or null.
  using Bytes = std::shared_ptr<const std::string>;

  explicit PatchedEntries(std::uint64_t limit_bytes) noexcept : limit_bytes_(limit_bytes) {}

  // `key` is the key on disk.

  Bytes find(std::string_view key);
  /// Removes the entry, and returns it.
  Bytes take(std::string_view key);
  /// The key must be absent.
  void put(std::string key, std::string bytes);
  void erase_partition(StoredPartitionId partition);

  std::uint64_t used_bytes() const noexcept { return used_bytes_; }

 private:
  struct Item {
    std::string key;
    Bytes bytes;
  };
  using Items = std::list<Item>;

  void erase(Items::iterator item) noexcept;

  const std::uint64_t limit_bytes_;
  std::atomic<std::uint64_t> used_bytes_ = 0;
  std::mutex mutex_;
  Items items_;  ///< the most recently used one is last
  std::map<std::string_view, Items::iterator, std::less<>> by_key_;
};

}  // namespace dht::rocks
