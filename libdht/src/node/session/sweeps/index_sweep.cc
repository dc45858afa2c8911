#include "node/session/sweeps/index_sweep.h"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/text.h>

namespace dht::node {
namespace {

constexpr std::size_t kFillScanBytes = std::size_t{64} * 1024;
constexpr int kFillScansOfRun = 8;

}  // namespace

void IndexSweep::run() {
  if (has_work()) fill();
  if (const std::optional<std::string> prefix = table_.scan_meter().take_found();
      prefix && !table_.indexes().covers(*prefix)) {
    log_(LogLevel::info,
         fmt::format("a listing or watch{} has read a thousand times more entries than it has returned. If few keys "
                     "have that prefix, start all nodes with --index-prefix",
                     prefix->empty() ? "" : fmt::format(" under \"{}\"", escape_controls(*prefix, "\"\\"))));
  }
  if (table_.indexes().has_given_up && !std::exchange(has_warned_, true)) {
    log_(LogLevel::warning,
         fmt::format("a partition has more than {} keys under --index-prefix, so it has dropped its index. Listings "
                     "are correct, but read all its entries. Index only prefixes with few keys",
                     table_.indexes().max_keys));
  }
}

void IndexSweep::fill() {
  const auto scan = [](PartitionSlot& slot) { return slot.replica && slot.replica->fill_index(kFillScanBytes); };
  int scans = 0;
  for (PartitionId passed = 0; passed < table_.size() && scans < kFillScansOfRun;) {
    if (table_.with_slot(hand_, scan)) {
      ++scans;
    } else {
      hand_ = (hand_ + 1) % table_.size();
      ++passed;
    }
  }
}

}  // namespace dht::node
