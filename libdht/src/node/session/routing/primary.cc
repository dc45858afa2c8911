#include "node/session/routing/primary.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "model/edit.h"
#include "model/transaction_run.h"
#include "node/listing.h"
#include "node/session/operations/operation.h"

namespace dht::node {
namespace {

/// The least size of a scan for a prefix, since most entries may lack the prefix.
constexpr std::size_t kPrefixScanBytes = 16 * 1024;
/// A guess at the size of an entry, so that a page of a few entries needs only a short scan.
constexpr std::size_t kUsualEntryBytes = 256;
constexpr std::uint32_t kLeastScannedKeys = 16;
constexpr std::uint64_t kMostKeyScanBytes = std::uint64_t{1} << 20U;
/// About what a waiting request takes beside its keys and values.
constexpr std::size_t kBytesOfWait = 512;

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

std::uint64_t bytes_added_by(std::span<const TransactionStep> steps) noexcept {
  std::uint64_t bytes = 0;
  for (const TransactionStep& step : steps) {
    const bool stores = step.action == TransactionStep::Action::put || step.action == TransactionStep::Action::add;
    if (stores) bytes += MemoryLimit::bytes_of_entry(step.key, step.value);
    const std::uint64_t growth = step.action == TransactionStep::Action::edit ? base::most_growth(step.value) : 0;
    if (growth != 0) bytes += MemoryLimit::bytes_of_entry(step.key, {}) + growth;
  }
  return bytes;
}

template <typename Handler>
replica::DoneHandler without_result(Handler handler) {
  return [handler = std::move(handler)](std::error_code error) mutable { handler(error, {}); };
}

}  // namespace

template <typename Handler>
bool Primary::reserve_for_wait(std::size_t bytes, Handler& handler) {
  RequestMemory::Reservation memory = parts_.waiting_memory.take(kBytesOfWait + bytes);
  if (!memory) return false;
  handler = [memory = std::move(memory), inner = std::move(handler)](std::error_code error, auto result) mutable {
    inner(error, std::move(result));
  };
  return true;
}

template <typename Write>
auto Primary::measure_growth(std::uint64_t added_bytes, Write write) {
  if (added_bytes == 0 || !parts_.memory.is_cache()) return write();
  const std::uint64_t before = footprint_bytes(slot_.replica->statistics());
  auto outcome = write();
  const std::uint64_t after = footprint_bytes(slot_.replica->statistics());
  effects_.grown_bytes += role_.waits_for_storage() ? added_bytes : after - std::min(before, after);
  return outcome;
}

std::optional<replica::ReadOutcome> Primary::get(std::string_view key, std::optional<Version> changed_from,
                                                 Duration wait, GetHandler& handler) {
  ++slot_.operations;
  if (role_.waits_for_storage() && !reserve_for_wait(key.size(), handler))
    return replica::ReadOutcome{.error = Errc::overloaded};
  replica::ReadRequest request{.key = key, .changed_from = changed_from, .operation = operation_};
  if (changed_from) {
    request.until_ms = static_cast<std::uint64_t>(now_.since_start / std::chrono::milliseconds(1)) +
                       static_cast<std::uint64_t>(std::max(wait, Duration{0}) / std::chrono::milliseconds(1));
  }
  return role_.keys().get(request, table_.cluster_time(now_), handler, effects_);
}

std::optional<replica::WriteOutcome> Primary::write(const WriteRequest& request, const WriteOptions& options,
                                                    WriteHandler& handler) {
  ++slot_.operations;
  // A member of release 0.7.0 forwards any key.
  if (base::is_reserved_key(request.key)) return replica::WriteOutcome{.error = Errc::invalid_argument};
  if (role_.waits_for_storage() &&
      !reserve_for_wait(request.key.size() + request.value.size() + options.precondition.value.size(), handler))
    return replica::WriteOutcome{.error = Errc::overloaded};
  const bool is_put = request.kind == WriteRequest::Kind::put;
  const std::uint64_t added_bytes = is_put ? MemoryLimit::bytes_of_entry(request.key, request.value) : 0;
  const replica::Shortage shortage =
      parts_.memory.may_refuse() ? shortage_for(added_bytes, false) : replica::Shortage();
  return measure_growth(shortage.exists ? 0 : added_bytes, [&] {
    return role_.keys().write(request, options, table_.operation_time(now_), handler, effects_, shortage);
  });
}

template <typename Run>
std::optional<replica::TransactionOutcome> Primary::run_steps(std::span<const TransactionStep> steps,
                                                              TransactionHandler& handler, Run run) {
  ++slot_.operations;
  if (std::ranges::any_of(steps, base::is_reserved_key, &TransactionStep::key))
    return replica::TransactionOutcome{.error = Errc::invalid_argument};
  if (role_.waits_for_storage() && !reserve_for_wait(base::memory_of_steps(steps), handler))
    return replica::TransactionOutcome{.error = Errc::overloaded};
  const std::uint64_t added_bytes = bytes_added_by(steps);
  const auto sets_expiry = [](const TransactionStep& step) { return step.action == TransactionStep::Action::expire; };
  const replica::Shortage shortage = parts_.memory.may_refuse()
                                         ? shortage_for(added_bytes, std::ranges::any_of(steps, sets_expiry))
                                         : replica::Shortage();
  return measure_growth(shortage.exists ? 0 : added_bytes, [&] { return run(table_.operation_time(now_), shortage); });
}

std::optional<replica::TransactionOutcome> Primary::transact(std::span<const TransactionStep> steps,
                                                             const wire::WriteAttempt& attempt, Duration wait,
                                                             TransactionHandler& handler) {
  if (!table_.share_partition(steps)) return coordinate(steps, attempt, wait, handler);
  return run_steps(steps, handler, [&](const replica::OperationTime& time, replica::Shortage shortage) {
    return role_.transactions().transact(steps, time, handler, effects_, shortage, attempt);
  });
}

std::optional<replica::TransactionOutcome> Primary::coordinate(std::span<const TransactionStep> steps,
                                                               const wire::WriteAttempt& attempt, Duration wait,
                                                               TransactionHandler& handler) {
  // The node that began the transaction may have joined another cluster since.
  if (!table_.allows_cross_partition()) return replica::TransactionOutcome{.error = Errc::different_slots};
  if (!reserve_for_wait(base::memory_of_steps(steps), handler))
    return replica::TransactionOutcome{.error = Errc::overloaded};
  const Instant deadline = now_ + before_refusal(wait + kWaitMargin);
  auto begin = [&host = parts_.transactions, steps = OwnedSteps(steps), attempt, deadline,
                handler = std::move(handler)](std::error_code) mutable {
    host.coordinate(std::move(steps), attempt, deadline, std::move(handler));
  };
  effects_.done.push_back({std::move(begin), {}});
  return std::nullopt;
}

bool Primary::open(replica::OpenTransaction transaction) {
  if (!may_open()) return false;
  ledger().decisions().open(std::move(transaction));
  return true;
}

std::optional<replica::TransactionOutcome> Primary::prepare(const request::Prepare& request,
                                                            TransactionHandler& handler) {
  if (!table_.allows_cross_partition()) return replica::TransactionOutcome{.error = Errc::different_slots};
  if (request.transaction.home >= table_.size() || !table_.share_partition(request.steps()))
    return replica::TransactionOutcome{.error = Errc::invalid_argument};
  return run_steps(request.steps(), handler, [&](const replica::OperationTime& time, replica::Shortage shortage) {
    return role_.transactions().prepare(request, time, handler, effects_, shortage);
  });
}

void Primary::commit(replica::Commit commit, const wire::WriteAttempt& attempt, TransactionHandler handler) {
  const auto run = [&](const replica::OperationTime& time, replica::Shortage shortage) {
    return role_.transactions().commit(std::move(commit), time, handler, effects_, shortage, attempt);
  };
  effects_.answer(handler, run_steps(commit.part.steps, handler, run));
}

void Primary::finish(const request::Finish& request, request::Handler<request::Finish> handler) {
  // Its sender repeats it, also while a disk hangs.
  if (role_.waits_for_storage() && !reserve_for_wait(0, handler))
    return effects_.done.push_back({without_result(std::move(handler)), Errc::not_applied});
  ledger().finish(request, table_.cluster_time(now_), without_result(std::move(handler)), effects_);
}

void Primary::push(const request::Push& request, request::Handler<request::Push> handler) {
  const bool was_open = ledger().decisions().is_open(request.id);
  ledger().push(request, table_.patience(), std::move(handler), effects_);
  if (was_open && !ledger().decisions().is_open(request.id)) ++parts_.metrics.transactions.wounds;
}

replica::Shortage Primary::shortage_for(std::uint64_t added_bytes, bool rewrites) const {
  const bool fits = has_room(added_bytes);
  if (fits && !rewrites) return {};
  MemoryLimit& memory = parts_.memory;
  bool is_disk_full = memory.is_disk_full();
  if (memory.has_full_members()) {
    const ClusterMapPtr map = table_.map();
    for (const NodeId backup : map->partitions[slot_.replica->partition()].backups) {
      const NodeRecord* const node = map->find(backup);
      is_disk_full = is_disk_full || (node != nullptr && node->is_durable && memory.is_one_full({&backup, 1}));
    }
  }
  return {.exists = !fits || is_disk_full, .disk = is_disk_full ? &memory.renewals() : nullptr};
}

bool Primary::has_room(std::uint64_t added_bytes) const {
  if (added_bytes == 0) return true;
  MemoryLimit& memory = parts_.memory;
  if (memory.must_evict()) parts_.host.wake_eviction();
  if (!memory.fits_here(added_bytes)) return false;
  return !memory.has_full_members() ||
         !memory.is_one_full(table_.map()->partitions[slot_.replica->partition()].backups);
}

void Primary::poll(const wire::PollRequest& request, request::Handler<request::Poll> handler) {
  const std::uint64_t new_feed_id = request.feed == 0 ? parts_.scheduler.random() | 1U : 0;
  role_.polls().poll(request, slot_.revision, table_.cluster_time(now_), new_feed_id, std::move(handler), effects_);
}

void Primary::poll(const wire::GroupPoll& request, request::Handler<request::Poll> handler) {
  const std::uint64_t random = request.added.empty() ? 0 : parts_.scheduler.random();
  role_.polls().poll(request, table_.journal_time(slot_.revision, now_), random, std::move(handler), effects_);
}

void Primary::merge(wire::MergeBatch batch, request::Handler<request::Merge> handler) {
  if (!parts_.memory.take_room_for_join(MemoryLimit::bytes_of_puts(batch.changes)))
    return effects_.done.push_back({without_result(std::move(handler)), Errc::out_of_memory});
  parts_.origins.add_from(batch.changes);
  role_.joins().merge(std::move(batch), table_.operation_time(now_), without_result(std::move(handler)), effects_);
}

void Primary::drop_copies(ClusterId cluster, request::Handler<request::DropCopies> handler) {
  role_.joins().drop_copies(cluster, without_result(std::move(handler)), effects_);
}

void Primary::find_outcome(const wire::WriteAttempt& attempt, request::Handler<request::FindOutcome> handler) {
  if (role_.waits_for_storage() && !reserve_for_wait(0, handler))
    return effects_.done.push_back({without_result(std::move(handler)), Errc::not_applied});
  role_.sequencer().find_outcome(attempt, std::move(handler), effects_);
}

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
    scanned.chunk.entries.insert(scanned.chunk.entries.end(), read.entries.begin(), read.entries.end());
    parts.table.scan_meter().note(prefix, partition, request.from, scanned.chunk);
    const bool has_whole_group = scanned.chunk.next == kScanEnd || first_in_group(scanned.chunk.next) > request.from;
    if (has_whole_group) return handler({}, page_of(std::move(scanned.chunk), request, now_ms));
    if (skips) read = std::move(scanned.chunk);  // a cursor cannot name a place inside a group
    const auto scan_more = [&](Primary& primary) {
      primary.scan_for_page(request, std::move(read), skips ? scan_bytes : scan_bytes * 4, std::move(handler));
    };
    if (!with_primary(parts, partition, scan_more, [](PartitionSlot&) {})) handler(Errc::not_applied, {});
  };
  // A scan that uses the index of prefixes ends at the first damage.
  const ScanFilter filter{.prefix = request.skips_damaged ? std::string_view() : request.prefix,
                          .with_values = request.with_values && !request.only_counts};
  effects_.answer(on_scanned, role_.keys().scan(from, scan_bytes, on_scanned, effects_, time, filter));
}

}  // namespace dht::node
