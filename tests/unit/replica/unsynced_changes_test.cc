// UnsyncedChanges: which of a primary's changes its own storage has.

#include "replica/primary/unsynced_changes.h"

#include <doctest/doctest.h>

namespace dht::replica {

TEST_CASE("reached() is the change before the first one that is not stored, in whatever order they are stored") {
  UnsyncedChanges changes;
  CHECK(changes.reached(4) == 4);
  const auto fifth = changes.begin(5);
  const auto sixth = changes.begin(6);
  const auto seventh = changes.begin(7);
  CHECK(changes.last().seq == 7);
  changes.end(sixth);
  CHECK(changes.reached(7) == 4);
  changes.end(fifth);
  CHECK(changes.reached(7) == 6);
  changes.end(seventh);
  CHECK(changes.is_idle());
  CHECK(changes.reached(7) == 7);
}

TEST_CASE("after clear() the end of a former change does not count for a new one with the same number") {
  UnsyncedChanges changes;
  const auto former = changes.begin(1);
  changes.clear();
  const auto present = changes.begin(1);
  changes.end(former);
  CHECK(changes.reached(1) == 0);
  changes.end(present);
  CHECK(changes.reached(1) == 1);
}

}  // namespace dht::replica
