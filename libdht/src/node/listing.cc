#include "node/listing.h"

#include <algorithm>
#include <utility>

#include "model/tree/head.h"

namespace dht::node {
namespace {

constexpr unsigned kPartitionBits = 14;
constexpr unsigned kClusterBits = 12;  ///< the first of them is always set, so that a small number is no cursor
static_assert(kClusterBits + kPartitionBits + kCursorPositionBits == 53, "a double has 53 bits for an integer");

std::size_t bytes_of(const ListedEntry& listed) noexcept { return listed.key.size() + listed.entry.value.size(); }

}  // namespace

std::optional<Listing> Listing::begin(const ClusterMap& map, TableCursor from, const ListOptions& options,
                                      std::optional<PartitionId> only) {
  if (from != 0 && from >> 52 != 1) return std::nullopt;
  Listing listing;
  listing.mark_ = (map.table().value | std::uint64_t{1} << 63) >> (64 - kClusterBits);
  if (from >> (kPartitionBits + kCursorPositionBits) != listing.mark_) from = 0;
  const auto partition = static_cast<PartitionId>(from >> kCursorPositionBits) & ((1U << kPartitionBits) - 1);
  if (partition >= map.settings.partitions) return std::nullopt;
  if (options.segment >= options.segments) return std::nullopt;
  const auto begin_of = [&](std::uint64_t segment) {
    return static_cast<PartitionId>(segment * map.settings.partitions / options.segments);
  };
  listing.partition_ = std::max(only.value_or(partition), begin_of(options.segment));
  listing.end_ = std::min(only ? *only + 1 : map.settings.partitions, begin_of(options.segment + std::uint64_t{1}));
  // These answers come from the statistics, and cost next to nothing.
  if (options.only_counts && options.prefix.empty()) listing.window_ = PartitionWindow<Answer>(kWidestWindow);
  listing.prefix_ = options.prefix;
  listing.whole_ = {
      .from = listing.partition_ == partition ? from << (64 - kCursorPositionBits) : 0,
      .page_bytes = static_cast<std::uint32_t>(std::clamp<std::size_t>(options.page_bytes, 1, kMaxValueBytes)),
      .page_entries = std::max<std::uint32_t>(options.page_entries, 1),
      .with_values = options.with_values,
      .only_counts = options.only_counts,
      .skips_damaged = options.skips_damaged && options.only_own,
      .summarizes = options.summarizes};
  return listing;
}

std::optional<Listing::Question> Listing::ask_next(std::size_t widest) {
  const std::optional<PartitionId> offset = window_.ask_next(end_ - partition_, widest, filled());
  if (!offset) return std::nullopt;
  request::ListPartition next = whole_;
  next.page_bytes -= static_cast<std::uint32_t>(bytes_);
  next.page_entries -= static_cast<std::uint32_t>(page_.entries.size());
  next.prefix = prefix_;
  if (*offset == 0) {
    is_first_exact_ = true;
  } else {
    next.from = 0;
    next.page_bytes = static_cast<std::uint32_t>(window_.share_of(next.page_bytes));
  }
  return Question{partition_ + *offset, next};
}

void Listing::put(PartitionId partition, std::error_code error, request::PartitionPage part) {
  window_.put(partition - partition_, {error, std::move(part)});
}

std::optional<Listing::Outcome> Listing::take_answers(bool is_late) {
  bool has_advanced = false;
  while (partition_ < end_) {
    std::optional<Answer> answer = window_.take();
    if (!answer) return is_late && has_advanced ? std::optional(finish()) : std::nullopt;
    if (answer->error) return Outcome{answer->error};
    // Only the primary can tell where to cut an answer that is too long.
    if (!std::exchange(is_first_exact_, false) && !fits(answer->part)) continue;
    for (ListedEntry& listed : answer->part.entries) {
      if (const auto head = whole_.summarizes ? std::nullopt : base::head_in(listed.entry))
        return Outcome{base::error_of_head(*head, kMaxCollectionReadBytes), {.entries = {std::move(listed)}}};
      bytes_ += bytes_of(listed);
      page_.entries.push_back(std::move(listed));
    }
    page_.count += answer->part.count;
    const bool is_complete = answer->part.next == kScanEnd;
    whole_.from = is_complete ? 0 : answer->part.next;
    if (is_complete) ++partition_;
    window_.advance(is_complete);
    has_advanced = true;
    if (filled() >= 1 || window_.is_spent()) break;
  }
  return finish();
}

bool Listing::fits(const request::PartitionPage& part) const noexcept {
  std::size_t bytes = bytes_;
  for (std::size_t i = 0; i + 1 < part.entries.size(); ++i)
    bytes += bytes_of(part.entries[i]);
  return bytes < whole_.page_bytes && page_.entries.size() + part.entries.size() <= whole_.page_entries;
}

double Listing::filled() const noexcept {
  return std::max(static_cast<double>(bytes_) / whole_.page_bytes,
                  static_cast<double>(page_.entries.size()) / whole_.page_entries);
}

Listing::Outcome Listing::finish() {
  if (partition_ < end_) {
    page_.next =
        (((mark_ << kPartitionBits) | partition_) << kCursorPositionBits) | (whole_.from >> (64 - kCursorPositionBits));
  }
  return {.page = std::move(page_)};
}

}  // namespace dht::node
