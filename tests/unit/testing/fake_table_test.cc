#include <chrono>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <limits>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

namespace {

using namespace dht;
using namespace std::chrono_literals;
using testing::FakeTable;
using testing::ManualScheduler;

/// The error of a transaction with these steps.
std::error_code error_of(Table& table, std::initializer_list<TransactionStep> steps) {
  std::error_code error;
  table.transact(std::span(steps.begin(), steps.size()), {}, error);
  return error;
}

TEST_CASE("an entry can be put, read and erased, and the results say whether there was one before") {
  FakeTable table;
  CHECK_FALSE(table.get("k"));
  const WriteResult put = table.put("k", "v");
  CHECK_FALSE(put.existed);
  const auto entry = table.get("k");
  REQUIRE(entry);
  CHECK(entry->value.view() == "v");
  CHECK(entry->version == put.version);
  CHECK(table.size() == 1);
  CHECK(table.put("k", "").existed);
  CHECK(table.get("k")->value.size() == 0);
  CHECK(table.erase("k") == WriteResult{0, true});
  CHECK(table.erase("k") == WriteResult{0, false});
  CHECK_FALSE(table.get("k"));
}

TEST_CASE("versions grow with every put, also after an erase, and exceed 32 bits") {
  FakeTable table;
  const Version first = table.put("k", "1").version;
  table.erase("k");
  const Version second = table.put("k", "2").version;
  CHECK(second > first);
  CHECK(table.put("other", "3").version > second);
  CHECK(first > std::uint64_t{1} << 32);
}

TEST_CASE("a write is made only if its precondition holds") {
  FakeTable table;
  const auto put = [&](Precondition precondition) {
    std::error_code error;
    table.put("k", "v", {.precondition = precondition}, error);
    return error;
  };
  CHECK(put(Precondition::present()) == Errc::precondition_failed);
  CHECK(put(Precondition::matches(5)) == Errc::precondition_failed);
  CHECK(table.size() == 0);
  CHECK_FALSE(put(Precondition::absent()));
  CHECK(put(Precondition::absent()) == Errc::precondition_failed);
  CHECK_FALSE(put(Precondition::present()));
  const Version version = table.get("k")->version;
  CHECK_FALSE(put(Precondition::matches(version)));
  CHECK(put(Precondition::matches(version)) == Errc::precondition_failed);
  std::error_code error;
  table.erase("k", {.precondition = Precondition::matches(version)}, error);
  CHECK(error == Errc::precondition_failed);
  CHECK(table.size() == 1);
  CHECK(put(Precondition::equals("w")) == Errc::precondition_failed);
  CHECK_FALSE(put(Precondition::equals("v")));
}

TEST_CASE("compare_and_set tells whether it wrote, and throws for everything else") {
  FakeTable table;
  CHECK(table.compare_and_set("k", 0, "1"));
  CHECK_FALSE(table.compare_and_set("k", 0, "2"));
  const Version version = table.get("k")->version;
  CHECK(table.compare_and_set("k", version, "2"));
  CHECK_FALSE(table.compare_and_set("k", version, "3"));
  CHECK(table.get("k")->value.view() == "2");
  table.fail_next(Errc::not_applied);
  CHECK_THROWS_AS(table.compare_and_set("k", version, "3"), std::system_error);
}

TEST_CASE("an entry ends after its time to live, and its key can be put again") {
  FakeTable table;
  table.put("k", "v", {.ttl = 30s});
  table.put("stays", "v");
  table.advance_time(20s);
  CHECK(table.get("k")->ttl == 10s);
  CHECK_FALSE(table.get("stays")->ttl);
  table.advance_time(10s);
  CHECK_FALSE(table.get("k"));
  CHECK(table.size() == 1);
  CHECK_FALSE(table.put("k", "v", {.precondition = Precondition::absent()}).existed);
}

TEST_CASE("a put replaces the time to live, or keeps it; expire() sets it") {
  FakeTable table;
  table.put("k", "1", {.ttl = 30s});
  table.advance_time(10s);
  table.put("k", "2", {.ttl = Ttl::keep()});
  CHECK(table.get("k")->ttl == 20s);
  table.put("k", "3");
  CHECK_FALSE(table.get("k")->ttl);
  CHECK(table.expire("k", 5s));
  CHECK(table.get("k")->ttl == 5s);
  CHECK_FALSE(table.expire("other", 5s));
  std::error_code error;
  table.put("k", "4", {.ttl = 0s}, error);
  CHECK(error == Errc::invalid_argument);
  CHECK(table.get("k")->value == "3");
}

TEST_CASE("a transaction carries out all of its steps or none") {
  FakeTable table;
  const TransactionResult result = table.transact(
      {TransactionStep::put("{a}1", "x"), TransactionStep::add("{a}2", 5), TransactionStep::read("{a}1")});
  REQUIRE(result.steps.size() == 3);
  CHECK(result.steps[1].value == "5");
  CHECK(result.steps[2].value == "x");
  CHECK(result.steps[2].version == table.get("{a}1")->version);
  std::error_code error;
  const TransactionStep steps[] = {TransactionStep::erase("{a}1"),
                                   TransactionStep::put("{a}2", "6", Precondition::equals("4"))};
  CHECK(table.transact(steps, {}, error).failed_step == 1);
  CHECK(error == Errc::precondition_failed);
  CHECK(table.size() == 2);
}

TEST_CASE("transactions that a node refuses are refused") {
  FakeTable table({.max_key_bytes = 8, .max_value_bytes = 8});
  CHECK(error_of(table, {}) == Errc::invalid_argument);
  CHECK(error_of(table, {TransactionStep::read("")}) == Errc::invalid_argument);
  CHECK(error_of(table, {TransactionStep::expire("k", -1s)}) == Errc::invalid_argument);
  CHECK(error_of(table, {TransactionStep::put("k", "123456789")}) == Errc::too_large);
  std::vector<TransactionStep> steps(kMaxPartitionSteps, TransactionStep::add("k", 1));
  CHECK(table.transact(steps).steps.back().value == "8192");
  steps.push_back(steps.front());
  std::error_code error;
  table.transact(steps, {}, error);
  CHECK(error == Errc::too_large);
}

TEST_CASE("a transaction takes any keys, and its results are in the order of its steps") {
  FakeTable table;
  const TransactionResult result = table.transact({TransactionStep::add("a", 1), TransactionStep::add("b", 5),
                                                   TransactionStep::add("c", 7), TransactionStep::add("a", 2)});
  REQUIRE(result.steps.size() == 4);
  CHECK(result.steps[1].value == "5");
  CHECK(result.steps[2].value == "7");
  CHECK(result.steps[3].value == "3");
  std::error_code error;
  const TransactionResult failed = table.transact(
      {TransactionStep::erase("a"), TransactionStep::erase("b"), TransactionStep::erase("c", Precondition::absent())},
      error);
  CHECK(error == Errc::precondition_failed);
  CHECK(failed == TransactionResult{.failed_step = 2});
  CHECK(table.size() == 3);
}

TEST_CASE("the limits of a transaction hold for each partition, and larger ones for the whole") {
  FakeTable table;
  std::vector<std::string> keys;
  const auto error_for = [&](std::string_view prefix, std::size_t count, TransactionStep step) {
    keys.clear();
    for (std::size_t i = 0; i < count; ++i)
      keys.push_back(std::string(prefix) + std::to_string(i));
    std::vector<TransactionStep> steps(count, step);
    for (std::size_t i = 0; i < count; ++i)
      steps[i].key = keys[i];
    std::error_code error;
    table.transact(steps, error);
    return error;
  };
  const TransactionStep read = TransactionStep::read({});
  CHECK_FALSE(error_for("key", kMaxTotalTransactionSteps, read));
  CHECK(error_for("key", kMaxTotalTransactionSteps + 1, read) == Errc::too_large);
  CHECK(error_for("{key}", kMaxPartitionSteps + 1, read) == Errc::too_large);

  const std::string value(kDefaultMaxValueBytes, 'v');
  const TransactionStep put = TransactionStep::put({}, value);
  CHECK(error_for("{key}", 10, put) == Errc::too_large);
  CHECK(error_for("key", 65, put) == Errc::too_large);
  CHECK(table.size() == 0);
  CHECK_FALSE(error_for("key", 63, put));
  table.put("key63", value);
  table.put("key64", value);
  CHECK_FALSE(error_for("key", 64, read));
  CHECK(error_for("key", 65, read) == Errc::too_large);
  CHECK(table.multi_get(keys).back() == table.get("key64"));

  for (int i = 0; i <= 64; ++i)
    table.put("{key}" + std::to_string(i), value);
  CHECK_FALSE(error_for("{key}", 64, read));
  CHECK(error_for("{key}", 65, read) == Errc::too_large);
}

TEST_CASE("reserved keys are refused, and the exception says so") {
  FakeTable table;
  const std::string key = std::string(1, '\xFF') + "dht-transaction-ledger";
  const doctest::Contains names_the_cause("are reserved");
  CHECK_THROWS_WITH(table.get(key), names_the_cause);
  CHECK_THROWS_WITH(table.put(key, "v"), names_the_cause);
  CHECK_THROWS_WITH(table.multi_get({"a", key}), names_the_cause);
  CHECK_THROWS_WITH(table.transact({TransactionStep::put("a", "v"), TransactionStep::erase(key)}), names_the_cause);
  CHECK(error_of(table, {TransactionStep::read(key)}) == Errc::invalid_argument);
  CHECK(table.size() == 0);
}

TEST_CASE("increment() counts from 0, and changes nothing if there is no sum") {
  FakeTable table;
  CHECK(table.increment("k") == 1);
  CHECK(table.increment("k", -3) == -2);
  std::error_code error;
  table.increment("k", std::numeric_limits<std::int64_t>::min(), {}, error);
  CHECK(error == Errc::out_of_range);
  table.put("text", "v");
  table.increment("text", 1, {}, error);
  CHECK(error == Errc::not_an_integer);
  CHECK(table.get("k")->value == "-2");
}

TEST_CASE("a listing gives each entry that stays exactly once, while others come and go") {
  FakeTable table;
  for (int i = 0; i < 100; ++i)
    table.put("stays" + std::to_string(i), "value");
  std::multiset<std::string> listed;
  TableCursor at = 0;
  int pages = 0;
  do {
    const TablePage page = table.list(at, {.prefix = "stays", .page_bytes = 100});
    for (const ListedEntry& item : page.entries) {
      CHECK(item.entry == table.get(item.key));
      listed.insert(item.key);
    }
    at = page.next;
    CHECK(at < TableCursor{1} << 53);
    table.erase("other" + std::to_string(pages));
    table.put("other" + std::to_string(++pages), "value");
  } while (at != 0);
  CHECK(pages > 5);
  CHECK(listed.size() == 100);
  CHECK(std::set(listed.begin(), listed.end()).size() == 100);
  for (const ListedEntry& item : table.list(0, {.with_values = false}).entries)
    CHECK(item.entry.value.empty());
}

/// Remembers the result of a read that waits for a change.
struct WaitingRead {
  WaitingRead(Table& table, Version known, std::chrono::milliseconds time)
      : id(table.wait_for_change("k", known, time, [this](std::error_code its_error, std::optional<Entry> its_entry) {
          ++answers;
          error = its_error;
          entry = std::move(its_entry);
        })) {}

