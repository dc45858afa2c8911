#include "base/small_vector.h"

#include <memory>
#include <utility>

#include <doctest/doctest.h>

TEST_CASE("SmallVector: items keep their order through growth and moves, and each is destroyed once") {
  using Items = dht::base::SmallVector<std::pair<int, std::shared_ptr<int>>, 2>;
  const auto shared = std::make_shared<int>();
  const auto fill = [&shared](Items& items, int count) {
    for (int i = 0; i < count; ++i)
      items.push_back({i, shared});
  };
  for (const int count : {0, 1, 2, 3, 9}) {
    for (const int replaced : {0, 2, 5}) {
      Items from;
      Items to;
      fill(from, count);
      fill(to, replaced);
      to = std::exchange(from, {});
      CHECK(from.empty());
      int next = 0;
      for (const auto& item : to)
        CHECK(item.first == next++);
      CHECK(next == count);
      fill(from, 3);
      from.pop_back();
      CHECK(shared.use_count() == 3 + count);
    }
  }
  CHECK(shared.use_count() == 1);
}
