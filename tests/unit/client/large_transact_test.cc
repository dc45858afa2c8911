// dht::transact on collections that are stored as trees.
#include <functional>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/transact.h>

#include "large_collections.h"

namespace dht::large_collections {
namespace {

TEST_CASE("racing transactions move each member between large collections once") {
  on_each_table([](Table& table, testing::Timeline& timeline) {
    constexpr std::size_t kCallers = 4;
    constexpr std::size_t kMoves = 10;
    // With 245 members the source shrinks into one value on the way.
    for (const std::size_t size : {std::size_t{245}, kOverLimit}) {
      CAPTURE(size);
      const SortedSet waiting{table, "waiting" + std::to_string(size)};
      const Hash done{table, "done" + std::to_string(size)};
      const ScoreModel scores = fill_sorted_set(waiting, size, 1);
      FieldModel expected = fill_hash(done, size);
      std::size_t runs = 0;
      const auto move_lowest = [&](Transaction& t) {
        ++runs;
        const std::string name = waiting.in(t).pop_lowest().value().first;
        done.in(t).put(name, "move " + std::to_string(done.in(t).increment("moves")));
      };
      const std::function<void()> caller = [&] {
        for (std::size_t move = 0; move < kMoves; ++move)
          transact(table, move_lowest);
      };
      testing::race(timeline, size, std::vector(kCallers, caller));

      for (std::size_t move = 0; move < kCallers * kMoves; ++move)
        expected[name_of(move)] = "move " + std::to_string(move + 1);
      expected["moves"] = std::to_string(kCallers * kMoves);
      CHECK(done.fields() == expected);
      CHECK(waiting.size() == scores.size() - kCallers * kMoves);
      CHECK(waiting.rank(name_of(kCallers * kMoves)) == 0);
      CHECK(runs > kCallers * kMoves);
    }
  });
}

TEST_CASE("a transaction runs again if a collection changes between two of its pages") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    const SortedSet set{table, "set"};
    fill_sorted_set(set, kOverLimit, 1);
    int runs = 0;
    int complete_runs = 0;
    const ScoredMember highest = transact(table, [&](Transaction& t) {
      CHECK(set.in(t).lowest(1).at(0).first == name_of(0));
      if (++runs == 1) set.add("new", 5);
      const ScoredMember popped = set.in(t).pop_highest().value();
      ++complete_runs;
      return popped;
    });
    CHECK((runs == 2 && complete_runs == 1));
    CHECK(highest == ScoredMember{"new", 5});
    CHECK(set.size() == kOverLimit);
  });
}

TEST_CASE("a transaction runs again if a collection changes after its last read") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    const Hash hash{table, "hash"};
    fill_hash(hash, kOverLimit);
    int runs = 0;
    transact(table, [&](Transaction& t) {
      t.put("size", std::to_string(hash.in(t).size()));
      if (++runs == 1) hash.put("new", "");
    });
    CHECK(runs == 2);
    CHECK(table.get("size")->value == std::to_string(kOverLimit + 1));
  });
}

TEST_CASE("a transaction sees its own edits of a large collection, and an exception undoes them") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    for (const std::size_t size : {std::size_t{0}, kFlat, kPaged, kOverLimit}) {
      CAPTURE(size);
      const Hash hash{table, std::to_string(size)};
      const FieldModel before = fill_hash(hash, size);
      FieldModel after = before;
      const auto edit = [&](Transaction& t) {
        t.apply(Edit(Edit::Kind::erase_fields, {name_of(3)}).on(hash.key()));
        after.erase(name_of(3));
        // These fields alone are above the limit of a value.
        for (std::size_t number = 0; number < 40; ++number) {
          const std::string name = "large" + std::to_string(number);
          CHECK(hash.in(t).put(name, after[name] = std::string(1000, 'x')));
        }
        CHECK_FALSE(hash.in(t).get(name_of(3)).has_value());
        CHECK(hash.in(t).fields() == after);
      };
      const auto edit_and_throw = [&](Transaction& t) {
        edit(t);
        throw std::logic_error("undo");
      };
      CHECK_THROWS_AS(transact(table, edit_and_throw), std::logic_error);
      CHECK(hash.fields() == before);
      transact(table, edit);
      CHECK(hash.fields() == after);
    }
  });
}

TEST_CASE("a transaction can empty a large collection, and begin a new one under its key") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    const SortedSet set{table, "key"};
    fill_sorted_set(set, kOverLimit, 25);
    transact(table, [&](Transaction& t) {
      CHECK(set.in(t).erase_between(0, 25) == kOverLimit);
      Set(t, "key").add("only");
    });
    CHECK(Set(table, "key").members() == std::set<std::string>{"only"});
  });
}

TEST_CASE("a transaction fetches only the pages that it needs") {
  std::size_t bytes = 0;
  testing::Cluster cluster({.nodes = 1});
  Table& client = cluster.add_client();
  const SortedSet set{client, "set"};
  fill_sorted_set(set, 20'000, 1);
  const std::size_t whole_bytes = client.get("set")->value.size();
  cluster.network().set_filter([&](const Address& /*from*/, const Address& /*to*/, Lane /*lane*/, Frame frame) {
    bytes += frame.size();
    return true;
  });
  CHECK(transact(client, [&](Transaction& t) { return set.in(t).pop_highest(); }) == ScoredMember{name_of(19'999), 0});
  CHECK(bytes < whole_bytes / 10);
}

}  // namespace
}  // namespace dht::large_collections
