// Whether a command is one transaction, runs by slot, or is refused: the rules, and commands near the limits.
#include "redis/transactions/execution.h"

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/table_decorator.h>
#include <dht/testing/fake_table.h>

#include "support/served_cluster.h"

namespace dhtd::testing::execution_test {
namespace {

using Kind = redis::KeyWork::Kind;
using Sizes = std::vector<std::size_t>;

constexpr std::string_view kOverLimit = "-ERR the command was not carried out: it is over a limit";

/// Returns a letter (transaction, by slot, refused) for each of these: small work in one slot, small scattered work,
/// and the same two above the limits.
std::string choices_for(Kind kind, redis::SlotRules rules, const redis::RedisService& service) {
  using enum redis::Execution;
  std::string letters;
  for (const bool is_too_large : {false, true}) {
    for (const bool is_scattered : {false, true}) {
      const redis::Execution execution = choose_execution(
          {.kind = kind, .rules = rules, .is_scattered = is_scattered, .is_too_large = is_too_large}, service);
      if (execution == one_transaction) letters += 't';
      if (execution == by_slot) letters += 's';
      if (execution == refused) letters += 'r';
    }
  }
  return letters;
}

TEST_CASE("the execution of each kind of work, in each mode and protocol version") {
  struct Row {
    Kind kind;
    bool is_raised;
    std::string_view choices;
  };
  constexpr redis::SlotRules kModes[] = {
      {}, {.runs_by_slot = true}, {.needs_one_slot = true}, {.needs_one_slot = true, .runs_by_slot = true}};
  // The columns are the default, by-slot, one-slot, and the cluster port.
  // clang-format off
  constexpr Row kRows[] = {{Kind::reads,       false, "ttss tsss ttss tsss "},
                           {Kind::reads,       true,  "ttrr tsss ttrr tsss "},
                           {Kind::erases,      false, "ttss tsss ttss tsss "},
                           {Kind::erases,      true,  "ttss tsss ttss tsss "},
                           {Kind::stores,      false, "ttrr tsss ttrr tsss "},
                           {Kind::stores,      true,  "ttrr tsss ttrr tsss "},
                           {Kind::indivisible, false, "ttrr ttrr trrr trrr "},
                           {Kind::indivisible, true,  "ttrr ttrr trrr trrr "}};
  // clang-format on
  for (const Row& row : kRows) {
    CAPTURE(std::to_underlying(row.kind));
    CAPTURE(row.is_raised);
    ServiceOver<dht::testing::FakeTable> served;
    if (row.is_raised) raise_protocol(served.admin);
    std::string choices;
    for (const redis::SlotRules rules : kModes)
      choices += choices_for(row.kind, rules, served.service) + ' ';
    CHECK(choices == row.choices);
  }
}

TEST_CASE("the kind of a command follows from its steps") {
  using Step = dht::TransactionStep;
  CHECK(redis::kind_of({.steps = {Step::read("a"), Step::read("b")}}) == Kind::reads);
  CHECK(redis::kind_of({.steps = {Step::erase("a"), Step::erase("b")}}) == Kind::erases);
  CHECK(redis::kind_of({.steps = {Step::erase("a"), Step::put("b", "1")}}) == Kind::stores);
  const auto decide = [](redis::StepResults /*reads*/) { return redis::Translation(); };
  CHECK(redis::kind_of({.steps = {Step::read("a")}, .decide = decide}) == Kind::indivisible);
}

/// Notes the number of steps of each transaction that succeeds.
struct MeasuringTable final : dht::TableDecorator {
  using TableDecorator::TableDecorator;

  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    return TableDecorator::do_transact(steps, options,
                                       [this, size = steps.size(), handler = std::move(handler)](
                                           std::error_code error, dht::TransactionResult result) mutable {
                                         if (!error) sizes.push_back(size);
                                         handler(error, std::move(result));
                                       });
  }

  Sizes sizes;
};

/// All keys have one tag, whose primary is another node than the client's.
struct OneTag : ServedCluster {
  explicit OneTag(Protocol its_protocol = Protocol::newest) : ServedCluster({}, nullptr, its_protocol) {
    measured.now = service.now;
  }

  std::string key(std::size_t number) const { return fmt::format("{{{}}}{}", tag, number); }
  std::string on_keys(std::string_view name, std::size_t count, std::string_view value = {}) const {
    std::string bytes;
    redis::ReplyWriter out(bytes, redis::RespVersion::two);
    out.array(1 + (count * (value.empty() ? 1 : 2))).bulk(name);
    for (std::size_t number = 0; number < count; ++number) {
      out.bulk(key(number));
      if (!value.empty()) out.bulk(value);
    }
    return bytes;
  }
  std::string additions(std::size_t count) const {
    std::string lines;
    for (std::size_t member = 0; member < count; ++member)
      lines += fmt::format("SADD {} {}\n", key(0), member);
    return lines;
  }
  void store_megabytes(std::size_t count) {
    for (std::size_t number = 0; number < count; ++number)
      cluster.table(2).put(key(number), megabyte);
  }
  std::string run(std::string_view lines) {
    table.sizes.clear();
    return ask(client, lines);
  }

