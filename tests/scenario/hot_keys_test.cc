// Transactions that a node holds back, and sends as a group.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "model/internal_errors.h"
#include "support/accounts.h"

namespace scenario::transactions {
namespace {

TEST_CASE_FIXTURE(ThreeCopies, "transactions on the same keys go in groups, and fail singly") {
  cluster.table(0).put(c, "text");
  std::vector<PendingAnswer> answers;
  for (std::size_t i = 0; i < 21; ++i)
    answers.push_back(begin(2, i == 7 ? Steps{Step::add(a, -1), Step::add(c, 1)} : transfer(a, b)));
  std::set<std::string> sums;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const Answer answer = wait_for(answers[i]);
    CHECK(answer.error == (i == 7 ? Errc::not_an_integer : std::error_code()));
    if (i == 7) CHECK(answer.result.failed_step == 1);
    if (i != 7) sums.emplace(answer.result.steps.at(1).value.value().view());
  }
  CHECK(sums.size() == 20);
  CHECK(read(cluster, 1, a) == "80");
  CHECK(read(cluster, 1, b) == "120");
  CHECK(metrics(0).commits == 2);
}

TEST_CASE_FIXTURE(OneCopy, "a key that is locked for long fails only its own member of a group") {
  begin(0, transfer(a, b));
  REQUIRE(cluster.run_until([&] { return reserved_entries(1) > 0; }, 1s));
  cluster.crash(0);
  REQUIRE(run(1, {Step::read(b)}).error == Errc::not_applied);

  const std::string free = key_beside(b, "free");
  Steps doomed = transfer(c, b);
  dht::detail::TransactionExtras extras;
  SUBCASE("at a participant") {}
  SUBCASE("at the home") { doomed = transfer(b, c); }
  SUBCASE("it does not want to wait") { extras.fails_if_locked = true; }
  begin(2, transfer(c, free));
  const PendingAnswer locked = begin_with(2, doomed, extras);
  const PendingAnswer innocent = begin(2, transfer(c, free));
  cluster.run_for(100ms);
  CHECK(innocent->has_value());
  CHECK_FALSE(wait_for(begin(2, transfer(c, free), 100ms)).error);
  CHECK(wait_for(locked).error == (extras ? dht::base::kKeyIsLocked : Errc::not_applied));
  CHECK(read(cluster, 2, c) == "97");
}

TEST_CASE_FIXTURE(ThreeCopies, "a short deadline does not leave the outcome of other transactions unknown") {
  cluster.network().set_latency(20ms, 20ms);
  begin(2, transfer(a, b));
  const PendingAnswer hasty = begin(2, transfer(a, b), 200ms);
  const PendingAnswer patient = begin(2, transfer(a, b));
  CHECK(wait_for(hasty).error);
  CHECK_FALSE(wait_for(patient).error);
}

TEST_CASE_FIXTURE(ThreeCopies, "a group is not sent again for a caller that has cancelled") {
  const PendingAnswer first = begin(2, transfer(a, b));
  const auto ignore = [](std::error_code, const dht::TransactionResult&) {};
  const dht::OperationId cancelled = cluster.node(2).transact(Steps{Step::add(a, -50), Step::add(b, 50)}, {}, ignore);
  const PendingAnswer other = begin(2, transfer(a, b));
  wait_for(first);
  cluster.pause(0);
  cluster.node(2).cancel(cancelled);
  CHECK_FALSE(wait_for(other).error);
  CHECK(read(cluster, 2, b) == "102");
}

TEST_CASE_FIXTURE(ThreeCopies, "a transaction that is held back can be cancelled") {
  const PendingAnswer first = begin(2, transfer(a, b));
  std::optional<std::error_code> second;
  const auto note = [&](std::error_code error, const dht::TransactionResult&) { second = error; };
  cluster.node(2).cancel(cluster.node(2).transact(transfer(a, b), {}, note));
  CHECK(second == Errc::cancelled);
  CHECK_FALSE(wait_for(first).error);
  cluster.run_for(1s);
  CHECK(read(cluster, 1, b) == "101");
}

TEST_CASE_FIXTURE(ThreeCopies, "the transactions that a leaving node holds back take effect in its former cluster") {
  cluster.network().set_latency(5ms, 5ms);
  std::int64_t acknowledged = 0;
  bool goes_on = true;
  std::function<void()> send = [&] {
    cluster.node(2).transact(transfer(a, b), {}, [&](std::error_code error, const dht::TransactionResult&) {
      CHECK(error != Errc::outcome_unknown);
      acknowledged += error ? 0 : 1;
      if (!error && goes_on) send();
    });
  };
  for (int client = 0; client < 100; ++client)
    send();
  REQUIRE_FALSE(cluster.leave_and_wait(2));
  goes_on = false;
  cluster.run_for(6s);
  CHECK(read(cluster, 0, b) == std::to_string(100 + acknowledged));
}

}  // namespace
}  // namespace scenario::transactions
