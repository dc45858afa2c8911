#include "lenient_opening.h"

#include <atomic>
#include <cstdarg>
#include <memory>
#include <string>
#include <string_view>

#include <rocksdb/env.h>
#include <rocksdb/table.h>
#include <rocksdb/wal_filter.h>

namespace dht::rocks {
namespace {

/// Without `paranoid_checks`, RocksDB replays its log beyond damage, and tells only its logger. That would leave a hole
/// among the writes, so this logger ends the replay.
class ReplayGuard final : public rocksdb::Logger, public rocksdb::WalFilter {
 public:
  const char* Name() const override { return "dht.ReplayGuard"; }

  void Logv(const char* /*format*/, va_list /*arguments*/) override {}
  void Logv(rocksdb::InfoLogLevel /*level*/, const char* format, va_list /*arguments*/) override {
    for (const std::string_view warning : {": dropping %", "Ignoring error"}) {
      if (std::string_view(format).find(warning) != std::string_view::npos) has_skipped_ = true;
    }
  }

  WalProcessingOption LogRecord(const rocksdb::WriteBatch& /*batch*/, rocksdb::WriteBatch* /*changed*/,
                                bool* /*is_changed*/) const override {
    return has_skipped_ ? WalProcessingOption::kStopReplay : WalProcessingOption::kContinueProcessing;
  }

 private:
  std::atomic<bool> has_skipped_ = false;
};

}  // namespace

void make_lenient(rocksdb::Options& options) {
  const auto guard = std::make_shared<ReplayGuard>();
  options.paranoid_checks = false;
  options.info_log = guard;
  options.wal_filter = guard.get();
  options.disable_auto_compactions = true;
  auto table = *options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  table.filter_policy = nullptr;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
}

}  // namespace dht::rocks
