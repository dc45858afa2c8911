// Warnings of full collections. tests/redis/hidden_errors.py has the cases with real nodes.
#include <chrono>
#include <string_view>

#include <doctest/doctest.h>

#include "base/accounting/large_values.h"
#include "metrics/collection_fill.h"

namespace dhtd::testing::hidden_errors_test {
namespace {

using namespace std::chrono_literals;

TEST_CASE("a nearly full collection is logged from 80 % on, and then every ten minutes") {
  int lines = 0;
  metrics::CollectionFill fill(10'000, [&lines](dht::LogLevel, std::string_view) { ++lines; });
  fill.check(7999, {});
  CHECK(lines == 0);
  fill.check(8000, {});
  CHECK(lines == 1);
  fill.check(9000, dht::Instant{9min});
  CHECK(lines == 1);
  fill.check(9000, dht::Instant{10min});
  CHECK(lines == 2);
}

TEST_CASE("the largest collection is forgotten after two periods") {
  dht::base::LargeValues values;
  values.note_collection(9000);
  values.note_collection(2000);
  values.begin_period();
  values.note_collection(3000);
  CHECK(values.largest_collection_bytes() == 9000);
  values.begin_period();
  CHECK(values.largest_collection_bytes() == 3000);
}

}  // namespace
}  // namespace dhtd::testing::hidden_errors_test
