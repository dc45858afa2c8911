// BuiltInStorage: marks the storages of libdht. A node calls them directly, and checks the calls of all others.
//
// Thread rule: `mark` only in the storage's constructor.
#pragma once

#include <dht/storage.h>

namespace dht::detail {

struct BuiltInStorage {
  static void mark(Storage& storage) noexcept { storage.is_built_in_ = true; }
  static bool is_marked(const Storage& storage) noexcept { return storage.is_built_in_; }
};

}  // namespace dht::detail
