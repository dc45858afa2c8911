// EraseHistory: what a copy can say about the past of an absent key.
#include "replica/erase_history.h"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>

#include "base/accounting/memory_budgets.h"

namespace dht::replica::erase_history_test {
namespace {

using namespace std::chrono_literals;
using Erased = base::AbsenceMarks::Erased;

struct Copy {
  explicit Copy(std::uint64_t budget_bytes = 1'000'000, std::size_t buckets = kEraseBuckets)
      : budget{clock, budget_bytes, buckets} {
    log.begin_term(term);
  }

  void erase(std::string_view key) {
    erases->note(std::array{StorageChange{.kind = StorageChange::Kind::erase, .key = key}});
    log.extend(log.seq() + 1);
  }
  void erase_others(int count) {
    for (int i = 0; i < count; ++i)
      erase("other" + std::to_string(i));
  }
  void take_over() { log.begin_term(++term); }

  dht::testing::ManualScheduler clock;
  EraseBudget budget;
  ReplicationLog log;
  Epoch term = 1;
  std::optional<EraseHistory> erases{std::in_place, log, term, &budget};
};

TEST_CASE("erases: the answer is never wrong, and exact while the budget has room") {
  for (unsigned seed = 0; seed < 20; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const bool has_room = seed % 2 == 0;
    Copy copy(has_room ? 1'000'000 : 1000 + random() % 4000);
    std::vector<Version> marks;  // by their positions
    std::map<std::string, Seq> last_erase;
    int doubts = 0;
    for (int step = 0; step < 600; ++step, copy.clock.run_for(10ms)) {
      marks.push_back(copy.erases->present_mark());
      if (random() % 100 == 0) copy.take_over();
      if (random() % 100 == 0) copy.erases->sweep();
      const std::string erased = std::to_string(random() % 300);
      copy.erase(erased);
      last_erase[erased] = copy.log.seq();

      const std::string asked = std::to_string(random() % 300);
      const Seq position = random() % marks.size();
      const Erased answer = copy.erases->erased_since(marks[position], asked);
      if (answer == Erased::perhaps) ++doubts;
      REQUIRE((answer != (last_erase[asked] > position ? Erased::no : Erased::yes)));
      REQUIRE(copy.budget.used_bytes <= copy.budget.limit_bytes);
    }
    CHECK((doubts == 0) == has_room);
    copy.erases.reset();
    CHECK(copy.budget.used_bytes == 0);
  }
}

TEST_CASE("erases: a table with 128 partitions has as few doubts as one with 1,024") {
  const auto doubts_with = [](std::uint32_t partitions) {
    Copy copy(0, kEraseBuckets * base::partition_limit_factor(partitions));
    const Version mark = copy.erases->present_mark();
    copy.erase_others(static_cast<int>(32'768 / partitions));
    int doubts = 0;
    for (int i = 0; i < 1000; ++i)
      doubts += copy.erases->erased_since(mark, "key" + std::to_string(i)) == Erased::perhaps ? 1 : 0;
    return doubts;
  };
  // Half as many erases as buckets fill at most half of the buckets.
  CHECK(doubts_with(1024) < 500);
  CHECK(doubts_with(128) < 500);
}

TEST_CASE("erases: the entries of transactions take no room, and cause no doubt") {
  Copy copy(0);
  const Version mark = copy.erases->present_mark();
  for (int i = 0; i < 1000; ++i)
    copy.erase(std::string(base::kReservedKeyPrefix) + std::to_string(i));
  CHECK(copy.budget.used_bytes == 0);
  CHECK((copy.erases->erased_since(mark, "key") == Erased::no));
}

TEST_CASE_FIXTURE(Copy, "erases: a mark from changes that a failover has dropped hides no later erase") {
  Copy former_primary;
  former_primary.erase_others(10);
  const Version mark = former_primary.erases->present_mark();
  erase_others(5);
  take_over();
  CHECK((erases->erased_since(mark, "key") == Erased::no));
  erase("key");
  CHECK((erases->erased_since(mark, "key") == Erased::yes));
}

TEST_CASE_FIXTURE(Copy, "erases: a copy cannot judge a mark from outside of what it has seen") {
  erase_others(1);
  Version mark = erases->present_mark();
  SUBCASE("the mark has a later term") {
    Copy successor;
    successor.take_over();
    mark = successor.erases->present_mark();
  }
  SUBCASE("the history has forgotten its term") {
    for (int i = 0; i < 40; ++i) {
      take_over();
      erase_others(1);
    }
  }
  SUBCASE("the copy has begun later") {
    erase_others(1);
    erases->begin_at(log.seq());
  }
  SUBCASE("a sweep has dropped the erases since then") {
    erase_others(1000);
    const std::uint64_t used_bytes = budget.used_bytes;
    clock.run_for(2min);
    erases->sweep();
    CHECK(budget.used_bytes < used_bytes);
  }
  CHECK((erases->erased_since(mark, "key") == Erased::perhaps));
  CHECK((erases->erased_since(erases->present_mark(), "key") == Erased::no));
}

}  // namespace
}  // namespace dht::replica::erase_history_test
