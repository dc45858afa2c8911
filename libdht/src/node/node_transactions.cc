// Node::Impl: transactions, and listings of the whole table.

#include <algorithm>
#include <memory>
#include <utility>

#include <dht/error.h>
#include <dht/partitioner.h>

#include "base/handler_scope.h"
#include "base/transaction_run.h"
#include "node/node_impl.h"

namespace dht {
namespace {

constexpr unsigned kPartitionBits = 14;
constexpr unsigned kClusterBits = 12;  ///< the first of them is always set, so that a small number is no cursor
static_assert(kClusterBits + kPartitionBits + node::kCursorPositionBits == 53, "a double has 53 bits for an integer");
/// A page ends after this many requests to partitions, even if it is not full. So a page does not take long if the
/// table is small, or if few keys have the prefix.
constexpr unsigned kMostRequestsOfPage = 128;

/// A place in the listing of one cluster.
struct ListPlace {
  PartitionId partition = 0;
  ScanCursor position = 0;
};

/// A few bits that tell two clusters apart. Their entries have different positions.
std::uint64_t mark_of(const ClusterMap& map) noexcept {
  return (map.table().value | std::uint64_t{1} << 63) >> (64 - kClusterBits);
}

TableCursor encode_cursor(const ClusterMap& map, const ListPlace& place) noexcept {
  return (((mark_of(map) << kPartitionBits) | place.partition) << node::kCursorPositionBits) |
         (place.position >> (64 - node::kCursorPositionBits));
}

/// Returns nullopt if no listing has given this cursor. A cursor of another cluster means the beginning.
std::optional<ListPlace> decode_cursor(const ClusterMap& map, TableCursor cursor) noexcept {
  if (cursor != 0 && cursor >> 52 != 1) return std::nullopt;
  if (cursor == 0 || cursor >> (kPartitionBits + node::kCursorPositionBits) != mark_of(map)) return ListPlace{};
  const ListPlace place{
      .partition = static_cast<PartitionId>(cursor >> node::kCursorPositionBits) & ((1U << kPartitionBits) - 1),
      .position = cursor << (64 - node::kCursorPositionBits)};
  return place.partition < map.settings.partitions ? std::optional(place) : std::nullopt;
}

}  // namespace

std::error_code Node::Impl::check_transaction(std::span<const TransactionStep> steps) const {
  if (const auto error = base::check_steps(steps, options_.max_key_bytes, options_.max_value_bytes)) return error;
  if (steps.size() == 1) return {};
  const auto is_in_slot = [slot = hash_slot(steps.front().key)](const TransactionStep& step) {
    return hash_slot(step.key) == slot;
  };
  const bool are_together =
      std::ranges::all_of(steps.subspan(1), is_in_slot) && current()->table().share_partition(steps);
  return are_together ? std::error_code() : Errc::different_slots;
}

OperationId Node::Impl::transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                                 TransactionHandler handler) {
  const std::error_code error = check_node();
  return current()->requests().transact(steps, options, handler, error ? error : check_transaction(steps));
}

/// One page of a listing. It asks the primaries of the partitions one after the other.
struct Node::Impl::Listing {
  SessionPtr session;
  ListPlace at;
  PartitionId end = 0;  ///< the first partition that is not listed
  unsigned requests = 0;
  std::string prefix;
  bool with_values = true;
  bool only_counts = false;
  bool only_own = false;
  std::size_t page_bytes = 0;
  std::uint32_t page_entries = 0;
  Instant deadline{};
  /// After this time the page ends without a request to a further partition. Otherwise, on a slow network, every page
  /// would miss its deadline.
  Instant no_requests_after{};
  std::size_t bytes = 0;
  TablePage page{};
  TablePageHandler handler;
};

