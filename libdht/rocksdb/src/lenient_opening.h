// make_lenient: changes options so that RocksDB opens a database with a table file that cannot be opened.
//
// Reads of that file then fail. Filters are off, so a file whose only damage is in its filter can be read completely.
//
// Thread rule: a plain function. The options serve one opening.
#pragma once

#include <rocksdb/options.h>

namespace dht::rocks {

void make_lenient(rocksdb::Options& options);

}  // namespace dht::rocks
