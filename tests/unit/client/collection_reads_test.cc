// Sizes, ranks, ranges, pops and scans of collections in both stored forms, held against standard containers.
#include <algorithm>
#include <cmath>
#include <limits>
#include <optional>
#include <random>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/table_decorator.h>

#include "large_collections.h"

namespace dht::large_collections {
namespace {

using Members = std::vector<ScoredMember>;
constexpr double kInfinity = std::numeric_limits<double>::infinity();

Members in_order(const ScoreModel& model) {
  Members members(model.begin(), model.end());
  std::ranges::stable_sort(members, {}, &ScoredMember::second);
  return members;
}

Members part_of(Members members, const RangeOptions& options) {
  if (options.is_reversed) std::ranges::reverse(members);
  const std::size_t skipped = std::min(options.offset, members.size());
  members.erase(members.begin(), members.begin() + static_cast<std::ptrdiff_t>(skipped));
  members.resize(std::min(options.limit, members.size()));
  return members;
}

RangeOptions random_options(std::mt19937& random, std::size_t size) {
  const std::array<std::size_t, 5> numbers{0, 1, random() % 30, random() % (size + 2), SIZE_MAX};
  return {.is_reversed = random() % 2 == 0,
          .offset = numbers.at(random() % numbers.size()),
          .limit = numbers.at(random() % numbers.size())};
}

void check_ranks(const SortedSet& set, const Members& all, const std::string& name) {
  const auto found = std::ranges::find(all, name, &ScoredMember::first);
  const auto rank = static_cast<std::size_t>(found - all.begin());
  CHECK(set.rank(name) == (found == all.end() ? std::nullopt : std::optional(rank)));
  CHECK(set.reverse_rank(name) == (found == all.end() ? std::nullopt : std::optional(all.size() - 1 - rank)));
}

void check_ranges(const SortedSet& set, const Members& all, std::mt19937& random) {
  const RangeOptions options = random_options(random, all.size());
  CHECK(set.range_by_rank(options) == part_of(all, options));
  const double lowest = random() % 8 == 0 ? -kInfinity : static_cast<double>(random() % 60) / 2;
  const double highest = random() % 8 == 0 ? kInfinity : static_cast<double>(random() % 60) / 2;
  Members within = all;
  std::erase_if(within, [&](const ScoredMember& member) { return member.second < lowest || member.second > highest; });
  CHECK(set.count_by_score(lowest, highest) == within.size());
  CHECK(set.range_by_score(lowest, highest, options) == part_of(within, options));
}

void check_pop(const SortedSet& set, ScoreModel& model, bool is_highest, std::size_t count) {
  const Members expected = part_of(in_order(model), {.is_reversed = is_highest, .limit = count});
  if (count == 1 && !expected.empty()) {
    CHECK((is_highest ? set.pop_highest() : set.pop_lowest()) == expected.front());
  } else {
    CHECK((is_highest ? set.pop_highest(count) : set.pop_lowest(count)) == expected);
  }
  for (const auto& [name, score] : expected)
    model.erase(name);
}

void check_random_calls(const SortedSet& set, ScoreModel& model) {
  std::mt19937 random(5);
  const std::size_t names = model.size() + model.size() / 4;
  for (int round = 0; round < 20; ++round) {
    CAPTURE(round);
    const Members all = in_order(model);
    REQUIRE(set.size() == all.size());
    const std::string name = name_of(random() % names);
    check_ranks(set, all, name);
    check_ranges(set, all, random);
    const auto score = static_cast<double>(random() % 30);
    CHECK(set.add(name, score) == model.insert_or_assign(name, score).second);
    check_pop(set, model, round % 2 == 0, random() % 4);
  }
}

TEST_CASE("ranks, ranges and pops of a sorted set of any size are those of a map") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    for (const std::size_t size : kSizes) {
      CAPTURE(size);
      const SortedSet set{table, std::to_string(size)};
      ScoreModel model = fill_sorted_set(set, size, 25);
      check_random_calls(set, model);
      transact(table, [&](Transaction& t) { check_random_calls(set.in(t), model); });
      CHECK(set.members() == in_order(model));
      CHECK(set.lowest(3) == part_of(in_order(model), {.limit = 3}));
      CHECK(set.highest(3) == part_of(in_order(model), {.is_reversed = true, .limit = 3}));
      check_pop(set, model, false, model.size() / 2);
      check_pop(set, model, true, SIZE_MAX);
      CHECK_FALSE(table.get(set.key()).has_value());
    }
  });
}

