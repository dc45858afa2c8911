#include "base/edit_distance.h"

#include <doctest/doctest.h>

namespace dht::base {
namespace {

TEST_CASE("a missing, an extra or a wrong letter is one typing error, and so are two swapped neighbours") {
  CHECK(edit_distance("port", "port") == 0);
  for (const char* typed : {"prt", "poort", "pork", "oprt", "prot", "potr"})
    CHECK(edit_distance(typed, "port") == 1);
  CHECK(edit_distance("torp", "port") == 2);
  CHECK(edit_distance("optr", "port") == 2);
  CHECK(edit_distance("", "port") == 4);
  CHECK(edit_distance("port", "") == 4);
}

}  // namespace
}  // namespace dht::base
