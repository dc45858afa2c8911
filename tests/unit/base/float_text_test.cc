#include "base/float_text.h"

#include <limits>

#include <doctest/doctest.h>

TEST_CASE("the text of a float has the precision and the range of a long double") {
  using Limits = std::numeric_limits<long double>;
  CHECK(dht::base::float_text(-2.5L) == "-2.5");
  CHECK((dht::base::parse_float(dht::base::float_text(Limits::max())) == Limits::max()));
  if constexpr (Limits::digits >= 64) CHECK(dht::base::float_text(10.5L + 0.1L) == "10.6");
}