TEST_CASE("a range of names includes its lower bound, and excludes its upper bound") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    std::mt19937 random(9);
    for (const std::size_t size : kSizes) {
      CAPTURE(size);
      const SortedSet set{table, std::to_string(size)};
      const Members all = in_order(fill_sorted_set(set, size, 1));
      for (int round = 0; round < 20; ++round) {
        NameBounds names{.from = name_of(random() % size), .below = name_of(random() % (size + 5))};
        if (round % 3 == 0) names.from += '\0';
        if (round % 4 == 0) names.below.reset();
        if (round % 5 == 0) names.from.clear();
        Members within = all;
        std::erase_if(within, [&](const ScoredMember& member) {
          return member.first < names.from || (names.below && member.first >= *names.below);
        });
        const RangeOptions options = random_options(random, within.size());
        CHECK(set.count_by_name(names) == within.size());
        CHECK(set.range_by_name(names, options) == part_of(within, options));
      }
    }
  });
}

TEST_CASE("the bounds of a prefix hold for any bytes") {
  testing::FakeTable table;
  const SortedSet set{table, "names"};
  const std::vector<std::string> names{"", "+", "a", "a\177", "a\200", "a\377", "a\377\377", "b", "\377", "\377a"};
  for (const std::string& name : names)
    set.add(name, 0);
  for (const std::string& prefix : names) {
    const auto expected = std::ranges::count_if(names, [&](const auto& name) { return name.starts_with(prefix); });
    CHECK(std::cmp_equal(set.count_by_name(NameBounds::with_prefix(prefix)), expected));
  }
}

/// Sorted, and with duplicates.
template <typename Collection>
std::vector<typename Collection::Element> scanned(const Collection& collection) {
  auto elements = collection.scan() | std::ranges::to<std::vector>();
  std::ranges::sort(elements);
  return elements;
}

void check_scan(const auto& collection, const auto& model) {
  const std::vector<typename std::remove_cvref_t<decltype(collection)>::Element> expected(model.begin(), model.end());
  CHECK(collection.size() == model.size());
  CHECK(scanned(collection) == expected);
  CHECK(transact(collection.table(), [&](Transaction& t) { return scanned(collection.in(t)); }) == expected);
}

TEST_CASE("a scan gives each element of a collection of any size once") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    for (const std::size_t size : {std::size_t{0}, kFlat, kPaged, kOverLimit}) {
      CAPTURE(size);
      const Hash hash{table, "hash" + std::to_string(size)};
      const Set set{table, "set" + std::to_string(size)};
      const SortedSet sorted{table, "sorted" + std::to_string(size)};
      check_scan(hash, fill_hash(hash, size));
      check_scan(set, fill_set(set, size));
      check_scan(sorted, fill_sorted_set(sorted, size, 25));
    }
  });
}

TEST_CASE("a scan gives each lasting element once, while the collection shrinks into one value") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    const Set set{table, "set"};
    fill_set(set, kPaged);
    std::multiset<std::string> seen;
    std::size_t size = kPaged;
    std::uint64_t cursor = 0;
    do {
      const ElementPage<std::string> page = set.scan_page(cursor, 20);
      if (cursor == 0) CHECK(page.elements.size() == 20);
      seen.insert(page.elements.begin(), page.elements.end());
      cursor = page.next;
      for (int erased = 0; erased < 50 && size > kFlat; ++erased)
        set.erase(name_of(--size));
    } while (cursor != 0);
    REQUIRE(table.get("set")->value.size() < kFlatCollectionBytes);
    for (std::size_t number = 0; number < kPaged; ++number)
      CHECK((number < size ? seen.count(name_of(number)) == 1 : seen.count(name_of(number)) <= 1));
  });
}

