// The operations of dht/async.h.
#include <array>
#include <chrono>
#include <cmath>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <doctest/doctest.h>

#include <dht/async.h>
#include <dht/prefixed_table.h>
#include <dht/testing/fake_table.h>

#include "large_collections.h"

namespace dht::async_forms {
namespace {

using namespace std::chrono_literals;
using Step = TransactionStep;

/// Keeps the result of one operation.
template <typename Result = bool>
struct Outcome {
  struct Handler {
    using executor_type = asio::io_context::executor_type;
    using cancellation_slot_type = asio::cancellation_slot;
    executor_type get_executor() const { return outcome->loop.get_executor(); }
    cancellation_slot_type get_cancellation_slot() const { return outcome->signal.slot(); }
    void operator()(std::error_code failure, Result value = {}) const {
      outcome->error = failure;
      outcome->result = std::move(value);
    }
    Outcome* outcome;
  };

  Handler handler() {
    error = std::make_error_code(std::errc::operation_in_progress);
    return {this};
  }
  std::error_code poll() {
    loop.restart();
    loop.poll();
    return error;
  }
  Result take() {
    CHECK(poll() == std::error_code());
    return std::move(result);
  }
  std::error_code cancel() {
    CHECK(poll() == std::errc::operation_in_progress);
    signal.emit(asio::cancellation_type::terminal);
    return poll();
  }

