// The memory that transactions may keep at the primaries of one node.
#include "replica/transaction_memory.h"

#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "model/transaction_cost.h"

namespace dht::replica::transaction_memory_test {
namespace {

constexpr std::size_t kMiB = std::size_t{1} << 20U;

struct Budget {
  /// Keeps the reservation, or returns the reason for its refusal.
  std::optional<Errc> keep(TransactionMemory::Id id, std::size_t bytes) {
    auto reserved = memory.take(id, bytes);
    if (!reserved) return reserved.error();
    kept.push_back(*std::move(reserved));
    return std::nullopt;
  }

  RequestMemory requests{4 * kMiB};
  TransactionMemory memory{requests};
  std::vector<TransactionMemory::Reservation> kept;
};

TEST_CASE_FIXTURE(Budget, "a lone transaction may exceed the budget, but not its own limit") {
  for (int round = 0; round < 2; ++round) {
    for (std::size_t bytes = 0; bytes < base::kMaxTotalTouchedBytes; bytes += kMiB)
      REQUIRE_FALSE(keep(1, kMiB));
    CHECK(keep(1, 2000) == Errc::too_large);
    kept.clear();
  }
}

TEST_CASE_FIXTURE(Budget, "transactions share the budget with each other, and with waiting requests") {
  const RequestMemory::Reservation request = requests.take(kMiB);
  REQUIRE_FALSE(keep(1, kMiB));
  REQUIRE_FALSE(keep(std::nullopt, kMiB));
  REQUIRE_FALSE(keep(2, kMiB));
  CHECK(keep(1, kMiB) == Errc::overloaded);
  CHECK(keep(3, kMiB) == Errc::overloaded);
  CHECK(keep(std::nullopt, kMiB) == Errc::overloaded);
  kept.pop_back();
  CHECK_FALSE(keep(3, kMiB));
}

TEST_CASE_FIXTURE(Budget, "a transaction passes a full budget until its parts add up to a large one") {
  REQUIRE_FALSE(keep(1, 8 * kMiB));
  CHECK_FALSE(keep(std::nullopt, kSmallRequestBytes));
  CHECK_FALSE(keep(2, kSmallRequestBytes / 2));
  CHECK_FALSE(keep(2, kSmallRequestBytes / 2));
  CHECK(keep(2, kSmallRequestBytes / 2) == Errc::overloaded);
  CHECK_FALSE(keep(1, kMiB));
}

}  // namespace
}  // namespace dht::replica::transaction_memory_test
