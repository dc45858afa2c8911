// Primary: the pages of listings, and counts.
#include <algorithm>
#include <string>
#include <utility>

#include "model/transaction_run.h"
#include "node/listing.h"
#include "node/session/routing/primary.h"

namespace dht::node {
namespace {

/// The least size of a scan for a prefix, since most entries may lack the prefix.
constexpr std::size_t kPrefixScanBytes = 16 * 1024;
/// A guess at the size of an entry, so that a page of a few entries needs only a short scan.
constexpr std::size_t kUsualEntryBytes = 256;
constexpr std::size_t kUsualPageFactor = kFlatCollectionBytes / 4 / kUsualEntryBytes;
constexpr std::uint32_t kLeastScannedKeys = 16;
constexpr std::uint64_t kMostKeyScanBytes = std::uint64_t{1} << 20U;

/// Returns the first position with the same first bits as `position`.
constexpr ScanCursor first_in_group(ScanCursor position) noexcept {
  return position >> (64 - kCursorPositionBits) << (64 - kCursorPositionBits);
}

/// Takes whole groups from the chunk until the page is full. A group has the entries whose ScanCursors have the same
/// first bits, because a TableCursor has only these bits. So the last group of an unfinished scan is left out.
request::PartitionPage page_of(ScanChunk chunk, const request::ListPartition& request, std::uint64_t now_ms) {
  request::PartitionPage page{.next = chunk.next == kScanEnd ? kScanEnd : first_in_group(chunk.next)};
  std::ranges::sort(chunk.entries, {}, &ScannedEntry::at);  // a storage may give neighbours in any order
  std::size_t bytes = 0;
  ScanCursor last_group = 0;
  for (ScannedEntry& found : chunk.entries) {
    const bool is_full = bytes >= request.page_bytes || page.entries.size() >= request.page_entries;
    if (is_full && first_in_group(found.at) != last_group) page.next = first_in_group(found.at);
    if (found.at >= page.next) break;
    if (!found.key.starts_with(request.prefix)) continue;
    if (request.only_counts) {
      ++page.count;
      continue;
    }
    last_group = first_in_group(found.at);
    bytes += found.key.size() + (request.with_values ? found.entry.value.size() : 0);
    page.entries.push_back({std::move(found.key),
                            {.value = request.with_values ? std::move(found.entry.value) : Value(),
                             .version = found.entry.version,
                             .ttl = base::ttl_at(now_ms, found.entry.expires_at_ms)}});
  }
  return page;
}

/// Turns a scan from `from` that has met damage into a scan that has found nothing there.
void skip_damage(StorageScanResult& scanned, ScanCursor from, std::uint64_t now_ms) {
  scanned.error = {};
  if (scanned.chunk.next <= from) scanned.chunk.next = kScanEnd;  // the storage names no readable place
  // A failed scan erases no expired entries.
  std::erase_if(scanned.chunk.entries, [&](const ScannedEntry& found) {
    return found.entry.expires_at_ms != 0 && found.entry.expires_at_ms <= now_ms;
  });
}

}  // namespace

void Primary::list(const request::ListPartition& request, PageHandler handler) {
  if (role_.waits_for_storage() && !reserve_for_wait(request.prefix.size(), handler))
    return effects_.done.push_back({without_result(std::move(handler)), Errc::overloaded});
  // The statistics count expired entries until the sweep erases them. So scan if the sweep is far behind.
  if (request.only_counts && request.prefix.empty() && request.from == 0 &&
      !role_.expiry().may_have_overdue(table_.cluster_time(now_))) {
    return count_in_page(std::move(handler));
  }
  const std::size_t page_bytes = std::min<std::size_t>(request.page_bytes, request.page_entries * kUsualEntryBytes);
  std::size_t scan_bytes = std::max(page_bytes, request.prefix.empty() ? kUsualEntryBytes : kPrefixScanBytes);
  // A scan passes the pages of trees, too. A page of the listing should still have some entries.
  if (const std::uint64_t pages = role_.sequencer().tally().value_or(replica::Tally()).pages; pages != 0) {
    const std::uint64_t factor = 1 + pages * kUsualPageFactor / (slot_.replica->statistics().entries + 1);
    scan_bytes = std::max<std::size_t>(scan_bytes, std::min(scan_bytes * factor, kMostKeyScanBytes));
  }
  // Each scan of a disk first reads an entry from every level. With one large entry a scan, a flush would be slow.
  if (table_.is_durable() && !request.with_values && request.prefix.empty()) {
    const StorageStatistics all = slot_.replica->statistics();
    const std::uint64_t wanted = all.bytes / (all.entries + 1) * std::min(request.page_entries, kLeastScannedKeys);
    scan_bytes = std::max<std::size_t>(scan_bytes, std::min(wanted, kMostKeyScanBytes));
  }
  scan_for_page(request, {.next = request.from}, scan_bytes, std::move(handler));
}

/// The statistics are exact while no call of the storage is in flight. They include pending writes, so the answer
/// waits for these.
void Primary::count_in_page(PageHandler handler) {
  auto read = [&replica = *slot_.replica, &sequencer = role_.sequencer(),
               handler = std::move(handler)](ReplicaActions& later) mutable {
    auto answer = [entries = replica.statistics().entries, inner = std::move(handler)](std::error_code error) mutable {
      inner(error, {.count = error ? 0 : entries});
    };
    sequencer.answer_when_committed(std::move(answer), later);
  };
  role_.sequencer().turns().wait(replica::kWholePartition, std::move(read), effects_);
}

/// The other partitions have their own locks, so they are counted after the unlock.
void Primary::count(const request::Count& request, request::Handler<request::Count> handler) {
  auto count_all = [&parts = parts_, partitions = request.partitions,
                    handler = std::move(handler)](std::error_code) mutable {
    request::Count::Result counts(partitions.size(), request::Count::kUnknown);
    for (std::size_t i = 0; i < partitions.size() && partitions[i] < parts.table.size(); ++i)
      with_primary(
          parts, partitions[i], [&](Primary& primary) { counts[i] = primary.count_at_once(); }, [](PartitionSlot&) {});
    handler({}, std::move(counts));
  };
  effects_.done.push_back({std::move(count_all), {}});
}

std::uint32_t Primary::count_at_once() {
  const bool is_exact = role_.sequencer().is_idle() && role_.sequencer().may_answer() && ledger().intents().empty() &&
                        !role_.expiry().may_have_overdue(table_.cluster_time(now_));
  if (!is_exact) return request::Count::kUnknown;
  return static_cast<std::uint32_t>(
      std::min<std::uint64_t>(slot_.replica->statistics().entries, request::Count::kUnknown));
}

void Primary::scan_for_page(const request::ListPartition& request, ScanChunk read, std::size_t scan_bytes,
                            PageHandler handler) {
  const ScanCursor from = read.next;
  const ClusterTime time = table_.cluster_time(now_);
  StorageScanHandler on_scanned = [&parts = parts_, partition = slot_.replica->partition(),
                                   request = request::ListPartition(request), scan_bytes, read = std::move(read),
                                   now_ms = replica::upper_bound_ms(time), prefix = std::string(request.prefix),
                                   handler = std::move(handler)](StorageScanResult scanned) mutable {
    // A storage that reports no damage has failed as a whole.
    const bool skips = request.skips_damaged && scanned.error == Errc::corrupt && parts.table.is_damaged();
    if (skips) skip_damage(scanned, read.next, now_ms);
    if (scanned.error) return handler(Errc::not_applied, {});
    request.prefix = prefix;
    scanned.chunk.entries.append_range(read.entries);
    parts.table.scan_meter().note(prefix, partition, request.from, scanned.chunk);
    const bool has_whole_group = scanned.chunk.next == kScanEnd || first_in_group(scanned.chunk.next) > request.from;
    if (has_whole_group) return handler({}, page_of(std::move(scanned.chunk), request, now_ms));
    // No group is this large. But a scan ends before an expired tree, whose erase may keep failing.
    constexpr std::size_t kMostScanBytes = std::size_t{1} << 48U;
    if (scan_bytes > kMostScanBytes) return handler(Errc::not_applied, {});
    if (skips) read = std::move(scanned.chunk);  // a cursor cannot name a place inside a group
    const auto scan_more = [&](Primary& primary) {
      primary.scan_for_page(request, std::move(read), skips ? scan_bytes : scan_bytes * 4, std::move(handler));
    };
    if (!with_primary(parts, partition, scan_more, [](PartitionSlot&) {})) handler(Errc::not_applied, {});
  };
  // A scan that uses the index of prefixes ends at the first damage.
  const ScanFilter filter{.prefix = request.skips_damaged ? std::string_view() : request.prefix,
                          .with_values = request.with_values && !request.only_counts};
  const std::size_t most_flat_bytes =
      filter.with_values && !request.summarizes ? base::most_collection_bytes(table_.max_value_bytes()) : 0;
  effects_.answer(on_scanned, role_.keys().scan(from, scan_bytes, on_scanned, effects_, time, filter, most_flat_bytes));
}

}  // namespace dht::node
