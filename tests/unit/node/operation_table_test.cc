#include "node/session/operations/operation_table.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <random>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/error.h>

#include "node/session/routing/request_operation.h"

namespace dht::node {
namespace {

using namespace std::chrono_literals;

Instant at(std::chrono::milliseconds time) { return Instant{time}; }

OperationTable::Filter is_in(ClusterId cluster) {
  return [cluster](const Operation& operation) { return operation.in_cluster == cluster; };
}

/// A get that counts its answers.
OperationPtr get_operation(OperationTable& table, Instant deadline, int& answers) {
  const auto count = [&answers](std::error_code, const std::optional<Entry>&) { ++answers; };
  return make_operation(request::Get{"key"}, count, table.next_id(), deadline);
}

TEST_CASE("an operation can be taken out only once") {
  OperationTable table;
  int answers = 0;
  OperationPtr operation = get_operation(table, at(1s), answers);
  const OperationId id = operation->id;
  REQUIRE(table.add(operation));
  CHECK(table.size() == 1);
  auto taken = table.take(id);
  REQUIRE(taken != nullptr);
  taken->fail(Errc::not_applied);
  CHECK(table.take(id) == nullptr);
  CHECK(table.take_expired(at(2s)).empty());
  CHECK(answers == 1);
}

TEST_CASE("an operation that the caller's condition rejects stays in the table") {
  OperationTable table;
  int answers = 0;
  OperationPtr operation = get_operation(table, at(1s), answers);
  const OperationId id = operation->id;
  REQUIRE(table.add(operation, [](Operation& added) { added.state = Operation::State::sent; }));
  CHECK(table.take(id, [](const Operation& found) { return found.state != Operation::State::sent; }) == nullptr);
  CHECK(table.size() == 1);
  CHECK(table.take(id, [](const Operation& found) { return found.state == Operation::State::sent; }) != nullptr);
  CHECK(table.size() == 0);
}

TEST_CASE("operations expire in the order of their deadlines, and equal deadlines together") {
  OperationTable table;
  int answers = 0;
  std::vector<OperationId> ids;
  for (const auto deadline : {3s, 1s, 2s, 1s}) {
    OperationPtr operation = get_operation(table, at(deadline), answers);
    ids.push_back(operation->id);
    REQUIRE(table.add(operation));
  }
  CHECK(table.take_expired(at(999ms)).empty());
  const auto first = table.take_expired(at(1s));
  REQUIRE(first.size() == 2);
  CHECK(first[0]->id == ids[1]);
  CHECK(first[1]->id == ids[3]);
  CHECK(table.take_expired(at(10s)).size() == 2);
  CHECK(table.size() == 0);
}

TEST_CASE("operations expire on time, whether their deadline is near, far away or already past") {
  OperationTable table;
  int answers = 0;
  std::vector<std::pair<std::chrono::milliseconds, OperationId>> expected;
  std::mt19937_64 random(1);
  for (int i = 0; i < 2000; ++i) {
    const std::chrono::milliseconds deadline(random() % 60'000);
    OperationPtr operation = get_operation(table, at(deadline), answers);
    const OperationId id = operation->id;
    REQUIRE(table.add(operation));
    if (i % 3 == 0) {
      CHECK(table.take(id) != nullptr);
    } else {
      expected.emplace_back(deadline, id);
    }
  }
  std::sort(expected.begin(), expected.end());
  auto next = expected.begin();
  std::chrono::milliseconds now{0};
  while (now < 61s) {
    // Mostly small steps, as in a node; sometimes a long pause.
    now += std::chrono::milliseconds(random() % 100 == 0 ? random() % 20'000 : random() % 40);
    for (const OperationPtr& operation : table.take_expired(at(now))) {
      REQUIRE(next != expected.end());
      CHECK(operation->id == next->second);
      CHECK(next->first <= now);
      ++next;
    }
    CHECK((next == expected.end() || next->first > now));
  }
  CHECK(next == expected.end());
  OperationPtr late = get_operation(table, at(1s), answers);  // the deadline has already passed
  REQUIRE(table.add(late));
  CHECK(table.take_expired(at(now)).size() == 1);
}

TEST_CASE("a broken connection affects only the operations that were sent over it") {
  OperationTable table;
  int answers = 0;
  const auto add_sent = [&](ConnectionId connection, request::Effect effect) {
    OperationPtr operation = get_operation(table, at(1s), answers);
    operation->facts.effect = effect;
    operation->state = Operation::State::sent;
    operation->connection = connection;
    const OperationId id = operation->id;
    REQUIRE(table.add(operation));
    return id;
  };
  const OperationId read = add_sent(7, request::Effect::reads);
  const OperationId write = add_sent(7, request::Effect::writes);
  const OperationId elsewhere = add_sent(8, request::Effect::writes);
  const auto lost = table.take_if([](const Operation& one) { return one.connection == 7 && !one.is_repeatable(); });
  const std::vector<OperationId> parked = table.park_sent([](const Operation& one) { return one.connection == 7; });
  REQUIRE(lost.size() == 1);
  CHECK(lost[0]->id == write);
  CHECK(parked == std::vector<OperationId>{read});
  CHECK(table.visit(read, [](const Operation& operation) { CHECK(operation.state == Operation::State::parked); }));
  CHECK(table.visit(elsewhere, [](const Operation& operation) { CHECK(operation.state == Operation::State::sent); }));
}

TEST_CASE("a closed table refuses operations and leaves them with the caller") {
  OperationTable table;
  int answers = 0;
  OperationPtr before = get_operation(table, at(1s), answers);
  REQUIRE(table.add(before));
  CHECK(table.take_all(true).size() == 1);
  OperationPtr after = get_operation(table, at(1s), answers);
  CHECK_FALSE(table.add(after));
  CHECK_FALSE(table.add(after, [](Operation&) { FAIL("it is not added"); }));
  after->fail(Errc::stopped);
  CHECK(answers == 1);
}

TEST_CASE("operations are found by the node and by the cluster that they were sent to") {
  OperationTable table;
  int answers = 0;
  OperationPtr operation = get_operation(table, at(1s), answers);
  operation->state = Operation::State::sent;
  operation->sent_to = NodeId{5};
  operation->in_cluster = ClusterId{6};
  REQUIRE(table.add(operation));
  CHECK(table.has([](const Operation& one) { return one.is_sent_to(NodeId{5}); }));
  CHECK_FALSE(table.has([](const Operation& one) { return one.is_sent_to(NodeId{6}); }));
  CHECK(table.has(is_in(ClusterId{6})));
  CHECK_FALSE(table.has(is_in(ClusterId{5})));
  CHECK(table.take_if(is_in(ClusterId{5})).empty());
  CHECK(table.take_if(is_in(ClusterId{6})).size() == 1);
  CHECK(table.size() == 0);
}

}  // namespace
}  // namespace dht::node
