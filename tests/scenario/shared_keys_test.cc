// What the server asks of transactions when many clients share a key: holds, and records for remote callers.
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/detail/node_hooks.h>

#include "model/internal_errors.h"
#include "request/find_outcome.h"
#include "support/accounts.h"
#include "wire/caller_records.h"
#include "wire/transaction.h"

namespace scenario::transactions {
namespace {

struct Holder : ThreeCopies {
  std::uint64_t next_priority() {
    cluster.run_for(5ms);
    const std::uint64_t now_ms = dht::detail::NodeHooks::cluster_time_ms(cluster.node(2));
    cluster.run_for(5ms);
    return dht::wire::priority_at(now_ms);
  }
  PendingAnswer claim(std::uint64_t priority) {
    return begin_with(2, {Step::read(a), Step::read(b)}, {.claim = priority});
  }
  PendingAnswer plain_put() {
    auto answer = std::make_shared<std::optional<Answer>>();
    cluster.table(2).put(b, "plain", [answer](std::error_code error, dht::WriteResult) {
      *answer = Answer{error, {}};
    });
    return answer;
  }
  bool ends_within(const PendingAnswer& answer, dht::Duration time) {
    return cluster.run_until([&] { return answer->has_value(); }, time);
  }

  const dht::Duration patience = std::chrono::milliseconds(cluster.node(0).map()->settings.lease_ms) / 4;
  const std::uint64_t own = next_priority();
};

TEST_CASE_FIXTURE(Holder, "younger writes wait for the commit of a holder, and reads do not") {
  const dht::Version version = wait_for(claim(own)).result.steps.at(1).version;
  Steps commit{Step::put(b, "held", Precondition::matches(version)), Step::add(a, 1)};
  PendingAnswer younger;
  SUBCASE("a plain write") { younger = plain_put(); }
  SUBCASE("a prepare") { younger = begin(0, {Step::add(c, 1), Step::put(b, "plain")}); }
  SUBCASE("the commit at a home") { younger = begin(0, {Step::put(b, "plain"), Step::add(c, 1)}); }
  SUBCASE("the holder's key is at a participant") {
    std::swap(commit[0], commit[1]);
    younger = plain_put();
  }
  CHECK(ends_within(begin(1, {Step::read(b)}), patience / 8));
  CHECK_FALSE(ends_within(younger, patience / 4));
  CHECK_FALSE(wait_for(begin_with(2, commit, {.claim = own, .ends_claim = true})).error);
  CHECK(ends_within(younger, patience / 8));
  CHECK(read(cluster, 0, b) == "plain");
}

TEST_CASE_FIXTURE(Holder, "a holder delays a plain write for a quarter of a lease at most") {
  bool renews = false;
  SUBCASE("it has ended") {}
  SUBCASE("it renews its hold") { renews = true; }
  const dht::Version version = wait_for(claim(own)).result.steps.at(1).version;
  const PendingAnswer younger = plain_put();
  for (int i = 0; i < 6 && !ends_within(younger, patience / 4); ++i) {
    if (renews) claim(own);
  }
  REQUIRE(younger->has_value());
  CHECK_FALSE(wait_for(younger).error);
  const Steps commit{Step::put(b, "held", Precondition::matches(version))};
  CHECK(wait_for(begin_with(2, commit, {.claim = own, .ends_claim = true})).error == Errc::precondition_failed);
}

TEST_CASE_FIXTURE(Holder, "only the younger of two holders waits") {
  const std::uint64_t later = next_priority();
  wait_for(claim(later));
  CHECK(ends_within(claim(own), patience / 8));
  const PendingAnswer younger = claim(later);
  CHECK_FALSE(ends_within(younger, patience / 4));
  CHECK_FALSE(wait_for(begin_with(2, transfer(a, b), {.claim = own, .ends_claim = true})).error);
  REQUIRE(ends_within(younger, patience / 8));
  CHECK(wait_for(younger).result.steps.at(1).value == "101");
}

/// Node 2 has sent a script to node 0, whose commit has the record.
struct RemoteCaller : ThreeCopies {
  std::error_code commit(const Steps& steps) {
    std::string records;
    dht::wire::append(records, {attempt, result});
    return wait_for(begin_with(0, steps, {.records = records})).error;
  }
  dht::request::Outcome ask() {
    std::optional<dht::request::Outcome> outcome;
    finder.find_outcome({a, attempt}, 20s, [&](std::error_code, dht::request::Outcome found) { outcome = found; });
    REQUIRE(cluster.run_until([&] { return outcome.has_value(); }, 30s));
    return outcome.value_or(dht::request::Outcome{});
  }

  dht::detail::OutcomeFinder& finder = dht::detail::NodeHooks::outcome_finder(cluster.node(2));
  const dht::wire::WriteAttempt attempt = finder.new_attempt(a);
  const std::string result = std::string(3000, 'r');
};

TEST_CASE_FIXTURE(RemoteCaller, "the next primary has the record of a remote caller") {
  SUBCASE("one partition") { REQUIRE_FALSE(commit({Step::add(a, 1)})); }
  SUBCASE("two partitions") { REQUIRE_FALSE(commit(transfer(a, b))); }
  cluster.crash(0);
  CHECK((ask().result == result));
}

TEST_CASE_FIXTURE(RemoteCaller, "a commit fails if one of its callers has been told that it is absent") {
  REQUIRE((ask().state == dht::request::Outcome::State::absent));
  CHECK(commit({Step::add(a, 1)}) == dht::base::kRecordIsRefused);
  CHECK(commit(transfer(a, b)) == dht::base::kRecordIsRefused);
  CHECK(read(cluster, 2, a) == "100");
  CHECK(read(cluster, 2, b) == "100");
}

}  // namespace
}  // namespace scenario::transactions
