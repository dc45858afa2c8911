// WriteRecords: what a copy can say about a write, and what that costs.
#include "replica/write_records.h"

#include <atomic>
#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/manual_scheduler.h>

#include "../replica/support.h"
#include "wire/caller_records.h"
#include "wire/stream.h"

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

TEST_CASE("records: a backup proves no absence across a change that came without a record") {
  for (const bool has_record : {true, false}) {
    dht::testing::ManualScheduler clock;
    std::atomic<std::uint64_t> searched = 0;
    RecordBudget budget{clock, 100'000, 1, searched};
    testing::Host primary;
    testing::Host backup({.record_budget = &budget});
    primary.serve(1, {{testing::kLearner, 1}});
    deliver(primary, backup);
    clock.run_for(10s);
    primary.put("a", "1");
    const wire::StreamPiece& piece = primary.pieces.at(0).piece;
    const auto sent = wire::encode_briefly(piece, has_record ? piece.record() : std::nullopt);
    backup.on_piece(wire::decode_stream_piece(sent.bytes()).value());
    clock.run_for(1s);
    REQUIRE(backup.value("a") == "1");
    const request::Outcome outcome = backup.replica().records().find(7);
    CHECK(outcome.proves_absence(2s) == has_record);
  }
}

TEST_CASE("records: a write is found or not proved absent whatever was dropped") {
  for (unsigned seed = 0; seed < 30; ++seed) {
    std::mt19937 random(seed);
    dht::testing::ManualScheduler clock;
    std::atomic<std::uint64_t> searched = 0;
    RecordBudget budget{clock, random() % 20'000, 4, searched};
    WriteRecords records(&budget);
    std::map<std::uint64_t, Instant> written;
    for (std::uint64_t id = 1; id <= 200; ++id) {
      written[id] = clock.now();
      const std::string record = record_of(id, std::string(random() % 20 == 0 ? 2100 : 1 + random() % 60, 'r'));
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
  std::atomic<std::uint64_t> searched = 0;
  RecordBudget budget{clock, 100'000, 8, searched};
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
  std::atomic<std::uint64_t> searched = 0;
  RecordBudget budget{clock, 10'000'000, 1, searched};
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

TEST_CASE("records: the index stays right and within the budget while records come and go") {
  for (unsigned seed = 0; seed < 10; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    dht::testing::ManualScheduler clock;
    std::atomic<std::uint64_t> searched = 0;
    RecordBudget budget{clock, 4000 + random() % 40'000, 64, searched};
    {
      std::deque<WriteRecords> others;
      for (unsigned i = 0; i < seed % 5; ++i)
        others.emplace_back(&budget);
      WriteRecords records(&budget);
      std::vector<std::pair<std::uint64_t, Instant>> written;
      for (int step = 0; step < 1000; ++step, clock.run_for(1ms)) {
        const std::uint64_t id = random();
        written.emplace_back(id, clock.now());
        records.add(record_of(id, std::to_string(id)));
        for (WriteRecords& other : others)
          other.add(record_of(id));
        if (random() % 300 == 0) records.sweep();
        if (random() % 4 != 0) continue;
        const auto [asked, at] = written[written.size() - 1 - random() % std::min<std::size_t>(written.size(), 400)];
        const request::Outcome outcome = records.find(asked);
        REQUIRE((outcome.state == State::applied ? outcome.result == std::to_string(asked)
                                                 : outcome.complete_for <= clock.now() - at));
        REQUIRE(records.find(random()).state == State::absent);
        REQUIRE(budget.used_bytes <= budget.limit_bytes);
      }
    }
    CHECK(budget.used_bytes == 0);
  }
}

TEST_CASE("records: many questions read each record twice, and then a few blocks each") {
  constexpr std::uint64_t kWrites = 20'000;
  constexpr std::uint64_t kQuestions = 400;
  dht::testing::ManualScheduler clock;
  std::atomic<std::uint64_t> searched = 0;
  RecordBudget budget{clock, 10'000'000, 1, searched};
  WriteRecords records(&budget);
  for (std::uint64_t id = 1; id <= kWrites; ++id)
    records.add(record_of(id << 16U));
  CHECK(searched == 0);
  const std::uint64_t without_index = budget.used_bytes;
  for (std::uint64_t i = 1; i <= kQuestions; i += 2) {
    REQUIRE(records.find(i * 40 << 16U).state == State::applied);
    REQUIRE(records.find((kWrites + i) << 16U).state == State::absent);
  }
  CHECK(searched < 2 * kWrites + 200 * kQuestions);
  CHECK(budget.used_bytes > without_index);
  records.sweep();
  CHECK(budget.used_bytes == without_index);
}

TEST_CASE("records: large results are kept within their share, and push out no small one") {
  dht::testing::ManualScheduler clock;
  std::atomic<std::uint64_t> searched = 0;
  RecordBudget budget{clock, 400'000, 1, searched};
  const std::string large(3000, 'r');
  WriteRecords records(&budget);
  records.add(record_of(1));
  for (std::uint64_t id = 2; id <= 200; ++id)
    records.add(record_of(id, large));
  records.add(record_of(201, std::string(60'000, 'r')));
  CHECK(budget.large_bytes <= budget.limit_bytes / 4);
  CHECK(records.find(1).result == "result");
  CHECK(records.find(2).state == State::unknown);
  CHECK((records.find(190).result == large));
  CHECK(records.find(201).state == State::unknown);
  {
    WriteRecords learner(&budget);
    learner.restore(records.snapshot());
    CHECK((learner.find(200).result == large));
    CHECK(learner.find(2).state == State::unknown);
  }
  records.sweep();
  clock.run_for(kRecordRetention);
  records.sweep();
  CHECK(budget.used_bytes == 0);
  CHECK(budget.large_bytes == 0);
}

TEST_CASE("records: a change with a list has the record of each caller, and its own") {
  dht::testing::ManualScheduler clock;
  std::atomic<std::uint64_t> searched = 0;
  RecordBudget budget{clock, 1'000'000, 1, searched};
  const std::string large(3000, 'r');
  std::string callers;
  wire::append(callers, {{.id = 2, .term = 1}, large});
  wire::append(callers, {{.id = 3, .term = 1}, "third"});
  for (const std::string& own : {record_of(1), std::string()}) {
    WriteRecords records(&budget);
    records.add(list_records(own, callers));
    CHECK(records.find(1).state == (own.empty() ? State::absent : State::applied));
    CHECK((records.find(2).result == large));
    CHECK(records.find(3).result == "third");
  }
}

TEST_CASE("records: an id that a sender repeats very often is found, and hides no other") {
  dht::testing::ManualScheduler clock;
  std::atomic<std::uint64_t> searched = 0;
  RecordBudget budget{clock, 10'000'000, 1, searched};
  WriteRecords records(&budget);
  for (std::uint64_t id = 2; id < 2000; ++id)
    records.add(record_of(id < 1000 ? 1 : id));
  for (const std::uint64_t id : {1U, 1000U, 1500U, 1999U})
    CHECK(records.find(id).state == State::applied);
}

}  // namespace
}  // namespace dht::replica::records_test
