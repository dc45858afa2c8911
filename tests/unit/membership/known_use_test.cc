#include "membership/drivers/known_use.h"

#include <doctest/doctest.h>

namespace dht::testing {

TEST_CASE("a table counts as unused only while the leader has that report from every member") {
  using enum TableUse;
  constexpr ClusterId kTable{1};
  cluster::KnownUse use(ClusterId{});
  CHECK(use.on_report(kTable, unused) == unused);
  CHECK(use.of(kTable) == unknown);
  use.on_answer(kTable, unused, false);
  CHECK(use.of(kTable) == unused);
  CHECK(use.of(ClusterId{2}) == unknown);
  use.on_answer(kTable, unused, true);
  CHECK(use.of(kTable) == unknown);
  CHECK(use.on_report(kTable, unused) == unused);
  use.on_answer(kTable, unused, false);
  CHECK(use.of(kTable) == unused);
}

TEST_CASE("a member passes on that its table was used or may have been, until it has another table") {
  using enum TableUse;
  constexpr ClusterId kTable{1};
  for (const TableUse told : {unknown, used}) {
    CAPTURE(told);
    cluster::KnownUse use(ClusterId{});
    use.on_report(kTable, unused);
    use.on_answer(kTable, told, false);
    use.on_answer(kTable, unused, false);
    CHECK(use.of(kTable) == told);
    CHECK(use.on_report(kTable, unused) == told);
    CHECK(use.on_report(ClusterId{2}, unused) == unused);
    use.on_answer(kTable, used, false);
    CHECK(use.of(ClusterId{2}) == unknown);
  }
}

TEST_CASE("a restarted member does not know whether its table was used, until it sees an entry") {
  using enum TableUse;
  constexpr ClusterId kTable{1};
  cluster::KnownUse use(kTable);
  CHECK(use.on_report(kTable, unused) == unknown);
  CHECK(use.on_report(kTable, used) == used);
  CHECK(use.of(kTable) == used);
}

}  // namespace dht::testing
