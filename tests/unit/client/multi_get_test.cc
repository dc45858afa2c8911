// Table::multi_get on a FakeTable: when it is one transaction, and when it is not.
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/prefixed_table.h>
#include <dht/table_decorator.h>
#include <dht/testing/fake_table.h>
#include <dht/testing/manual_scheduler.h>

namespace dht::testing::multi_get_test {
namespace {

using namespace std::chrono_literals;
using Entries = std::vector<std::optional<Entry>>;

/// Records the number of keys of each call; zero stands for a get.
struct RecordingTable final : TableDecorator {
  using TableDecorator::TableDecorator;

  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override {
    calls.push_back(0);
    return inner().get(key, options, std::move(handler));
  }
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override {
    calls.push_back(steps.size());
    return inner().transact(steps, options, std::move(handler));
  }

  std::vector<std::size_t> calls;
};

struct TwoEntries {
  TwoEntries() {
    fake.put("a", "1", {.ttl = 1min});
    fake.put("b", "");
  }

  FakeTable fake;
  RecordingTable table{fake};
};

TEST_CASE_FIXTURE(TwoEntries, "multi_get: several keys are one transaction, and one key is a get") {
  CHECK(table.multi_get({"a", "none", "b", "a"}) == Entries{fake.get("a"), {}, fake.get("b"), fake.get("a")});
  CHECK(table.multi_get({"a"}) == Entries{fake.get("a")});
  CHECK(table.calls == std::vector<std::size_t>{4, 0});
}

TEST_CASE_FIXTURE(TwoEntries, "multi_get: a table without such transactions gets a get for each key") {
  SUBCASE("different slots") { fake.fail_next(Errc::different_slots); }
  SUBCASE("no transactions") { fake.fail_next(std::make_error_code(std::errc::operation_not_supported)); }
  const Entries entries = table.multi_get({"a", "none", "b"});
  CHECK(entries == Entries{fake.get("a"), {}, fake.get("b")});
  CHECK(table.calls == std::vector<std::size_t>{3, 0, 0, 0});
}

TEST_CASE_FIXTURE(TwoEntries, "multi_get: keys above the limits are read in parts, but a key that is too large fails") {
  std::vector<std::string> keys(kMaxPartitionSteps + 1, "a");
  keys.emplace_back("b");
  Entries expected(keys.size(), fake.get("a"));
  expected.back() = fake.get("b");
  CHECK(table.multi_get(keys) == expected);
  CHECK(table.calls == std::vector<std::size_t>{8194, 4097, 4097});

  keys[7].assign(kMaxKeyBytes + 1, 'k');
  std::error_code error;
  CHECK(table.multi_get(keys, {}, error).empty());
  CHECK(error == Errc::too_large);
}

TEST_CASE_FIXTURE(TwoEntries, "multi_get: with changed_from it waits for each key") {
  Entries entries;
  table.multi_get(std::vector<std::string>{"a", "new"}, {.changed_from = 0},
                  [&](std::error_code /*error*/, Entries read) { entries = std::move(read); });
  CHECK(entries.empty());
  fake.put("new", "2");
  CHECK(entries == Entries{fake.get("a"), fake.get("new")});
}

TEST_CASE("multi_get: it may outlive its keys and a wrapper") {
  ManualScheduler scheduler;
  FakeTable fake{scheduler};
  std::error_code expected;
  SUBCASE("one transaction suffices") {}
  SUBCASE("further calls would need the wrapper") {
    fake.fail_next(Errc::different_slots);
    expected = Errc::stopped;
  }
  std::optional<std::error_code> answer;
  std::make_unique<PrefixedTable>(fake, "p/")
      ->multi_get(std::vector<std::string>{"a", "b"}, {},
                  [&](std::error_code error, const Entries&) { answer = error; });
  CHECK_FALSE(answer);
  scheduler.timeline().run_for(1s);
  CHECK(answer == expected);
}

}  // namespace
}  // namespace dht::testing::multi_get_test