  int answers = 0;
  std::error_code error;
  std::optional<Entry> entry;
  OperationId id;
};

TEST_CASE("a waiting read is answered when the entry changes, ends or stays the same for the whole time") {
  ManualScheduler scheduler;
  std::optional<FakeTable> table;
  std::function<void(std::chrono::seconds)> pass;
  SUBCASE("with a scheduler") {
    table.emplace(scheduler);
    pass = [&](std::chrono::seconds time) { scheduler.run_for(time); };
  }
  SUBCASE("without a scheduler") {
    table.emplace();
    pass = [&](std::chrono::seconds time) { table->advance_time(time); };
  }
  const Version first = table->put("k", "1").version;
  WaitingRead late(*table, 0, 10s);
  WaitingRead changed(*table, first, 10s);
  pass(1s);
  CHECK(late.entry.value().value == "1");
  CHECK(changed.answers == 0);
  table->put("other", "v");
  CHECK(changed.answers == 0);
  const Version second = table->put("k", "2", {.ttl = 5s}).version;
  CHECK(changed.entry.value().version == second);
  WaitingRead unchanged(*table, second, 4s);
  WaitingRead ended(*table, second, 10s);
  WaitingRead cancelled(*table, second, 10s);
  table->cancel(cancelled.id);
  CHECK(cancelled.error == Errc::cancelled);
  pass(4s);
  CHECK(unchanged.error == Errc::unchanged);
  CHECK(ended.answers == 0);
  pass(20s);
  CHECK(ended.answers == 1);
  CHECK_FALSE(ended.error);
  CHECK_FALSE(ended.entry);
  for (const WaitingRead* read : {&late, &changed, &unchanged, &cancelled})
    CHECK(read->answers == 1);
  CHECK(scheduler.run_until_idle());
}

TEST_CASE("time stops for the handlers of waiting reads") {
  FakeTable table;
  table.put("k", "v", {.ttl = 10s});
  table.put("clock", "v", {.ttl = 100s});
  std::optional<std::chrono::milliseconds> left;
  table.wait_for_change("k", table.get("k")->version, 20s, [&](std::error_code, std::optional<Entry>) {
    table.get("clock", [&](std::error_code, std::optional<Entry> clock) { left = clock.value().ttl; });
  });
  table.advance_time(50s);
  CHECK(left == 90s);
  CHECK(table.get("clock")->ttl == 50s);
}

TEST_CASE("a blocking wait_for_change() lets virtual time pass") {
  ManualScheduler scheduler;
  FakeTable table(scheduler);
  const Version version = table.put("k", "v", {.ttl = 3h}).version;
  CHECK_FALSE(table.wait_for_change("k", version, 2h));
  const ChangeResult change = table.wait_for_change("k", version, 2h);
  CHECK(change);
  CHECK_FALSE(change.entry);
}

TEST_CASE("a blocking wait_for_change() without a scheduler waits for another thread") {
  FakeTable table;
  std::thread writer([&] { table.put("k", "v"); });
  CHECK(table.wait_for_change("k", 0, 10s).entry.value().value == "v");
  writer.join();
}

TEST_CASE("keys and values over their limits, and empty keys, are refused; those at the limit are accepted") {
  FakeTable table({.max_key_bytes = 4, .max_value_bytes = 8});
  std::error_code error;
  table.put("", "v", error);
  CHECK(error == Errc::invalid_argument);
  table.get("", error);
  CHECK(error == Errc::invalid_argument);
  table.put("12345", "v", error);
  CHECK(error == Errc::too_large);
  table.get("12345", error);
  CHECK(error == Errc::too_large);
  table.put("1234", "123456789", error);
  CHECK(error == Errc::too_large);
  CHECK(table.size() == 0);
  table.put("1234", "12345678", error);
  CHECK_FALSE(error);
}

TEST_CASE("keys and values are any bytes") {
  FakeTable table;
  const std::string bytes("\0\xff\n", 3);
  table.put(bytes, bytes);
  CHECK(table.get(bytes)->value.view() == bytes);
  CHECK_FALSE(table.get(std::string("\0\xff", 2)));
}

TEST_CASE("blocking calls throw the error, with a message that names the operation and the key") {
  FakeTable table;
  table.fail_next(Errc::not_applied);
  try {
    table.get("colour");
    FAIL("nothing was thrown");
  } catch (const std::system_error& error) {
    CHECK(error.code() == Errc::not_applied);
    CHECK(std::string(error.what()).starts_with("get of key \"colour\": "));
  }
  table.fail_next(Errc::overloaded);
  CHECK_THROWS_WITH_AS(table.put(std::string(100, 'k'), "v"),
                       doctest::Contains(("put of key \"" + std::string(64, 'k') + "...\"").c_str()),
                       std::system_error);
  table.fail_next(Errc::stopped);
  CHECK_THROWS_WITH_AS(table.erase("k"), doctest::Contains("erase of key \"k\""), std::system_error);
}

TEST_CASE("fail_next() makes the next operations fail, in that order and without effect") {
  FakeTable table;
  table.fail_next(Errc::not_applied);
  table.fail_next(Errc::overloaded);
  std::error_code error;
  table.put("k", "v", error);
  CHECK(error == Errc::not_applied);
  table.put("k", "v", error);
  CHECK(error == Errc::overloaded);
  CHECK(table.size() == 0);
  table.put("k", "v", error);
  CHECK_FALSE(error);
}

TEST_CASE("after apply_and_fail_next() a write takes effect although it fails") {
  FakeTable table;
  table.apply_and_fail_next(Errc::outcome_unknown);
  std::error_code error;
  CHECK(table.put("k", "v", error) == WriteResult{});
  CHECK(error == Errc::outcome_unknown);
  CHECK(table.get("k")->value.view() == "v");
}

TEST_CASE("ordered failures work for every kind of operation") {
  FakeTable table;
  std::error_code error;
  table.apply_and_fail_next(Errc::outcome_unknown);
  CHECK(table.increment("k", 1, {}, error) == 0);
  CHECK(error == Errc::outcome_unknown);
  CHECK(table.get("k")->value == "1");
  table.fail_next(Errc::not_applied);
  CHECK(table.list(0, {}, error).entries.empty());
  CHECK(error == Errc::not_applied);
  const Version version = table.get("k")->version;
  table.fail_next(Errc::unchanged);
  CHECK_FALSE(table.wait_for_change("k", version, 1h));
}

TEST_CASE("with a scheduler, operations complete in its tasks, in order") {
  ManualScheduler scheduler;
  FakeTable table(scheduler);
  std::string order;
  table.put("k", "v", [&](std::error_code, WriteResult) { order += 'p'; });
  table.get("k", [&](std::error_code, std::optional<Entry> entry) { order += entry ? 'g' : '-'; });
  CHECK(order.empty());
  CHECK(table.size() == 0);
  scheduler.run_until_idle();
  CHECK(order == "pg");
}

TEST_CASE("a blocking call lets virtual time pass until it has its answer") {
  ManualScheduler scheduler;
  FakeTable table(scheduler);
  table.put("k", "v");
  CHECK(table.get("k")->value.view() == "v");
}

TEST_CASE("a cancelled operation has no effect, and fails once as cancelled") {
  ManualScheduler scheduler;
  FakeTable table(scheduler);
  std::vector<std::error_code> results;
  const OperationId id = table.put("k", "v", [&](std::error_code error, WriteResult) { results.push_back(error); });
  CHECK(id != 0);
  table.cancel(id);
  table.cancel(id);
  scheduler.run_until_idle();
  CHECK(results == std::vector<std::error_code>{Errc::cancelled});
  CHECK(table.size() == 0);
}

TEST_CASE("cancelling an operation that is done, or operation 0, has no effect") {
  ManualScheduler scheduler;
  FakeTable table(scheduler);
  int calls = 0;
  const OperationId id = table.put("k", "v", [&](std::error_code, WriteResult) { ++calls; });
  scheduler.run_until_idle();
  table.cancel(id);
  table.cancel(0);
  CHECK(calls == 1);
  CHECK(table.size() == 1);
}

TEST_CASE("destroying a table makes the operations under way fail as stopped") {
  ManualScheduler scheduler;
  std::error_code result;
  {
    FakeTable table(scheduler);
    table.get("k", [&](std::error_code error, std::optional<Entry>) { result = error; });
  }
  CHECK(result == Errc::stopped);
  CHECK(scheduler.run_until_idle());
}

TEST_CASE("a handler may begin the next operation") {
  FakeTable table;
  std::string found;
  table.put("k", "v", [&](std::error_code, WriteResult) {
    table.get("k", [&](std::error_code, std::optional<Entry> entry) { found = entry.value().value.view(); });
  });
  CHECK(found == "v");
}

TEST_CASE("several threads may use one table: no increment by compare_and_set is lost") {
  FakeTable table;
  table.put("count", "0");
  const auto add = [&table] {
    for (int i = 0; i < 200;) {
      const auto entry = table.get("count");
      const int next = std::stoi(std::string(entry->value.view())) + 1;
      if (table.compare_and_set("count", entry->version, std::to_string(next))) ++i;
    }
  };
  std::thread first(add);
  std::thread second(add);
  first.join();
  second.join();
  CHECK(table.get("count")->value.view() == "400");
}

TEST_CASE("a chain of handlers may be of any length, and a blocking call inside one fails") {
  FakeTable table;
  int links = 0;
  std::function<void()> next = [&] {
    table.put("k", "v", [&](std::error_code error, WriteResult) {
      CHECK_FALSE(error);
      if (++links < 200'000) next();
    });
  };
  next();
  CHECK(links == 200'000);
  table.get("k", [&](std::error_code, std::optional<Entry>) {
    std::error_code error;
    CHECK_FALSE(table.get("k", error));
    CHECK(error == Errc::would_deadlock);
  });
  CHECK(table.get("k"));
}

}  // namespace
