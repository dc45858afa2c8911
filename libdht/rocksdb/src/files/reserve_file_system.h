// with_reserve: makes a file system for RocksDB that takes space from the reserve when the disk is full.
//
// RocksDB cannot go on after a failed write to its log. So if a write finds no space, this file system frees space from
// the reserve and tries the write again. RocksDB sees the error only when the reserve is used up. The writes of
// compactions pass `CompactionWrites` first, and those of logs `LogOrder`.
//
// Thread rule: the result may be used from any thread.
#pragma once

#include <memory>

#include <rocksdb/env.h>

#include "files/compaction_writes.h"
#include "files/disk_reserve.h"

namespace dht::rocks {

/// When RocksDB learns that a write to its log has failed.
enum class LogErrors : unsigned char {
  at_once,
  at_next_sync,  ///< use this only if no write counts as done before it is synced
};

/// Returns an Env with this file system on top of `below`. `reserve` and `compactions` must outlive the result.
std::unique_ptr<rocksdb::Env> with_reserve(const std::shared_ptr<rocksdb::FileSystem>& below, DiskReserve& reserve,
                                           CompactionWrites& compactions, LogErrors log_errors);

}  // namespace dht::rocks
