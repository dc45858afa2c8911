// WriteRecords: what a copy can say about a write, and what that costs.
#include "replica/write_records.h"

#include <chrono>
#include <map>
#include <optional>
#include <random>
#include <string>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>

namespace dht::replica::records_test {
namespace {

using namespace std::chrono_literals;
using State = request::Outcome::State;

std::string record_of(std::uint64_t id, std::string_view result = "result") {
  return wire::encode_fixed([&](auto& out) {
    out.put(id);
    out.put_raw(result);
  });
}

TEST_CASE("records: a write is found or not proved absent whatever was dropped") {
  for (unsigned seed = 0; seed < 30; ++seed) {
    std::mt19937 random(seed);
    dht::testing::ManualScheduler clock;
    RecordBudget budget{clock, random() % 20'000, 4};
    WriteRecords records(&budget);
    std::map<std::uint64_t, Instant> written;
    for (std::uint64_t id = 1; id <= 200; ++id) {
      written[id] = clock.now();
      const std::string record = record_of(id, std::string(1 + random() % 60, 'r'));
      records.add(random() % 100 == 0 ? wire::WriteRecord() : record);
      clock.run_for(std::chrono::milliseconds(random() % 400));
      if (random() % 50 == 0) records.sweep();
      if (random() % 50 == 0) {
        const std::string snapshot = records.snapshot();
        records.clear();
        records.restore(snapshot);
      }
      REQUIRE(budget.used_bytes <= budget.limit_bytes);
    }
    for (const auto& [id, at] : written)
      REQUIRE_FALSE(records.find(id).proves_absence(clock.now() - at));
  }
}

TEST_CASE("records: a copy without a primary keeps them while others fill the budget") {
  dht::testing::ManualScheduler clock;
  RecordBudget budget{clock, 100'000, 8};
  WriteRecords waiting(&budget);
  std::optional<WriteRecords> busy(std::in_place, &budget);
  clock.run_for(10s);
  waiting.add(record_of(1));
  waiting.add(record_of(2, ""));
  for (std::uint64_t id = 10; id < 20'000; ++id)
    busy->add(record_of(id));
  CHECK(waiting.find(1).result == "result");
  CHECK(waiting.find(2).state == State::unknown);
  CHECK(waiting.find(3).proves_absence(8900ms));
  CHECK_FALSE(waiting.find(3).proves_absence(9s));
  busy.reset();
  waiting.sweep();
  clock.run_for(kRecordRetention);
  waiting.sweep();
  CHECK(budget.used_bytes == 0);
}

TEST_CASE("records: a snapshot of the newest ones proves nothing about the others") {
  dht::testing::ManualScheduler clock;
  RecordBudget budget{clock, 10'000'000, 1};
  WriteRecords primary(&budget);
  clock.run_for(10s);
  for (std::uint64_t id = 1; id <= 1000; ++id, clock.run_for(1ms))
    primary.add(record_of(id, std::string(200, 'r')));
  WriteRecords learner(&budget);
  learner.restore(primary.snapshot());
  CHECK(learner.find(900).state == State::applied);
  CHECK(learner.find(1001).proves_absence(200ms));
  CHECK_FALSE(learner.find(1).proves_absence(1s));
  learner.clear();
  learner.restore(primary.snapshot().substr(0, 100));
  CHECK_FALSE(learner.find(1000).proves_absence(1ms));
}

}  // namespace
}  // namespace dht::replica::records_test
