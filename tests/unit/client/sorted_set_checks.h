// What a SortedSet must do on every kind of table.
#pragma once

#include <chrono>
#include <limits>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/collections.h>

namespace dht::testing {

inline void check_sorted_set_errors(const SortedSet& set) {
  constexpr double kInfinite = std::numeric_limits<double>::infinity();
  const auto thrown_by = [](auto call) {
    try {
      call();
    } catch (const std::system_error& error) {
      return error.code();
    }
    return std::error_code();
  };
  set.table().transact({Edit::put_score("a", kInfinite).on(set.key(), std::chrono::hours(1))});
  CHECK(thrown_by([&] { set.increment("a", -kInfinite); }) == Errc::out_of_range);
  CHECK(thrown_by([&] { set.add("a", std::numeric_limits<double>::quiet_NaN()); }) == Errc::invalid_argument);
  CHECK(set.score("a") == kInfinite);
  set.table().put(set.key(), "8 bytes.");
  CHECK(thrown_by([&] { set.add("a", 1); }) == Errc::wrong_type);
  CHECK(thrown_by([&] { set.score("a"); }) == Errc::wrong_type);
  CHECK(thrown_by([&] { set.members(); }) == Errc::wrong_type);
}

/// The key must be absent.
inline void check_sorted_set(const SortedSet& set) {
  using Scores = std::vector<std::pair<std::string, double>>;
  CHECK((set.members().empty() && !set.score("a") && !set.erase("a")));
  CHECK((set.add("b", 7) && set.add("a", 2) && !set.add("b", 2)));
  CHECK(set.increment("") == 1);
  CHECK(set.increment("", -1.5) == -0.5);
  CHECK(set.increment("c", 3) == 3);
  CHECK(set.increment("c", 0) == 3);
  CHECK((set.score("b") == 2 && !set.score("absent")));
  CHECK(set.members() == Scores{{"", -0.5}, {"a", 2}, {"b", 2}, {"c", 3}});
  CHECK(set.erase_between(3, 0) == 0);
  CHECK(set.erase_between(-0.5, 2) == 3);
  CHECK(set.erase("c"));
  CHECK_FALSE(set.table().get(set.key()).has_value());
  check_sorted_set_errors(set);
}

}  // namespace dht::testing