  std::error_code error;
  Result result{};
  asio::cancellation_signal signal;
  asio::io_context loop;
};

TEST_CASE("an update runs its function on the executor, and begins again if another writer wins") {
  testing::FakeTable table;
  Outcome<std::optional<Entry>> outcome;
  int calls = 0;
  const auto append = [&](const std::optional<Entry>& old) {
    if (++calls == 1) table.put("key", "other", [](std::error_code, WriteResult) {});
    return std::string(old.value_or(Entry{}).value) + "!";
  };
  async_update(table, "key", append, outcome.handler());
  CHECK(calls == 0);
  const std::optional<Entry> updated = outcome.take();
  CHECK(updated == table.get("key"));
  CHECK(table.get("key").value_or(Entry{}).value == "other!");

  table.apply_and_fail_next_write(Errc::outcome_unknown);
  async_update(table, "key", append, outcome.handler());
  CHECK(outcome.poll() == Errc::outcome_unknown);
  async_update(table, "key", append, outcome.handler());
  outcome.signal.emit(asio::cancellation_type::terminal);
  CHECK(outcome.poll() == Errc::cancelled);
  CHECK(table.get("key").value_or(Entry{}).value == "other!!");
}

TEST_CASE("a failed condition is a result of compare_and_set and try_transact, and no error") {
  testing::FakeTable table;
  Outcome<Version> version;
  async_compare_and_set(table, "key", 0, "first", version.handler());
  const Version written = version.take();
  CHECK(written == version_of(table.get("key")));
  async_compare_and_set(table, "key", 0, "second", version.handler());
  CHECK(version.take() == 0);
  Outcome<std::optional<TransactionResult>> applied;
  async_try_transact(table, std::array{Step::erase("key", Precondition::equals("second"))}, applied.handler());
  CHECK_FALSE(applied.take());
}

TEST_CASE("steps and options from a reused string reach a prefixed table") {
  testing::FakeTable inner;
  PrefixedTable table(inner, "shop/");
  const TypedTable<int> stock{table, "stock:"};
  std::string text;
  std::vector<Step> steps;
  for (int item = 1; item <= 3; ++item) {
    text = std::to_string(item);
    steps.push_back(Step::put(stock.full_key(text), text));
  }
  text = "stock:";
  const ListOptions options{.prefix = text};
  text = "other:";

  Outcome<TransactionResult> applied;
  async_transact(table, steps, applied.handler());
  steps.clear();
  CHECK(applied.take().steps.size() == 3);
  for (int item = 1; item <= 3; ++item)
    CHECK(stock.get(std::to_string(item)) == item);

  Outcome<TablePage> page;
  async_list(table, 0, options, page.handler());
  CHECK(page.take().entries.size() == 3);
}

TEST_CASE("typed values, hashes and sets have the results of their blocking calls") {
  testing::FakeTable table;
  const TypedTable<int> numbers{table, "n:"};
  Outcome<WriteResult> written;
  Outcome<std::optional<int>> number;
  async_put(numbers, "a", 4, written.handler());
  CHECK_FALSE(written.take().existed);
  async_get(numbers, "a", number.handler());
  CHECK(number.take() == 4);
  table.put("n:a", "text");
  async_update(
      numbers, "a", [](std::optional<int> /*old*/) { return 1; }, number.handler());
  CHECK(number.poll() == Errc::corrupt);
  async_erase(numbers, "a", written.handler());
  CHECK(written.take().existed);

  const Hash hash{table, "hash"};
  Outcome<bool> flag;
  Outcome<std::int64_t> sum;
  Outcome<std::optional<std::string>> field;
  Outcome<std::map<std::string, std::string>> fields;
  async_put(hash, "visits", "2", flag.handler());
  CHECK(flag.take());
  async_increment(hash, "visits", 3, sum.handler());
  CHECK(sum.take() == 5);
  async_get(hash, "visits", field.handler());
  CHECK(field.take() == "5");
  async_erase(hash, "absent", flag.handler());
  CHECK_FALSE(flag.take());
  async_fields(hash, fields.handler());
  CHECK(fields.take() == hash.fields());

  const Set set{table, "set"};
  Outcome<std::set<std::string>> members;
  async_add(set, "", flag.handler());
  CHECK(flag.take());
  async_contains(set, "", flag.handler());
  CHECK(flag.take());
  async_members(set, members.handler());
  CHECK(members.take() == std::set<std::string>{""});
  async_erase(set, "", flag.handler());
  CHECK(flag.take());
  async_contains(set, "", flag.handler());
  CHECK_FALSE(flag.take());
  async_members(Set{table, "hash"}, members.handler());
  CHECK(members.poll() == Errc::wrong_type);
}

TEST_CASE("each call of a SortedSet has a form that does not block") {
  testing::FakeTable table;
  const SortedSet ranks{table, "ranks"};
  Outcome<bool> flag;
  Outcome<double> sum;
  Outcome<std::optional<double>> score;
  Outcome<std::vector<std::pair<std::string, double>>> members;
  Outcome<std::size_t> count;
  async_add(ranks, "a", 2, flag.handler());
  CHECK(flag.take());
  async_increment(ranks, "b", 0.5, sum.handler());
  CHECK(sum.take() == 0.5);
  async_score(ranks, "a", score.handler());
  CHECK(score.take() == 2);
  async_members(ranks, members.handler());
  CHECK(members.take() == ranks.members());
  async_erase(ranks, "a", flag.handler());
  CHECK(flag.take());
  async_score(ranks, "a", score.handler());
  CHECK_FALSE(score.take().has_value());
  async_erase_between(ranks, 0, 1, count.handler());
  CHECK(count.take() == 1);
}

TEST_CASE("the ranks, ranges and pops of a SortedSet have forms that do not block") {
  using Members = std::vector<ScoredMember>;
  testing::FakeTable table;
  const SortedSet set{table, "set"};
  for (const char* const name : {"a", "b", "c", "d", "e", "f"})
    set.add(name, 1);
  Outcome<std::size_t> count;
  Outcome<std::optional<std::size_t>> rank;
  Outcome<Members> members;
  Outcome<std::optional<ScoredMember>> member;
  async_rank(set, "b", rank.handler());
  CHECK(rank.take() == 1);
  async_reverse_rank(set, "b", rank.handler());
  CHECK(rank.take() == 4);
  async_count_by_score(set, 0, 1, count.handler());
  CHECK(count.take() == 6);
  async_count_by_name(set, {.from = "b", .below = "d"}, count.handler());
  CHECK(count.take() == 2);
  async_lowest(set, 1, members.handler());
  CHECK(members.take() == Members{{"a", 1}});
  async_highest(set, 2, members.handler());
  CHECK(members.take() == Members{{"f", 1}, {"e", 1}});
  async_range_by_rank(set, {.offset = 5}, members.handler());
  CHECK(members.take() == Members{{"f", 1}});
  async_range_by_score(set, 1, 2, members.handler());
  CHECK(members.take() == set.members());
  async_range_by_name(set, NameBounds::with_prefix("c"), members.handler());
  CHECK(members.take() == Members{{"c", 1}});
  async_range_by_score(set, std::nan(""), 2, {.limit = 1}, members.handler());
  CHECK(members.poll() == Errc::invalid_argument);

  async_pop_lowest(set, member.handler());
  CHECK(member.take() == ScoredMember{"a", 1});
  async_pop_highest(set, member.handler());
  CHECK(member.take() == ScoredMember{"f", 1});
  async_pop_highest(set, 2, members.handler());
  CHECK(members.take() == Members{{"e", 1}, {"d", 1}});
  async_pop_lowest(set, 3, members.handler());
  CHECK(members.take() == Members{{"b", 1}, {"c", 1}});
}

TEST_CASE("the size, the pages and the pops of a large set have forms that do not block") {
  testing::FakeTable table;
  const Set set{table, "set"};
  std::set<std::string> left = large_collections::fill_set(set, large_collections::kOverLimit);
  Outcome<std::optional<std::string>> member;
  Outcome<std::set<std::string>> members;
  Outcome<std::size_t> size;
  async_pop(set, member.handler());
  CHECK(left.erase(member.take().value()) == 1);
  async_pop(set, 3, members.handler());
  for (const std::string& popped : members.take())
    left.erase(popped);
  async_size(set, size.handler());
  CHECK(size.take() == large_collections::kOverLimit - 4);
  async_size(Hash{table, "set"}, size.handler());
  CHECK(size.poll() == Errc::wrong_type);

  Outcome<ElementPage<std::string>> outcome;
  ElementPage<std::string> page;
  do {
    async_scan_page(set, page.next, outcome.handler());
    page = outcome.take();
    CHECK(page.elements.size() <= kScanPageElements);
    for (const std::string& scanned : page.elements)
      CHECK(left.erase(scanned) == 1);
  } while (page.next != 0);
  CHECK(left.empty());
}

TEST_CASE("the wait for a lock ends with its release, its time, a cancellation or a stop token") {
  testing::FakeTable table;
  Lock first{table, "lock"};
  Outcome<Lock> waiter;
  async_lock(table, "lock", {.wait = 25s}, waiter.handler());
  table.advance_time(25s);
  CHECK(waiter.poll() == Errc::conflict);
  async_lock(table, "lock", waiter.handler());
  CHECK(waiter.cancel() == Errc::cancelled);
  std::stop_source stop;
  async_lock(table, "lock", {.stop = stop.get_token()}, waiter.handler());
  stop.request_stop();
  CHECK(waiter.poll() == Errc::cancelled);
  async_lock(table, "lock", {.ttl = 0s}, waiter.handler());
  CHECK(waiter.poll() == Errc::invalid_argument);
  Outcome<std::optional<Lock>> attempt;
  async_try_lock(table, "lock", attempt.handler());
  CHECK_FALSE(attempt.take());

  async_lock(table, "lock", waiter.handler());
  Outcome<> released;
  async_release(first, released.handler());
  CHECK_FALSE(released.poll());
  CHECK(waiter.take().token() > first.token());
  CHECK(table.size() == 0);
}

TEST_CASE("a stop token ends the constructor of a lock") {
  testing::ManualScheduler scheduler;
  testing::FakeTable table{scheduler};
  const Lock first{table, "lock"};
  std::stop_source stop;
  const auto timer = scheduler.call_later(1min, [&] { stop.request_stop(); });
  CHECK_THROWS_WITH(static_cast<void>(Lock(table, "lock", {.stop = stop.get_token()})), doctest::Contains("cancelled"));
  CHECK(scheduler.now() == Instant{1min});
}

TEST_CASE("the guard of a lock holds through renewals, and fails for a former holder") {
  testing::FakeTable table;
  Lock lock{table, "{a}lock"};
  table.advance_time(1h);
  CHECK(table.try_transact({lock.guard(), Step::put("{a}key", "first")}));
  table.erase("{a}lock");
  const Lock next{table, "{a}lock"};
  CHECK_FALSE(table.try_transact({lock.guard(), Step::put("{a}key", "late")}));
  CHECK_THROWS(table.transact({Lock().guard(), Step::put("{a}key", "unguarded")}));
  CHECK(table.get("{a}key").value_or(Entry{}).value == "first");
}

TEST_CASE("a mirror is opened and synced without blocking, and both can be cancelled") {
  testing::ManualScheduler scheduler;
  testing::FakeTable table{scheduler};
  table.put("a/1", "one");
  Outcome<Mirror> opened;
  async_mirror(table, "a/", opened.handler());
  CHECK(opened.cancel() == Errc::cancelled);
  async_mirror(table, "a/", opened.handler());
  scheduler.run_for(1ms);
  Mirror mirror = opened.take();
  CHECK(mirror.size() == 1);
  Outcome<> synced;
  async_sync(mirror, synced.handler());
  CHECK(synced.cancel() == Errc::cancelled);
  async_sync(mirror, synced.handler());
  scheduler.run_for(1ms);
  CHECK_FALSE(synced.poll());
}

TEST_CASE("an io_context destroys the handlers that wait for a table") {
  testing::FakeTable table;
  const Lock first{table, "lock"};
  auto waiter = std::make_unique<Outcome<Lock>>();
  async_lock(table, "lock", waiter->handler());
  waiter.reset();
  table.erase("lock");
  CHECK(table.size() == 0);  // the waiter has got the lock, and has dropped it
}

TEST_CASE("the function of an update ends with its io_context, which it may use") {
  testing::ManualScheduler scheduler;
  testing::FakeTable table{scheduler};
  auto updater = std::make_unique<Outcome<std::optional<Entry>>>();
  const auto captured = std::make_shared<std::string>("value");
  async_update(
      table, "key", [captured](const std::optional<Entry>& /*old*/) { return *captured; }, updater->handler());
  updater.reset();
  CHECK(captured.use_count() == 1);
  CHECK_FALSE(table.get("key"));
}

}  // namespace
}  // namespace dht::async_forms