TEST_CASE("pops take each member of a set of any size once") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    for (const std::size_t size : kSizes) {
      CAPTURE(size);
      const Set set{table, std::to_string(size)};
      std::set<std::string> model = fill_set(set, size);
      const auto take = [&model](const std::set<std::string>& popped, std::size_t count) {
        CHECK(popped.size() == count);
        for (const std::string& member : popped)
          CHECK(model.erase(member) == 1);
      };
      take({set.pop().value()}, 1);
      take(set.pop(0), 0);
      take(set.pop(7), 7);
      take(transact(table, [&](Transaction& t) { return set.in(t).pop(5); }), 5);
      CHECK(set.members() == model);
      const std::size_t left = model.size();
      take(set.pop(SIZE_MAX), left);
      CHECK_FALSE(set.pop().has_value());
    }
  });
}

TEST_CASE("pops of equal sets choose different members") {
  testing::FakeTable table;
  const Set set{table, "set"};
  fill_set(set, kFlat);
  std::set<std::string> chosen;
  for (int round = 0; round < 20; ++round)
    set.add(*chosen.insert(set.pop().value()).first);
  CHECK(chosen.size() > 5);
}

TEST_CASE("an absent key is an empty sorted set, and another type or a NaN is an error") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    const SortedSet absent{table, "absent"};
    CHECK((absent.size() == 0 && !absent.rank("a") && !absent.pop_lowest() && absent.pop_highest(2).empty()));
    CHECK((absent.highest(5).empty() && absent.count_by_score(0, 1) == 0 && absent.count_by_name({}) == 0));
    CHECK(thrown_by([&] { absent.range_by_score(std::nan(""), 1); }) == Errc::invalid_argument);
    CHECK(thrown_by([&] { absent.count_by_score(0, std::nan("")); }) == Errc::invalid_argument);
    table.put("string", "");
    fill_hash({table, "flat"}, kFlat);
    fill_hash({table, "paged"}, kOverLimit);
    for (const char* const key : {"string", "flat", "paged"}) {
      CAPTURE(key);
      const SortedSet other{table, key};
      CHECK(thrown_by([&] { other.size(); }) == Errc::wrong_type);
      CHECK(thrown_by([&] { other.rank("a"); }) == Errc::wrong_type);
      CHECK(thrown_by([&] { other.highest(1); }) == Errc::wrong_type);
      CHECK(thrown_by([&] { other.count_by_name({}); }) == Errc::wrong_type);
      CHECK(thrown_by([&] { other.pop_lowest(); }) == Errc::wrong_type);
      CHECK(thrown_by([&] { other.scan().begin(); }) == Errc::wrong_type);
      CHECK(thrown_by([&] { Set(table, key).pop(); }) == Errc::wrong_type);
    }
  });
}

/// Like a Table of a program's own, which returns the whole value for each read.
class TableWithoutQueries final : public TableDecorator {
 public:
  using TableDecorator::TableDecorator;

 private:
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override {
    const TransactionStep& step = steps.front();
    const TransactionStep plain = step.action == TransactionStep::Action::read ? TransactionStep::read(step.key) : step;
    return inner().transact({&plain, 1}, options, std::move(handler));
  }
};

TEST_CASE("ranks, ranges and scans work on a table that knows no queries") {
  testing::FakeTable inner;
  TableWithoutQueries table(inner);
  ScoreModel model = fill_sorted_set({inner, "set"}, kPaged, 25);
  const SortedSet set{table, "set"};
  check_random_calls(set, model);
  CHECK(scanned(set) == Members(model.begin(), model.end()));
}

TEST_CASE("the highest 20 members cost the bytes of 20 members") {
  const auto received_bytes = [](std::size_t size) {
    std::size_t bytes = 0;
    testing::Cluster cluster({.nodes = 1});
    const SortedSet set{cluster.add_client(), "orders"};
    fill_sorted_set(set, size, size);
    cluster.network().set_filter([&](const Address& /*from*/, const Address& to, Lane /*lane*/, Frame frame) {
      if (to != cluster.address(0)) bytes += frame.size();
      return true;
    });
    CHECK(set.highest(20).size() == 20);
    return bytes;
  };
  const std::size_t of_whole_set = received_bytes(20);
  CHECK(received_bytes(200) <= of_whole_set + 16);
  CHECK(received_bytes(5'000) <= of_whole_set + 16);
}

}  // namespace
}  // namespace dht::large_collections
