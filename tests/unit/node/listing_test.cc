#include "node/listing.h"

#include <cstdint>
#include <optional>
#include <utility>

#include <doctest/doctest.h>

#include <dht/error.h>

namespace dht::node::listing_test {
namespace {

constexpr ScanCursor kHalf = ScanCursor{1} << 63U;

ClusterMap map_of(std::uint64_t cluster, PartitionId partitions) {
  ClusterMap map{.cluster = ClusterId{cluster << 52U}};
  map.settings.partitions = partitions;
  return map;
}

Listing listing_of(PartitionId partitions, const ListOptions& options = {}, TableCursor from = 0) {
  return Listing::begin(map_of(1, partitions), from, options, {}).value();
}

Listing::Question ask(Listing& listing) { return listing.ask_next(kWidestWindow).value(); }

std::optional<Listing::Outcome> answer(Listing& listing, PartitionId partition, request::PartitionPage part,
                                       bool is_late = false) {
  listing.put(partition, {}, std::move(part));
  return listing.take_answers(is_late);
}

TEST_CASE("Listing: a page takes partitions until it is full, and its cursor goes on only in the same cluster") {
  Listing listing = listing_of(4, {.prefix = "p", .page_entries = 2});
  CHECK_FALSE(answer(listing, ask(listing).partition, {.entries = {{"p1"}}}));
  const Listing::Question second = ask(listing);
  CHECK(second.partition == 1);
  CHECK(second.request.page_entries == 1);
  CHECK(second.request.prefix == "p");
  const TablePage page = answer(listing, 1, {.entries = {{"p2"}}, .next = kHalf}).value().page;
  CHECK(page.entries.size() == 2);

  Listing next = listing_of(4, {}, page.next);
  const Listing::Question resumed = ask(next);
  CHECK(resumed.partition == 1);
  CHECK(resumed.request.from == kHalf);
  Listing elsewhere = Listing::begin(map_of(2, 4), page.next, {}, {}).value();
  const Listing::Question restarted = ask(elsewhere);
  CHECK(restarted.partition == 0);
  CHECK(restarted.request.from == 0);
  CHECK_FALSE(Listing::begin(map_of(1, 1), page.next, {}, {}));
  CHECK_FALSE(Listing::begin(map_of(1, 4), 17, {}, {}));
}

TEST_CASE("Listing: a late page ends early, and the last one has no cursor") {
  Listing all = listing_of(4);
  CHECK(answer(all, ask(all).partition, {}, true).value().page.next != 0);
  Listing one = Listing::begin(map_of(1, 4), 0, {}, 2).value();
  CHECK(ask(one).partition == 2);
  const TablePage last = answer(one, 2, {.count = 5}).value().page;
  CHECK(last.next == 0);
  CHECK(last.count == 5);
}

TEST_CASE("Listing: answers count in the order of the partitions, and a full page needs no later one") {
  Listing listing = listing_of(8, {.page_entries = 2});
  CHECK(ask(listing).partition == 0);
  CHECK_FALSE(listing.ask_next(kWidestWindow));
  CHECK_FALSE(answer(listing, 0, {}));
  CHECK(ask(listing).partition == 1);
  CHECK(ask(listing).partition == 2);
  SUBCASE("the later partition has failed") { listing.put(2, Errc::not_applied, {}); }
  SUBCASE("the later partition has answered first") { CHECK_FALSE(answer(listing, 2, {.entries = {{"later"}}})); }
  const Listing::Outcome outcome = answer(listing, 1, {.entries = {{"a"}, {"b"}}}).value();
  CHECK_FALSE(outcome.error);
  CHECK(outcome.page.entries.size() == 2);
  Listing next = listing_of(8, {}, outcome.page.next);
  CHECK(ask(next).partition == 2);
}

}  // namespace
}  // namespace dht::node::listing_test
