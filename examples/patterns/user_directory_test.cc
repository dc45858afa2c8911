#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "user_directory.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/table_decorator.h>
#include <dht/testing/cluster.h>
#include <dht/testing/fake_table.h>

namespace {

/// Lets another writer come between the reads of a transaction and its commit, which requires their versions.
class RacedTable final : public dht::TableDecorator {
 public:
  using TableDecorator::TableDecorator;

  std::function<void()> before_next_commit;

 private:
  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    const bool is_commit = std::ranges::any_of(
        steps, [](const dht::TransactionStep& step) { return step.condition.kind != dht::Precondition::Kind::none; });
    if (is_commit && before_next_commit) std::exchange(before_next_commit, nullptr)();
    return inner().transact(steps, options, std::move(handler));
  }
};

struct TwoUsers {
  TwoUsers() {
    users.add("1", "anna@example.com");
    users.add("2", "ben@example.com");
  }

  dht::testing::FakeTable table;
  UserDirectory users{table};
};

TEST_CASE_FIXTURE(TwoUsers, "an id or an address that is taken changes nothing") {
  CHECK_FALSE(users.add("3", "anna@example.com"));
  CHECK_FALSE(users.add("1", "carl@example.com"));
  CHECK_FALSE(users.change_email("2", "anna@example.com"));
  CHECK_FALSE(users.change_email("3", "carl@example.com"));
  CHECK(users.find_by_email("anna@example.com") == User{"1", "anna@example.com"});
  CHECK(users.find_by_email("ben@example.com") == User{"2", "ben@example.com"});
  CHECK(table.size() == 4);
}

TEST_CASE_FIXTURE(TwoUsers, "a changed or removed address becomes free") {
  SUBCASE("changed") { CHECK(users.change_email("1", "anna@example.org")); }
  SUBCASE("removed") { CHECK(users.remove("1")); }
  CHECK_FALSE(users.find_by_email("anna@example.com"));
  CHECK(users.change_email("2", "anna@example.com"));
  CHECK(users.change_email("2", "anna@example.com"));
  CHECK(users.find_by_email("anna@example.com") == User{"2", "anna@example.com"});
}

TEST_CASE_FIXTURE(TwoUsers, "a concurrent change leaves no index entry behind") {
  RacedTable raced{table};
  raced.before_next_commit = [&] { users.change_email("1", "anna@example.org"); };
  SUBCASE("during a change") {
    CHECK(UserDirectory(raced).change_email("1", "anna@example.net"));
    CHECK(table.size() == 4);
  }
  SUBCASE("during a search") { CHECK_FALSE(UserDirectory(raced).find_by_email("anna@example.com")); }
  SUBCASE("during a removal") {
    CHECK(UserDirectory(raced).remove("1"));
    CHECK(table.size() == 2);
  }
}

TEST_CASE("the record and its index entry agree after a crash during a change") {
  using namespace std::chrono_literals;
  for (std::size_t victim = 0; victim < 3; ++victim) {
    dht::testing::Cluster cluster{{.nodes = 3}};
    cluster.run_for(30s);
    RacedTable client{cluster.add_client()};
    UserDirectory users{client};
    REQUIRE(users.add("1", "anna@example.com"));
    std::unique_ptr<dht::Scheduler::Timer> crash;
    client.before_next_commit = [&] {
      crash = cluster.scheduler((victim + 1) % 3).call_later(1ms, [&] { cluster.crash(victim); });
    };
    CHECK(users.change_email("1", "anna@example.org"));
    cluster.run_for(10s);
    CHECK_FALSE(cluster.is_running(victim));
    CHECK(users.find_by_email("anna@example.org") == User{"1", "anna@example.org"});
    CHECK(users.add("2", "anna@example.com"));
  }
}

}  // namespace
