// A small change of a large value is logged as a merge operand with a patch (model/patch.h). RocksDB folds the operands
// of an entry into its base when it reads or compacts them.
//
// Thread rule: pure functions. The operator may be used from any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include <rocksdb/merge_operator.h>

#include "layout.h"

namespace dht::rocks {

/// A smaller value is always put whole. It may be in the EntryCache, which does not count patches.
inline constexpr std::size_t kLeastLoggedPatchBytes = (std::size_t{16} << 10U) + 1;

/// Returns the operand for `put`, or an empty string if the whole value should be put.
std::string operand_if_small(const EntryValueView& base, const StorageChange& put);

/// Every opening needs it. It never fails, because RocksDB would then refuse all writes: see kBrokenEntry.
std::shared_ptr<rocksdb::MergeOperator> make_patch_operator();

}  // namespace dht::rocks
