// DescriptorBudget: the shares of the process's file descriptors.
#include "config/descriptor_budget.h"

#include <cstddef>
#include <optional>

#include <doctest/doctest.h>

using namespace dhtd;

TEST_CASE("with many descriptors clients get what --max-connections says") {
  const auto budget = divide_descriptors(65'536, {.threads = 8, .is_durable = true});
  REQUIRE(budget);
  CHECK(budget->clients == 10'000);
  CHECK(budget->peers == 6000);
}

TEST_CASE("table files get the descriptors that no connection needs") {
  const auto table_files = [](std::size_t limit, std::size_t max_connections) {
    return divide_descriptors(limit, {.is_durable = true, .max_connections = max_connections})->table_files;
  };
  CHECK(table_files(65'536, 10'000) == 49'453);
  CHECK(table_files(16'384, 1000) == 9301);
  CHECK(table_files(1'000'000'000, 10'000) == 65'536);
}

TEST_CASE("with few descriptors clients get what the node does not need") {
  const auto budget = divide_descriptors(4096, {.threads = 2, .is_durable = true});
  REQUIRE(budget);
  CHECK(budget->clients > 3000);
  CHECK(budget->clients < 3300);
  CHECK(budget->table_files == 256);
  CHECK(divide_descriptors(4096, {.threads = 2, .is_durable = false})->clients > budget->clients);
}

TEST_CASE("the smallest limit leaves something for everybody, and the shares never exceed the limit") {
  for (const bool is_durable : {false, true}) {
    for (const std::size_t threads : {1u, 2u, 64u, 1024u}) {
      const DescriptorNeeds needs{.threads = threads, .is_durable = is_durable, .max_connections = 1'000'000};
      const std::size_t least = least_descriptors(needs);
      CHECK_FALSE(divide_descriptors(least - 1, needs));
      std::size_t clients_before = 0;
      for (std::size_t limit = least; limit < least + 5000; ++limit) {
        const auto budget = divide_descriptors(limit, needs);
        REQUIRE(budget);
        REQUIRE(budget->clients >= 16);
        REQUIRE(budget->clients + 1 >= clients_before);  // shares are rounded
        REQUIRE((budget->table_files >= 20) == is_durable);
        REQUIRE(budget->clients + budget->spare + budget->table_files + budget->peers + 6 * threads < limit);
        clients_before = budget->clients;
      }
    }
  }
}
