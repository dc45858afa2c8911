// dht::transact and async_transact, with one caller. tests/scenario/function_transactions_test.cc has the races.
#include <chrono>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/co_spawn.hpp>
#include <doctest/doctest.h>

#include <dht/async.h>
#include <dht/prefixed_table.h>
#include <dht/testing/fake_table.h>
#include <dht/transact.h>

namespace dht::function_transactions {
namespace {

using namespace std::chrono_literals;

/// Notes the keys of each request.
struct CountingTable final : TableDecorator {
  using TableDecorator::TableDecorator;

  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override {
    std::string keys;
    for (const TransactionStep& step : steps)
      keys.append(step.may_write() ? "+" : "").append(step.key);
    requests += (requests.empty() ? "" : " ") + keys;
    if (refuses_claims && options.extras.claim != 0) {
      handler(Errc::invalid_argument, {});
      return 0;
    }
    return TableDecorator::do_transact(steps, options, std::move(handler));
  }

  std::string requests;
  bool refuses_claims = false;
};

struct Shop {
  std::string value_of(std::string_view key) { return stored.get(key).value_or(Entry{Value("absent")}).value; }
  std::error_code error_of(auto function) {
    std::error_code error = Errc::corrupt;
    transact(table, function, error);
    return error;
  }

  testing::Timeline timeline;
  testing::ManualScheduler scheduler{timeline, 1};
  testing::FakeTable stored{scheduler};
  CountingTable table{stored};
  int runs = 0;
};

TEST_CASE_FIXTURE(Shop, "a transaction takes the round trips of its reads, and one commit") {
  const TypedTable<int> money{table};
  money.put("a", 10);
  SUBCASE("one by one") {
    transact(table, [&](Transaction& t) {
      money.put(t, "a", money.get(t, "a").value() - 3);
      money.put(t, "b", money.get(t, "b").value_or(0) + 3);
      t.put("c", "log");
    });
    CHECK(table.requests == "a b +a+b+c");
  }
  SUBCASE("together") {
    transact(table, [&](Transaction& t) {
      const auto both = money.multi_get(t, {"a", "b"});
      money.put(t, "a", both[0].value() - 3);
      money.put(t, "b", both[1].value_or(0) + 3);
    });
    CHECK(table.requests == "ab +a+b");
  }
  CHECK(value_of("a") + value_of("b") == "73");
}

TEST_CASE_FIXTURE(Shop, "one snapshot needs no validation, and two need one") {
  transact(table, [](Transaction& t) { return t.multi_get({"a", "b"}); });
  transact(table, [](Transaction& t) { return t.get("c") || t.get("d"); });
  transact(table, [](Transaction& /*t*/) {});
  CHECK(table.requests == "ab c d cd");
}

TEST_CASE_FIXTURE(Shop, "a transaction reads its own writes, and others see them only after the commit") {
  stored.put("n", "5", {.ttl = 1h});
  stored.put("gone", "x");
  transact(table, [&](Transaction& t) {
    t.put("new", "1", 10s);
    t.erase("gone");
    CHECK(t.get("new").value().ttl == 10s);
    CHECK_FALSE(t.get("gone"));
    CHECK(table.requests.empty());
    t.add("n", 2);
    CHECK(t.increment("n", 3) == 10);
    t.expire("n", 2h);
    t.put("new", "2", {.precondition = Precondition::matches(t.get("new").value().version), .ttl = Ttl::keep()});
    CHECK(value_of("n") + value_of("new") + value_of("gone") == "5absentx");
  });
  CHECK(value_of("n") + value_of("new") + value_of("gone") == "102absent");
  CHECK(stored.get("n").value().ttl == 2h);
  CHECK(stored.get("new").value().ttl == 10s);
}

TEST_CASE_FIXTURE(Shop, "a changed read repeats the function, also for an absent key, and with one round trip") {
  SUBCASE("present") { stored.put("a", "old"); }
  SUBCASE("absent") {}
  const auto seen = transact(table, [&](Transaction& t) {
    auto first = std::make_unique<std::string>(t.get("a").value_or(Entry()).value);
    t.put("b", *first + std::string(t.get("b").value_or(Entry()).value));
    if (++runs == 1) stored.put("a", "new");
    return first;
  });
  CHECK(*seen == "new");
  CHECK(value_of("b") == "new");
  CHECK(table.requests == "a b a+b ab a+b");
}

TEST_CASE_FIXTURE(Shop, "a write that reads nothing does not conflict") {
  transact(table, [&](Transaction& t) {
    t.add("n", 1);
    stored.increment("n", 10);
    ++runs;
  });
  CHECK(runs == 1);
  CHECK(value_of("n") == "11");
}

TEST_CASE_FIXTURE(Shop, "nothing that came from inconsistent reads leaves the call") {
  const auto is_torn = [&](Transaction& t) {
    const bool has_first = t.get("a").has_value();
    if (++runs == 1) stored.transact({TransactionStep::put("a", "1"), TransactionStep::put("b", "1")});
    return has_first != t.get("b").has_value();
  };
  SUBCASE("a result") { CHECK_FALSE(transact(table, is_torn)); }
  SUBCASE("an exception") {
    transact(table, [&](Transaction& t) {
      if (is_torn(t)) throw std::logic_error("torn");
    });
  }
  SUBCASE("a failed step") {
    transact(table, [&](Transaction& t) {
      if (is_torn(t)) t.add("A", -1, {.min = 0});  // it comes before the guards
    });
  }
  CHECK(runs == 2);
}

TEST_CASE_FIXTURE(Shop, "a step does not fail a transaction whose one read is outdated") {
  stored.put("stock", "1");
  const bool is_new = transact(table, [&](Transaction& t) {
    if (t.get("the order")) return false;
    if (++runs == 1) stored.transact({TransactionStep::add("stock", -1), TransactionStep::put("the order", "tea")});
    t.add("stock", -1, {.min = 0});
    t.put("the order", "tea");
    return true;
  });
  CHECK_FALSE(is_new);
}

TEST_CASE_FIXTURE(Shop, "an exception writes nothing, and passes also the form with an error code") {
  const auto failing = [&](Transaction& t) {
    t.put("a", "1");
    ++runs;
    throw std::system_error(Errc::not_applied);
  };
  CHECK_THROWS_AS(transact(table, failing), std::system_error);
  std::error_code error;
  CHECK_THROWS_AS(transact(table, failing, error), std::system_error);
  CHECK(runs == 2);
  CHECK(value_of("a") == "absent");
}

TEST_CASE_FIXTURE(Shop, "a step that cannot be applied fails the whole transaction, once") {
  stored.put("text", "five");
  bool reads = false;
  SUBCASE("at the commit") {}
  SUBCASE("on the copy") { reads = true; }
  const auto add_to_text = [&](Transaction& t) {
    ++runs;
    t.put("a", "1");
    t.add("text", 1);
    if (reads) t.get("text");
  };
  CHECK(error_of(add_to_text) == Errc::not_an_integer);
  CHECK(runs == 1);
  CHECK(value_of("a") == "absent");
  CHECK_THROWS_WITH(transact(table, add_to_text), doctest::Contains("\"text\""));
}

TEST_CASE_FIXTURE(Shop, "an invalid write names its cause") {
  CHECK_THROWS_WITH(transact(table, [](Transaction& t) { t.put("", "1"); }), doctest::Contains("the key is empty"));
  CHECK_THROWS_WITH(transact(table, [](Transaction& t) { t.put("a", "1", 0s); }), doctest::Contains("the TTL must"));
  CHECK(error_of([](Transaction& t) { t.erase(""); }) == Errc::invalid_argument);
}

TEST_CASE_FIXTURE(Shop, "a failed call of the table changes nothing, and the function may go on") {
  transact(table, [&](Transaction& t) {
    CHECK(t.table().compare_and_set("a", 7, "wrong") == 0);
    CHECK_THROWS_AS(t.increment("n", -1, {.min = 0}), std::system_error);
    CHECK_THROWS_WITH(t.table().list(0), doctest::Contains("a transaction cannot list"));
    t.table().update("a", [](const std::optional<Entry>& old) { return old ? "wrong" : "right"; });
  });
  CHECK(value_of("a") + value_of("n") == "rightabsent");
}

TEST_CASE_FIXTURE(Shop, "transient errors are repeated with pauses, even if the function hides them") {
  for (const Errc error : {Errc::not_applied, Errc::overloaded, Errc::no_cluster})
    stored.fail_next(error);
  const Instant began = timeline.now();
  transact(table, [&](Transaction& t) {
    std::error_code error;
    t.table().get("a", error);
    t.put("a", error ? "wrong" : "right");
  });
  CHECK(value_of("a") == "right");
  CHECK(timeline.now() - began >= 12ms);
}

TEST_CASE_FIXTURE(Shop, "an unknown outcome is never repeated") {
  stored.apply_and_fail_next_write(Errc::outcome_unknown);
  CHECK(error_of([](Transaction& t) { t.increment("n"); }) == Errc::outcome_unknown);
  CHECK(value_of("n") == "1");
}

TEST_CASE_FIXTURE(Shop, "a transaction that always loses ends at its deadline, also if the clock stands still") {
  const auto error_on = [](Table& used) {
    std::error_code error;
    const auto losing = [&used](Transaction& t) {
      t.increment("n");
      return used.increment("n");
    };
    CHECK(transact(used, losing, {.deadline = 20ms}, error) == 0);
    return error;
  };
  CHECK(error_on(table) == Errc::conflict);
  CHECK(timeline.now().since_start <= 20ms);
  testing::FakeTable timeless;
  CHECK(error_on(timeless) == Errc::conflict);
}

TEST_CASE_FIXTURE(Shop, "a server that refuses claims still serves a transaction that has lost") {
  table.refuses_claims = true;
  transact(table, [&](Transaction& t) {
    t.increment("n");
    if (++runs == 1) stored.increment("n", 10);
  });
  CHECK(value_of("n") == "11");
}

TEST_CASE_FIXTURE(Shop, "a guard survives renewals, and fails the transaction once the lock is lost") {
  const Lock lock{stored, "lock"};
  const auto guarded = [&](Transaction& t) {
    t.apply(lock.guard());
    t.add("n", 1);
    timeline.run_for(3s);
    ++runs;
  };
  transact(table, guarded);
  stored.erase("lock");
  CHECK(error_of(guarded) == Errc::precondition_failed);
  CHECK(runs == 2);
  CHECK(value_of("n") == "1");
}

TEST_CASE_FIXTURE(Shop, "views and collections keep their prefixes in a transaction") {
  PrefixedTable anna{table, "anna/"};
  PrefixedTable nested{anna, "shop/"};
  const TypedTable<int> stock{nested, "stock:"};
  const Hash user{anna, "user"};
  transact(table, [&](Transaction& t) {
    stock.add(t, "tea", 5);
    CHECK(stock.increment(t, "tea", -1, {.min = 0}) == 4);
    anna.in(t).put("cart", "tea");
    CHECK(user.in(t).put("name", "Anna"));
    CHECK(user.in(t).increment("visits") == 1);
    CHECK(Set(t, "all").add("anna"));
    t.apply(Edit::put_score("anna", 2).on("ranks"));
    CHECK(SortedSet(table, "ranks").in(t).score("anna") == 2);
    CHECK(stored.size() == 0);
  });
  CHECK(value_of("anna/shop/stock:tea") + value_of("anna/cart") == "4tea");
  CHECK(user.fields() == std::map<std::string, std::string>{{"name", "Anna"}, {"visits", "1"}});
  CHECK(Set(table, "all").contains("anna"));
  CHECK(transact(anna, [&](Transaction& t) { return stock.get(t, "tea"); }) == 4);
  CHECK_THROWS_AS(transact(nested, [&](Transaction& t) { return user.in(t).get("name"); }), std::invalid_argument);
  CHECK_THROWS_AS(transact(stored, [&](Transaction& t) { return stock.get(t, "tea"); }), std::invalid_argument);
}

TEST_CASE_FIXTURE(Shop, "a handler cannot run a blocking transaction") {
  std::error_code error;
  stored.get("a",
             [&](std::error_code, const std::optional<Entry>&) { error = error_of([&](Transaction&) { ++runs; }); });
  timeline.run_until_idle();
  CHECK(error == Errc::would_deadlock);
  CHECK(runs == 0);
}

struct CoroutineShop : Shop {
  template <typename Result>
  void spawn(asio::awaitable<Result> work) {
    const auto keep = [this](const std::exception_ptr& failure, const auto&... /*result*/) { thrown = failure; };
    asio::co_spawn(loop, std::move(work), asio::bind_cancellation_slot(signal.slot(), keep));
  }
  void run() {
    timeline.run_until([this] {
      loop.poll();
      return loop.stopped();
    });
  }

