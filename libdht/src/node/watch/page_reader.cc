#include "node/watch/page_reader.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include <dht/text.h>

#include "model/transaction_run.h"

namespace dht::node {
namespace {

constexpr std::size_t kChangePageBytes = std::size_t{128} * 1024;
constexpr std::uint32_t kStepBytes = 64 * 1024;
/// Most of the entries that a step reads may lack the prefix.
constexpr std::size_t kLeastStepBytes = std::size_t{16} * 1024;
constexpr std::chrono::milliseconds kUnknownAge{UINT32_MAX};

bool takes_heads(const ChangeQuery& query) noexcept {
  return !query.with_values || query.summarizes || query.with_pages;
}

/// A watch stays with its first feeds, because only they have its history.
base::FeedKind kind_of_feed(const ChangeQuery& query, const std::optional<wire::WatchCursor>& cursor, bool has_kinds) {
  const bool is_new = !cursor || cursor == wire::kCursorWithoutListing;
  if (is_new ? !has_kinds || !takes_heads(query) : !cursor->has_heads) return base::FeedKind::values;
  return query.with_pages ? base::FeedKind::pages : base::FeedKind::summaries;
}

}  // namespace

PageReader::PageReader(const ChangeQuery& query, std::optional<wire::WatchCursor> cursor, bool has_feed_kinds)
    : prefix_(base::FeedName{kind_of_feed(query, cursor, has_feed_kinds), query.prefix}.text()),
      with_values_(query.with_values),
      takes_heads_(takes_heads(query)),
      skips_listing_(cursor == wire::kCursorWithoutListing),
      is_new_(!cursor || skips_listing_),
      cursor_(cursor.value_or(wire::WatchCursor{})),
      wants_refresh_((query.catches_up && cursor) || skips_listing_) {
  if (query.catches_up) cursor_.is_synced = false;
}

/// Without a listing, nothing else covers what the first partitions send while a slow one is opening.
void PageReader::note_opening(const PrefixBuffer& buffer) noexcept {
  if (!skips_listing_ || !is_new_ || cursor_.reader == buffer.id()) return;
  cursor_.reader = buffer.id();
  cursor_.next_item = buffer.end();
}

PageReader::Need PageReader::advance(PrefixBuffer& buffer, std::uint64_t now_ms) {
  // Attaching anew repeats changes, which must not be in one page.
  if ((has_advanced() || window_) && !is_attached_to(buffer)) return Need::nothing;
  if (page_.is_gone || !attach(buffer)) {
    page_.is_gone = true;
    return Need::nothing;
  }
  if (wants_refresh_) {
    if (awaited_refresh_ == 0) awaited_refresh_ = buffer.refresh();
    if (buffer.refreshes() < awaited_refresh_) return Need::refresh;
    wants_refresh_ = false;
    cursor_.synced_at_item = buffer.end();
  }
  // Only before the polls: later the buffer may have changes that a poll has brought into this page, too.
  if (!window_) take_buffered(buffer, now_ms);
  if (page_.is_gone) return Need::nothing;
  const bool is_whole = cursor_.followed == partitions_;
  if (!cursor_.is_synced && is_whole && cursor_.next_item >= cursor_.synced_at_item) {
    cursor_.is_synced = true;
    return Need::nothing;
  }
  if (is_full()) return Need::nothing;
  if (!is_whole) return Need::poll;
  return has_advanced() ? Need::nothing : Need::changes;
}

bool PageReader::is_attached_to(const PrefixBuffer& buffer) const noexcept {
  return cursor_.reader == buffer.id() && buffer.begin() <= cursor_.next_item && cursor_.next_item <= buffer.end();
}

bool PageReader::attach(PrefixBuffer& buffer) {
  first_partition_ = buffer.range().first_partition;
  partitions_ = buffer.range().partitions;
  if (std::exchange(is_new_, false)) {
    const PartitionId skipped = skips_listing_ ? partitions_ : 0;
    const bool has_waited = cursor_.reader == buffer.id();
    cursor_ = {.lineage = buffer.lineage(),
               .listed = skipped,
               .reader = buffer.id(),
               .next_item = has_waited ? std::max(cursor_.next_item, buffer.begin()) : buffer.end(),
               .followed = skipped,
               .has_heads = base::FeedName::of(prefix_).kind != base::FeedKind::values};
  }
  if (cursor_.lineage != buffer.lineage()) return false;
  cursor_.listed = std::min(cursor_.listed, partitions_);
  cursor_.followed = std::min(cursor_.followed, cursor_.listed);
  if (is_attached_to(buffer)) return true;
  const bool is_buffered = buffer.reaches_back_to(cursor_.low_water);
  cursor_.reader = buffer.id();
  cursor_.next_item = is_buffered ? buffer.begin() : buffer.end();
  cursor_.followed = is_buffered ? cursor_.listed : 0;
  cursor_.catch_up_after = cursor_.low_water;
  cursor_.synced_at_item = 0;
  // Asking each partition makes the watch current, but the buffer may lag.
  wants_refresh_ = is_buffered && !cursor_.is_synced;
  awaited_refresh_ = 0;
  return true;
}

void PageReader::take_buffered(PrefixBuffer& buffer, std::uint64_t now_ms) {
  for (; cursor_.next_item < buffer.end() && bytes_ < kChangePageBytes; ++cursor_.next_item) {
    const PrefixBuffer::Item& item = buffer.item(cursor_.next_item);
    if (item.partition < cursor_.followed && item.record.mark.stamp > cursor_.low_water)
      add(first_partition_ + item.partition, item.record, now_ms);
  }
  confirmed_at_.reset();
  const std::optional<PrefixBuffer::Progress> progress = buffer.progress_at(cursor_.next_item);
  if (!progress) return;
  // This holds also for the partitions that the page goes on to follow, because their polls begin later.
  confirmed_at_ = progress->confirmed_at;
  if (cursor_.followed == cursor_.listed) cursor_.low_water = std::max(cursor_.low_water, progress->low_water);
}

/// A page also ends after many round trips, so that the followed partitions are not left waiting.
bool PageReader::is_full() const noexcept { return bytes_ >= kChangePageBytes || (window_ && window_->is_spent()); }

std::optional<PageReader::Question> PageReader::ask_next(const PrefixBuffer& buffer, std::size_t widest) {
  if (!window_) window_.emplace();
  const std::optional<PartitionId> offset =
      window_->ask_next(partitions_ - cursor_.followed, widest, static_cast<double>(bytes_) / kChangePageBytes);
  if (!offset) return std::nullopt;
  const PartitionId at = cursor_.followed + *offset;
  wire::PollRequest request{
      .prefix = prefix_, .feed = buffer.feed_of(at), .page_bytes = kStepBytes, .with_values = with_values_};
  if (at < cursor_.listed) {
    request.after = *offset == 0 ? cursor_.catch_up_after : cursor_.low_water;
  } else {
    request.after = cursor_.list_after;
    request.position = at == cursor_.listed ? cursor_.list_position : 0;
  }
  if (*offset != 0)
    request.page_bytes = static_cast<std::uint32_t>(std::max(window_->share_of(kStepBytes), kLeastStepBytes));
  return Question{first_partition_ + at, request};
}

bool PageReader::take(PartitionId partition, std::optional<wire::PollAnswer> answer, std::uint64_t now_ms) {
  if (!window_) return false;
  window_->put(partition - first_partition_ - cursor_.followed, std::move(answer));
  while (!page_.is_gone && !is_full()) {
    const auto first = window_->take();
    if (!first) break;
    if (!*first) return false;
    const PartitionId followed = cursor_.followed;
    take_first(**first, now_ms);
    window_->advance(cursor_.followed != followed);
  }
  return true;
}

void PageReader::take_first(const wire::PollAnswer& answer, std::uint64_t now_ms) {
  ++polls_;
  page_.is_gone = answer.status == wire::PollAnswer::Status::gone;
  if (page_.is_gone) return;
  const PartitionId partition = first_partition_ + cursor_.followed;
  for (const wire::JournalRecord& record : answer.records)
    add(partition, record, now_ms);
  if (page_.is_gone) return;
  page_.reached.push_back({partition, answer.cursor});
  const bool is_done = answer.status == wire::PollAnswer::Status::complete && answer.position == kScanEnd;
  if (cursor_.followed == cursor_.listed) {
    cursor_.list_position = is_done ? 0 : answer.position;
    cursor_.list_after = answer.cursor;
    if (is_done) ++cursor_.listed;
  } else {
    cursor_.catch_up_after = is_done ? cursor_.low_water : answer.cursor;
  }
  if (is_done) ++cursor_.followed;
}

void PageReader::add(PartitionId partition, const wire::JournalRecord& record, std::uint64_t now_ms) {
  for (const StorageChange& change : record.changes) {
    const std::optional<base::PageName> page = base::page_of_key(change.key);
    if (page && change.kind == StorageChange::Kind::erase) continue;
    if (const auto head = takes_heads_ || page ? std::nullopt : base::head_in(change.version, change.value))
      return refuse_head(change.key, *head, record.mark.cause);
    WatchEvent& event = page_.events.emplace_back(WatchEvent{.kind = WatchEvent::Kind::erase,
                                                             .key = std::string(page ? page->owner : change.key),
                                                             .cause = record.mark.cause,
                                                             .position = {partition, record.mark.stamp},
                                                             .events = std::string(change.events)});
    if (page) event.page = fmt::format("{}.{}", page->tree, page->number);
    if (change.kind == StorageChange::Kind::put) {
      event.kind = WatchEvent::Kind::put;
      event.entry = {.value = with_values_ ? Value(change.value) : Value(),
                     .version = change.version,
                     .ttl = base::ttl_at(now_ms, change.expires_at_ms)};
    }
    bytes_ += sizeof event + event.key.size() + event.entry.value.size() + event.events.size();
  }
}

/// A new listing has the flat form of the collection, unless that is too large, too.
void PageReader::refuse_head(std::string_view key, const base::Head& head, ChangeCause cause) {
  page_.is_gone = true;
  if (cause != ChangeCause::listing || cursor_.has_heads) return;
  refusal_ = {
      Errc::too_large,
      fmt::format(
          "The watch has ended: the collection \"{}\" of {} bytes is {}. Watch another prefix, or ask for "
          "summaries or for no values. `dht watch` asks for summaries unless it has --json.",
          escape_as_text(key, "\""), head.flat_bytes,
          head.is_incomplete ? "incomplete, because its import has not ended" : "larger than a value, or corrupt")};
}

ChangePage PageReader::finish(Instant now) {
  if (page_.is_gone) return {.is_gone = true};
  page_.cursor = wire::encode(cursor_);
  if (cursor_.listed == partitions_) page_.token = wire::token_of(cursor_, base::FeedName::of(prefix_).prefix);
  page_.is_synced = cursor_.is_synced;
  page_.age = kUnknownAge;
  if (confirmed_at_ && cursor_.followed == cursor_.listed)
    page_.age = std::chrono::ceil<std::chrono::milliseconds>(now - *confirmed_at_);
  return std::move(page_);
}

}  // namespace dht::node
