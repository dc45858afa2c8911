#include "node/listing.h"

#include <cstdint>
#include <optional>

#include <doctest/doctest.h>

namespace dht::node::listing_test {
namespace {

constexpr ScanCursor kHalf = ScanCursor{1} << 63U;

ClusterMap map_of(std::uint64_t cluster, PartitionId partitions) {
  ClusterMap map{.cluster = ClusterId{cluster << 52U}};
  map.settings.partitions = partitions;
  return map;
}

TEST_CASE("Listing: a page takes partitions until it is full, and its cursor goes on only in the same cluster") {
  Listing listing = Listing::begin(map_of(1, 4), 0, {.prefix = "p", .page_entries = 2}, {}).value();
  CHECK_FALSE(listing.take({.entries = {{"p1"}}}, false));
  CHECK(listing.partition() == 1);
  CHECK(listing.next_request().page_entries == 1);
  CHECK(listing.next_request().prefix == "p");
  const TablePage page = listing.take({.entries = {{"p2"}}, .next = kHalf}, false).value();
  CHECK(page.entries.size() == 2);

  const Listing next = Listing::begin(map_of(1, 4), page.next, {}, {}).value();
  CHECK(next.partition() == 1);
  CHECK(next.next_request().from == kHalf);
  const Listing elsewhere = Listing::begin(map_of(2, 4), page.next, {}, {}).value();
  CHECK(elsewhere.partition() == 0);
  CHECK(elsewhere.next_request().from == 0);
  CHECK_FALSE(Listing::begin(map_of(1, 1), page.next, {}, {}));
  CHECK_FALSE(Listing::begin(map_of(1, 4), 17, {}, {}));
}

TEST_CASE("Listing: a late page ends early, and the last one has no cursor") {
  Listing all = Listing::begin(map_of(1, 4), 0, {}, {}).value();
  CHECK(all.take({}, true).value().next != 0);
  Listing one = Listing::begin(map_of(1, 4), 0, {}, 2).value();
  CHECK(one.partition() == 2);
  const TablePage last = one.take({.count = 5}, false).value();
  CHECK(last.next == 0);
  CHECK(last.count == 5);
}

}  // namespace
}  // namespace dht::node::listing_test