OperationId Node::Impl::list(TableCursor from, const ListOptions& options, TablePageHandler handler) {
  const bool must_defer = base::HandlerScope::must_defer_answer();
  const base::HandlerScope scope;
  const SessionPtr session = current();
  const ClusterMapPtr map = session->map();
  std::error_code error = check_node();
  auto place = decode_cursor(*map, from);
  if (!error && (!place || options.prefix.size() > options_.max_key_bytes)) error = Errc::invalid_argument;
  auto listing = std::make_shared<Listing>();
  listing->handler = std::move(handler);
  if (error) {
    const auto refuse = [listing, error] { listing->handler(error, {}); };
    must_defer ? strand_.post(refuse) : refuse();
    return 0;
  }
  listing->session = session;
  listing->end = map->settings.partitions;
  const bool is_in_one = has_hash_tag(options.prefix) && map->settings.partitioner == kHashSlotPartitionerName;
  if (is_in_one) {
    const PartitionId only = session->table().partition_of(options.prefix);
    if (place->partition != only) *place = {.partition = only};
    listing->end = only + 1;
  }
  listing->at = *place;
  listing->prefix = options.prefix;
  listing->with_values = options.with_values;
  listing->only_counts = options.only_counts;
  listing->only_own = options.only_own;
  listing->page_bytes = std::clamp<std::size_t>(options.page_bytes, 1, kMaxValueBytes);
  listing->page_entries = std::max<std::uint32_t>(options.page_entries, 1);
  listing->deadline = deadline_after(options.deadline);
  listing->no_requests_after = deadline_after(options.deadline / 4);
  must_defer ? strand_.post([this, listing] { ask_next_partition(listing); }) : ask_next_partition(listing);
  return 0;
}

void Node::Impl::ask_next_partition(const std::shared_ptr<Listing>& listing) {
  if (listing->only_own && listing->session->map()->partitions[listing->at.partition].primary != id_) {
    return take_part(listing, {});
  }
  auto operation = node::make_operation(node::Operation::Kind::list, operations_.next_id(), listing->session->cluster(),
                                        listing->deadline);
  operation->partition = listing->at.partition;
  operation->body = wire::encode(wire::ListRequest{
      .from = listing->at.position,
      .page_bytes = static_cast<std::uint32_t>(listing->page_bytes - std::min(listing->bytes, listing->page_bytes - 1)),
      .page_entries = listing->page_entries - static_cast<std::uint32_t>(listing->page.entries.size()),
      .with_values = listing->with_values,
      .only_counts = listing->only_counts,
      .prefix = listing->prefix});
  operation->on_list = [this, listing](std::error_code error, wire::PartitionPage part) {
    if (error) return listing->handler(error, {});
    take_part(listing, std::move(part));
  };
  listing->session->requests().begin(std::move(operation));
}

void Node::Impl::take_part(const std::shared_ptr<Listing>& listing, wire::PartitionPage part) {
  const base::HandlerScope scope;  // counts the nested answers: see below
  for (ListedEntry& listed : part.entries) {
    listing->bytes += listed.key.size() + listed.entry.value.size();
    listing->page.entries.push_back(std::move(listed));
  }
  listing->page.count += part.count;
  listing->at.position = part.next;
  if (part.next == kScanEnd) listing->at = {.partition = listing->at.partition + 1};
  const bool is_last = listing->at.partition >= listing->end;
  const bool is_full = listing->bytes >= listing->page_bytes || listing->page.entries.size() >= listing->page_entries;
  const bool is_late = parts_.scheduler->now() > listing->no_requests_after;
  if (!is_last && !is_full && !is_late && ++listing->requests < kMostRequestsOfPage) {
    // Answers may nest only so deep, so the next partition is asked in a task of its own.
    if (!base::HandlerScope::must_defer_answer()) return ask_next_partition(listing);
    return strand_.post([this, listing] { ask_next_partition(listing); });
  }
  listing->page.next = is_last ? 0 : encode_cursor(*listing->session->map(), listing->at);
  listing->handler({}, std::move(listing->page));
}

}  // namespace dht