  asio::io_context loop;
  asio::cancellation_signal signal;
  std::exception_ptr thrown;
};

TEST_CASE_FIXTURE(CoroutineShop, "coroutines that meet lose no update") {
  const TypedTable<int> counts{table, "count:"};
  const auto add_one = [&](Transaction& t) -> asio::awaitable<int> {
    ++runs;
    const int old = (co_await async_get(counts.in(t), "a", asio::use_awaitable)).value_or(0);
    counts.put(t, "a", old + 1);
    co_return old;
  };
  for (int i = 0; i < 5; ++i)
    asio::co_spawn(loop, async_transact(table, add_one, asio::use_awaitable),
                   [](const std::exception_ptr& failure, int) { CHECK_FALSE(failure); });
  run();
  CHECK(counts.get("a") == 5);
  CHECK(runs > 5);
}

TEST_CASE_FIXTURE(CoroutineShop, "a coroutine pauses after transient errors, and can get an error code") {
  stored.fail_next(Errc::overloaded);
  stored.fail_next(Errc::overloaded);
  const auto take_one = [&](Transaction& t) -> asio::awaitable<bool> {
    ++runs;
    t.add("stock", -1, {.min = 0});
    co_return true;
  };
  std::error_code error;
  spawn(async_transact(table, take_one, error));
  run();
  CHECK_FALSE(thrown);
  CHECK(error == Errc::precondition_failed);
  CHECK(runs == 3);
  CHECK(timeline.now().since_start >= 4ms);
}

TEST_CASE_FIXTURE(CoroutineShop, "a coroutine that throws or is cancelled writes nothing") {
  bool is_cancelled = false;
  SUBCASE("throws") {}
  SUBCASE("is cancelled") { is_cancelled = true; }
  spawn(async_transact(table, [&](Transaction& t) -> asio::awaitable<void> {
    t.put("a", "1");
    co_await async_get(t, "b", asio::use_awaitable);
    if (!is_cancelled) throw std::logic_error("no");
    signal.emit(asio::cancellation_type::terminal);
  }));
  run();
  CHECK(thrown);
  CHECK(value_of("a") == "absent");
}

}  // namespace
}  // namespace dht::function_transactions
