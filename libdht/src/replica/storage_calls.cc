// StorageCalls: the scans that use and fill the index.
#include "replica/storage_calls.h"

#include <algorithm>

namespace dht::replica {

/// A short scan at each place that the index names.
struct StorageCalls::IndexedScan {
  /// A seek counts as this many bytes, which limits how long the partition waits.
  static constexpr std::size_t kSeekBytes = 512;

  void take(StorageScanResult step, const PrefixIndex& index) {
    result.error = step.error;
    bytes += kSeekBytes;
    for (ScannedEntry& found : step.chunk.entries) {
      bytes += found.key.size() + found.entry.value.size();
      result.chunk.entries.push_back(std::move(found));
    }
    result.chunk.next = step.error ? kScanEnd : index.next(prefix, step.chunk.next);
  }

  std::string prefix;
  std::size_t max_bytes = 0;
  StorageScanResult result{};
  std::size_t bytes = 0;
  Ticket ticket = 0;  ///< what the caller awaits; zero while all steps have completed inline
};

std::optional<StorageScanResult> StorageCalls::scan_filtered(const ScanFilter& filter, ScanCursor from,
                                                             std::size_t max_bytes) {
  const std::string_view prefix = filter.prefix;
  if (index_ && index_->serves(prefix, statistics().entries))
    return continue_scan({std::string(prefix), max_bytes, {.chunk = {.next = index_->next(prefix, from)}}});
  auto result = storage_->scan_filtered(from, max_bytes, filter, later<StorageScanResult>());
  if (result) note_error(result->error);
  return result;
}

std::optional<StorageScanResult> StorageCalls::continue_scan(IndexedScan job) {
  while (job.result.chunk.next != kScanEnd && job.bytes < std::max<std::size_t>(job.max_bytes, 1)) {
    if (auto step = scan(job.result.chunk.next, 1)) {
      job.take(*std::move(step), *index_);
      continue;
    }
    const Ticket of_step = last_ticket_;
    if (job.ticket == 0) job.ticket = ++last_ticket_;
    awaited<StorageScanResult>().emplace(
        of_step, [this, job = std::move(job)](StorageScanResult step, ReplicaActions& effects) mutable {
          const Ticket ticket = job.ticket;
          job.take(std::move(step), *index_);
          if (auto result = continue_scan(std::move(job))) resume(ticket, *std::move(result), effects);
        });
    return std::nullopt;
  }
  return std::move(job.result);
}

bool StorageCalls::fill_index(std::size_t max_bytes) {
  const std::optional<ScanCursor> from = index_ && !is_filling_index_ ? index_->unfilled_from() : std::nullopt;
  if (!from) return false;
  const auto take = [this](const StorageScanResult& scanned) {
    is_filling_index_ = false;
    if (!scanned.error) index_->fill(scanned.chunk);
  };
  is_filling_index_ = true;
  if (const auto scanned = scan(*from, max_bytes)) {
    take(*scanned);
  } else {
    await<StorageScanResult>([take](const StorageScanResult& late, ReplicaActions& /*effects*/) { take(late); });
  }
  return true;
}

}  // namespace dht::replica
