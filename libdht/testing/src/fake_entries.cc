#include "fake_entries.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include <dht/error.h>
#include <dht/partitioner.h>

#include "model/transaction_cost.h"
#include "model/transaction_parts.h"
#include "wire/watch.h"

namespace dht::testing {

namespace {

/// Returns `stored` as a reader sees it.
Entry entry_at(std::uint64_t now_ms, const StoredEntry& stored) {
  return {.value = stored.value, .version = stored.version, .ttl = base::ttl_at(now_ms, stored.expires_at_ms)};
}

PartitionId default_partition_of(std::string_view key) noexcept {
  return HashSlotPartitioner().partition_of(key, default_partition_count(1));
}

}  // namespace

std::error_code FakeEntries::read(std::string_view key, const ReadOptions& options, std::optional<Entry>& result) {
  const StoredEntry* const stored = find(key);
  const Version version = stored == nullptr ? 0 : stored->version;
  if (options.changed_from == version) return Errc::unchanged;
  if (stored == nullptr) return {};
  Entry entry = entry_at(now_ms_, *stored);
  const std::error_code error =
      options.summarizes ? std::error_code() : flatten(key, entry, base::most_collection_bytes(max_value_bytes_));
  if (!error) result = std::move(entry);
  return error;
}

std::optional<std::string> FakeEntries::read(const base::PageName& page, Version /*head_version*/) {
  const auto tree = pages_.find(page.tree);
  if (tree == pages_.end() || !tree->second.contains(page.number)) return std::nullopt;
  return tree->second.at(page.number);
}

std::error_code FakeEntries::flatten(std::string_view key, Entry& entry, std::size_t most_bytes) {
  const std::optional<base::Head> head = base::head_in(entry);
  if (!head) return {};
  if (head->is_incomplete || head->flat_bytes > most_bytes) return base::error_of_head(*head, most_bytes);
  entry.value = Value(base::read_flat_form(key, *head, entry.version, *this).value());
  return {};
}

std::error_code FakeEntries::transact(std::span<const TransactionStep> steps, TransactionResult& result) {
  const base::TransactionParts parts(steps, default_partition_of);
  if (!parts.are_within_limits(kMaxPartitionSteps)) return Errc::too_large;
  if (!parts.can_run_in_order()) return Errc::invalid_argument;
  std::vector<base::TransactionPart> in_order(parts.get().begin(), parts.get().end());
  if (in_order.front().awaits_pop()) std::ranges::rotate(in_order, in_order.begin() + 1);
  std::optional<OwnedSteps> with_popped;
  std::vector<base::TransactionRun> runs;
  TransactionResult whole{.steps = std::vector<StepResult>(steps.size())};
  std::size_t counted_bytes = 0;
  for (base::TransactionPart& part : in_order) {
    if (part.awaits_pop()) part.steps = with_popped.emplace(part.with_popped(whole)).get();
    base::TransactionRun& run = runs.emplace_back(part.steps);
    for (std::size_t i = 0; i < run.keys().size(); ++i) {
      if (const StoredEntry* stored = find(run.keys()[i].key)) run.set_entry(i, *stored);
      if (is_watched_) run.watch(i);
      run.keys()[i].has_value_watch =
          std::ranges::any_of(prefixes_with_values_,
                              [key = run.keys()[i].key](const std::string& prefix) { return key.starts_with(prefix); });
    }
    const auto next_version = [this](bool is_for_head) {
      return last_version_ = base::version_from(last_version_ + 1, is_for_head);
    };
    if (const std::error_code error =
            run.run(now_ms_, max_value_bytes_, next_version, nullptr, {.is_allowed = true, .store = this})) {
      result = part.failure(run.result());
      return error;
    }
    run.result().touched_bytes = run.read_bytes();
    for (const StorageChange& change : run.changes())
      run.result().touched_bytes += change.value.size();
    counted_bytes += base::counted_bytes(part.steps, run.result());
    if (parts.get().size() > 1 && counted_bytes > base::kMaxTotalTouchedBytes) return Errc::too_large;
    part.add_result(std::move(run.result()), whole);
  }
  if (runs.size() > 1 && base::value_bytes_in(whole) > kMaxTotalTransactionBytes) return Errc::too_large;
  ++last_stamp_.tick;
  for (base::TransactionRun& run : runs) {
    for (const StorageChange& change : run.changes()) {
      if (!base::is_reserved_key(change.key)) record(change, ChangeCause::client);
      apply(change);
    }
  }
  result = std::move(whole);
  return {};
}

std::error_code FakeEntries::list(TableCursor from, const ListOptions& options, TablePage& page) {
  if (options.segment != 0) return {};
  std::size_t bytes = 0;
  for (auto at = entries_.lower_bound({from, {}}); at != entries_.end(); ++at) {
    const auto& [place, stored] = *at;
    const bool is_full = bytes >= options.page_bytes || page.entries.size() >= options.page_entries;
    // Entries with the same cursor share a page, because no cursor points between them.
    if (!page.entries.empty() && is_full && place.cursor >= page.next) return {};
    page.next = place.cursor + 1;
    if (!place.key.starts_with(options.prefix)) continue;
    if (options.only_counts) {
      ++page.count;
      continue;
    }
    Entry entry = entry_at(now_ms_, stored);
    if (!options.with_values) entry.value = Value();
    if (!options.summarizes) {
      if (const std::error_code error = flatten(place.key, entry, base::most_collection_bytes(max_value_bytes_))) {
        page = {.entries = {{place.key, std::move(entry)}}};
        return error;
      }
    }
    bytes += place.key.size() + entry.value.size();
    page.entries.push_back({.key = place.key, .entry = std::move(entry)});
  }
  page.next = 0;
  return {};
}

std::error_code FakeEntries::read_changes(const ChangeQuery& query, ChangePage& page) {
  std::optional<wire::WatchCursor> cursor;
  if (Status refusal = wire::read_position(query, cursor)) {
    page.refusal = std::move(refusal.message);
    return refusal.code;
  }
  is_watched_ = true;
  const bool wants_values = query.with_values && !query.summarizes;
  if (wants_values) prefixes_with_values_.emplace(query.prefix);
  if (cursor == wire::kCursorWithoutListing) cursor = {.lineage = lineage_, .low_water = last_stamp_};
  page.is_gone =
      cursor && (cursor->lineage != lineage_ || cursor->low_water < horizon_ || cursor->low_water > last_stamp_);
  if (page.is_gone) return {};
  const auto add = [&](const StorageChange& change, ChangeCause cause, ChangeStamp stamp,
                       std::string_view events = {}) {
    if (!change.key.starts_with(query.prefix)) return;
    const bool is_put = change.kind == StorageChange::Kind::put;
    WatchEvent& event =
        page.events.emplace_back(WatchEvent{.kind = is_put ? WatchEvent::Kind::put : WatchEvent::Kind::erase,
                                            .key = std::string(change.key),
                                            .cause = cause,
                                            .position = {0, stamp},
                                            .events = std::string(events)});
    if (is_put) event.entry = entry_at(now_ms_, entry_of(change));
    if (!query.with_values) event.entry.value = Value();
  };
  if (cursor) {
    for (auto at = std::ranges::upper_bound(journal_, cursor->low_water, {}, &Recorded::stamp); at != journal_.end();
         ++at)
      add(wire::view_of(at->change), at->cause, at->stamp, at->events);
  } else {
    for (const auto& [place, stored] : entries_)
      add(put_of(place.key, stored), ChangeCause::listing, {});
  }
  for (WatchEvent& event : wants_values ? std::span(page.events) : std::span<WatchEvent>()) {
    if (!base::head_in(event.entry)) continue;
    if (cursor) {
      page = {.is_gone = true};
      return {};
    }
    if (flatten(event.key, event.entry, max_value_bytes_)) {
      page = {.refusal = "The watch has ended: the collection \"" + event.key + "\" is larger than a value."};
      return Errc::too_large;
    }
  }
  const wire::WatchCursor next{.lineage = lineage_, .low_water = last_stamp_, .is_synced = true};
  page.cursor = wire::encode(next);
  page.token = wire::token_of(next, query.prefix);
  page.is_synced = true;
  const bool is_news = !page.events.empty() || !cursor || !cursor->is_synced || query.catches_up;
  return is_news ? std::error_code() : Errc::unchanged;
}

void FakeEntries::forget_changes() {
  ++lineage_;
  journal_.clear();
}

void FakeEntries::record(const StorageChange& change, ChangeCause cause) {
  constexpr std::size_t kMostRecorded = 100'000;
  if (!is_watched_) return;
  journal_.push_back({last_stamp_, cause, wire::owned(change), std::string(change.events)});
  if (journal_.size() <= kMostRecorded) return;
  horizon_ = journal_.front().stamp;
  journal_.pop_front();
}

void FakeEntries::set_time(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  for (; next_end_ms() <= now_ms; ends_.erase(ends_.begin())) {
    ++last_stamp_.tick;
    record({.kind = StorageChange::Kind::erase, .key = ends_.begin()->second.key}, ChangeCause::expiry);
    if (const auto head = base::head_in(entries_.at(ends_.begin()->second))) pages_.erase(head->id);
    entries_.erase(ends_.begin()->second);
  }
}

std::uint64_t FakeEntries::next_end_ms() const noexcept {
  return ends_.empty() ? PartitionStorage::kNeverExpires : ends_.begin()->first;
}

std::size_t FakeEntries::size_at(std::uint64_t now_ms) const {
  const auto ended = std::distance(ends_.begin(), ends_.lower_bound({now_ms + 1, {}}));
  return entries_.size() - static_cast<std::size_t>(ended);
}

FakeEntries::Place FakeEntries::place_of(std::string_view key) {
  constexpr int kUnusedBits = 64 - 53;  // a TableCursor has at most 53 bits
  return {.cursor = scan_position(0, key) >> kUnusedBits, .key = std::string(key)};
}

const StoredEntry* FakeEntries::find(std::string_view key) const {
  const auto found = entries_.find(place_of(key));
  return found == entries_.end() ? nullptr : &found->second;
}

/// Garbage is dropped at once.
void FakeEntries::apply_hidden(const StorageChange& change) {
  const std::optional<base::PageName> page = base::page_of_key(change.key);
  if (!page) {
    const base::PageNote note = base::PageNote::decode(change.value);
    for (const std::string& garbage : note.garbage())
      pages_.erase(base::decode_garbage(garbage).value().tree);
  } else if (change.kind == StorageChange::Kind::put) {
    pages_[page->tree][page->number] = change.value;
  } else {
    pages_[page->tree].erase(page->number);
  }
}

void FakeEntries::apply(const StorageChange& change) {
  if (base::is_reserved_key(change.key)) return apply_hidden(change);
  const Place place = place_of(change.key);
  if (const auto replaced = entries_.extract(place)) ends_.erase({replaced.mapped().expires_at_ms, place});
  if (change.kind == StorageChange::Kind::erase) return;
  entries_.emplace(place, entry_of(change));
  if (change.expires_at_ms != 0) ends_.emplace(change.expires_at_ms, place);
}

}  // namespace dht::testing