  const std::string tag = key_at(2);
  const std::string megabyte = std::string(1'000'000, 'x');
  MeasuringTable table{cluster.node(1)};
  TestService measured{table, admin, limits};
  RedisWire client{measured};
};

struct OneTagUnraised : OneTag {
  OneTagUnraised() : OneTag(Protocol::kept) {}
};

std::string values_and_nulls(std::size_t values, std::size_t nulls) {
  return fmt::format("*{}\r\n", values + nulls) + repeated("$1\r\nv\r\n", values) + repeated("$-1\r\n", nulls);
}

TEST_CASE_FIXTURE(OneTag, "a read of up to 8192 keys with one tag is one transaction") {
  run(on_keys("MSET", 1000, "v"));
  for (const std::size_t count : {std::size_t{1100}, dht::kMaxPartitionSteps}) {
    CAPTURE(count);
    CHECK((run(on_keys("MGET", count)) == values_and_nulls(1000, count - 1000)));
    CHECK(table.sizes == Sizes{count});
    CHECK(run(on_keys("EXISTS", count)) == ":1000\r\n");
    CHECK(table.sizes == Sizes{count});
  }
}

TEST_CASE_FIXTURE(OneTagUnraised, "with protocol 6, a read of more than 1024 keys with one tag runs in parts") {
  run(on_keys("MSET", 1000, "v"));
  CHECK((run(on_keys("MGET", 1100)) == values_and_nulls(1000, 100)));
  CHECK(table.sizes.empty());  // it gets each key by itself
  CHECK(run(on_keys("EXISTS", 1100)) == ":1000\r\n");
  CHECK(table.sizes == Sizes{1024, 76});
}

TEST_CASE_FIXTURE(OneTag, "above the limits of steps a read is refused, and a deletion runs in parts") {
  std::size_t count = 0;
  SUBCASE("of a partition") { count = dht::kMaxPartitionSteps + 1; }
  SUBCASE("of all partitions") { count = dht::kMaxTotalTransactionSteps + 1; }
  run(on_keys("MSET", 2000, "v"));
  for (const char* const name : {"MGET", "EXISTS"}) {
    CAPTURE(name);
    CHECK(run(on_keys(name, count)).starts_with(kOverLimit));
    CHECK(table.sizes.empty());
  }
  CHECK(run(on_keys("DEL", count)) == ":2000\r\n");
  Sizes parts(count / dht::kMaxTransactionSteps, dht::kMaxTransactionSteps);
  parts.push_back(1);
  CHECK(table.sizes == parts);
}

TEST_CASE_FIXTURE(OneTag, "with by-slot, a read above the limits of a partition still runs in parts") {
  measured.exec_by_slot = true;
  run(on_keys("MSET", 1000, "v"));
  CHECK((run(on_keys("MGET", 9000)) == values_and_nulls(1000, 8000)));
  CHECK(run(on_keys("EXISTS", 9000)) == ":1000\r\n");
}

TEST_CASE("a read of up to 64 MiB is one transaction, and a larger one is refused with protocol 7") {
  Protocol protocol = Protocol::newest;
  SUBCASE("protocol 7") {}
  SUBCASE("protocol 6") { protocol = Protocol::kept; }
  OneTag lab(protocol);
  lab.store_megabytes(68);
  const std::size_t bulk_bytes = std::string_view("$1000000\r\n\r\n").size() + lab.megabyte.size();
  CHECK(lab.run(lab.on_keys("MGET", 67)).size() == 5 + (67 * bulk_bytes));
  CHECK(lab.table.sizes == Sizes{67});

  const std::string reply = lab.run(lab.on_keys("MGET", 68));
  CHECK(lab.table.sizes.empty());
  if (protocol == Protocol::kept) {
    CHECK(reply.size() == 5 + (68 * bulk_bytes));
  } else {
    CHECK(reply.starts_with(kOverLimit));
    CHECK(lab.run("MULTI\n" + lab.on_keys("MGET", 68) + "EXEC").contains(kOverLimit));
  }
  CHECK(lab.run(lab.on_keys("EXISTS", 68)) == ":68\r\n");  // it reads no values
  CHECK(lab.table.sizes == Sizes{68});
}

TEST_CASE_FIXTURE(OneTag, "an EXEC of 2000 additions to a set is one transaction, and one of 8193 is refused") {
  CHECK(run("MULTI\n" + additions(2000) + "EXEC").ends_with("*2000\r\n" + repeated(":1\r\n", 2000)));
  CHECK(table.sizes == Sizes{2000});
  CHECK(run("MULTI\n" + additions(dht::kMaxPartitionSteps + 1) + "EXEC").contains(kOverLimit));
  CHECK(run("SCARD " + key(0)) == ":2000\r\n");
}

TEST_CASE_FIXTURE(OneTagUnraised, "with protocol 6, an EXEC of 2000 additions to a set changes nothing") {
  CHECK(run("MULTI\n" + additions(2000) + "EXEC").contains(kOverLimit));
  CHECK(run("SCARD " + key(0)) == ":0\r\n");
}

TEST_CASE_FIXTURE(ServiceOver<dht::testing::FakeTable>, "a raise of the version applies to an EXEC that is queued") {
  wire.ask("MULTI" + repeated("\nINCR a", 2000));
  raise_protocol(admin);
  CHECK(wire.ask("EXEC").ends_with(":2000\r\n"));
}

}  // namespace
}  // namespace dhtd::testing::execution_test
