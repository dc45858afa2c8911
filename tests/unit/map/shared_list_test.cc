#include <numeric>
#include <random>

#include <doctest/doctest.h>

#include <dht/shared_list.h>

namespace dht {

static_assert(std::ranges::random_access_range<SharedList<int>>);

TEST_CASE("a SharedList behaves like a vector, and no change reaches an earlier copy") {
  std::mt19937_64 random(1);
  SharedList<int> list;
  std::vector<int> model;
  for (int step = 0; step < 600; ++step) {
    const SharedList<int> copy = list;
    const std::vector<int> before = model;
    const std::size_t index = random() % (model.size() + 1);
    const auto place = model.begin() + static_cast<std::ptrdiff_t>(index);
    const std::uint64_t kind = random() % 4;
    if (kind < 2 || index == model.size()) {
      list.insert(index, step);
      model.insert(place, step);
    } else if (kind == 2) {
      list.erase(index);
      model.erase(place);
    } else {
      list.edit(index) = model[index] = step;
      CHECK(list.differing_indices(copy) == std::vector{index});
    }
    REQUIRE(std::ranges::equal(list, model));
    REQUIRE(std::ranges::equal(copy, before));
    CHECK(list == SharedList<int>(model));
    CHECK(list != copy);
  }
}

TEST_CASE("a change of a SharedList copies only the neighbours of the changed element") {
  const SharedList<int> original = std::vector<int>(1000);
  SharedList<int> changed = original;
  changed.edit(500) = 1;
  std::size_t copied = 0;
  for (std::size_t i = 0; i < original.size(); ++i)
    copied += &original[i] != &changed[i];
  CHECK(copied == 16);
}

}  // namespace dht
