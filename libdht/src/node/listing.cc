#include "node/listing.h"

#include <algorithm>
#include <utility>

namespace dht::node {
namespace {

constexpr unsigned kPartitionBits = 14;
constexpr unsigned kClusterBits = 12;  ///< the first of them is always set, so that a small number is no cursor
static_assert(kClusterBits + kPartitionBits + kCursorPositionBits == 53, "a double has 53 bits for an integer");
/// A page ends after this many requests to partitions, even if it is not full. So a page does not take long if the
/// table is small, or if few keys have the prefix.
constexpr unsigned kMostRequestsOfPage = 128;

}  // namespace

std::optional<Listing> Listing::begin(const ClusterMap& map, TableCursor from, const ListOptions& options,
                                      std::optional<PartitionId> only) {
  if (from != 0 && from >> 52 != 1) return std::nullopt;
  Listing listing;
  listing.mark_ = (map.table().value | std::uint64_t{1} << 63) >> (64 - kClusterBits);
  if (from >> (kPartitionBits + kCursorPositionBits) != listing.mark_) from = 0;
  const auto partition = static_cast<PartitionId>(from >> kCursorPositionBits) & ((1U << kPartitionBits) - 1);
  if (partition >= map.settings.partitions) return std::nullopt;
  listing.partition_ = only.value_or(partition);
  listing.end_ = only ? *only + 1 : map.settings.partitions;
  listing.prefix_ = options.prefix;
  listing.whole_ = {
      .from = listing.partition_ == partition ? from << (64 - kCursorPositionBits) : 0,
      .page_bytes = static_cast<std::uint32_t>(std::clamp<std::size_t>(options.page_bytes, 1, kMaxValueBytes)),
      .page_entries = std::max<std::uint32_t>(options.page_entries, 1),
      .with_values = options.with_values,
      .only_counts = options.only_counts};
  return listing;
}

request::ListPartition Listing::next_request() const {
  request::ListPartition next = whole_;
  next.page_bytes -= static_cast<std::uint32_t>(bytes_);
  next.page_entries -= static_cast<std::uint32_t>(page_.entries.size());
  next.prefix = prefix_;
  return next;
}

std::optional<TablePage> Listing::take(request::PartitionPage part, bool is_late) {
  for (ListedEntry& listed : part.entries) {
    bytes_ += listed.key.size() + listed.entry.value.size();
    page_.entries.push_back(std::move(listed));
  }
  page_.count += part.count;
  whole_.from = part.next == kScanEnd ? 0 : part.next;
  if (part.next == kScanEnd) ++partition_;
  if (partition_ >= end_) return std::move(page_);
  const bool is_full = bytes_ >= whole_.page_bytes || page_.entries.size() >= whole_.page_entries;
  if (!is_full && !is_late && ++requests_ < kMostRequestsOfPage) return std::nullopt;
  page_.next =
      (((mark_ << kPartitionBits) | partition_) << kCursorPositionBits) | (whole_.from >> (64 - kCursorPositionBits));
  return std::move(page_);
}

}  // namespace dht::node
