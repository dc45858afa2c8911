// make_lenient: changes options so that RocksDB opens a database with a table file that cannot be opened.
//
// Reads of that file then fail. Filters are off, so a file whose only damage is in its filter can be read completely.
// RocksDB also reads its logs beyond damage then, so a replay needs a ReplayLimit (log_history.h).
//
// Thread rule: a plain function.
#pragma once

#include <rocksdb/options.h>

namespace dht::rocks {

void make_lenient(rocksdb::Options& options);

}  // namespace dht::rocks
