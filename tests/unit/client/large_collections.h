// Tables and collections for the tests that hold large collections against a model.
#pragma once

#include <array>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <system_error>
#include <vector>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>

namespace dht::large_collections {

inline constexpr std::size_t kValueLimit = 32 * 1024;
// Numbers of elements. With the names of `name_of`, a collection of this size is:
inline constexpr std::size_t kFlat = 40;          ///< below kFlatCollectionBytes
inline constexpr std::size_t kPaged = 500;        ///< between that and kValueLimit
inline constexpr std::size_t kOverLimit = 2'500;  ///< above kValueLimit
inline constexpr std::array kSizes{kFlat, kPaged, kOverLimit};

using FieldModel = std::map<std::string, std::string>;
using ScoreModel = std::map<std::string, double>;

/// Calls `check(table, timeline)` for a FakeTable, a node and a Client, which must all behave alike.
void on_each_table(auto check, std::size_t max_value_bytes = kValueLimit) {
  SUBCASE("FakeTable") {
    testing::ManualScheduler scheduler;
    testing::FakeTable table(scheduler, {.max_value_bytes = max_value_bytes});
    check(table, scheduler.timeline());
  }
  const auto options = [max_value_bytes] {
    testing::ClusterOptions three;
    three.node.partitions = 8;
    three.node.max_value_bytes = max_value_bytes;
    return three;
  };
  SUBCASE("Node") {
    testing::Cluster cluster(options());
    check(cluster.table(1), cluster.timeline());
  }
  SUBCASE("Client") {
    testing::Cluster cluster(options());
    check(cluster.add_client(), cluster.timeline());
  }
}

/// Has 24 bytes, and sorts like `number`.
inline std::string name_of(std::size_t number) { return "element-of-a-test" + std::to_string(1'000'000 + number); }

/// Applies `edit_for(number)` for each number below `size`, with few requests.
void fill(const auto& collection, std::size_t size, auto edit_for) {
  constexpr std::size_t kBatch = 250;
  std::vector<TransactionStep> steps;
  for (std::size_t number = 0; number < size; ++number) {
    steps.push_back(edit_for(number).on(collection.key()));
    if (steps.size() < kBatch && number + 1 < size) continue;
    collection.table().transact(steps);
    steps.clear();
  }
}

inline FieldModel fill_hash(const Hash& hash, std::size_t size) {
  FieldModel model;
  fill(hash, size, [&](std::size_t number) {
    const auto& [name, value] = *model.emplace(name_of(number), std::to_string(number)).first;
    return Edit(Edit::Kind::put_fields, {name, value});
  });
  return model;
}

inline std::set<std::string> fill_set(const Set& set, std::size_t size) {
  std::set<std::string> model;
  fill(set, size,
       [&](std::size_t number) { return Edit(Edit::Kind::add_members, {*model.insert(name_of(number)).first}); });
  return model;
}

/// The scores are the integers below `scores`, so several members may share one.
inline ScoreModel fill_sorted_set(const SortedSet& set, std::size_t size, std::size_t scores) {
  ScoreModel model;
  fill(set, size, [&](std::size_t number) {
    const auto& [name, score] = *model.emplace(name_of(number), static_cast<double>(number * 7 % scores)).first;
    return Edit::put_score(name, score);
  });
  return model;
}

std::error_code thrown_by(auto call) {
  try {
    call();
  } catch (const std::system_error& error) {
    return error.code();
  }
  return {};
}

}  // namespace dht::large_collections
