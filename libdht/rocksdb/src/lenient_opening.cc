#include "lenient_opening.h"

#include <rocksdb/table.h>

namespace dht::rocks {

void make_lenient(rocksdb::Options& options) {
  options.paranoid_checks = false;
  options.disable_auto_compactions = true;
  auto table = *options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  table.filter_policy = nullptr;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
}

}  // namespace dht::rocks
