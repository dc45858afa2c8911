#include "model/collection_query.h"

#include <random>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "model/transaction_run.h"

namespace dht::base {
namespace {

StepResult read_of_collection(ValueType type, std::size_t elements, std::size_t name_bytes = 1) {
  CollectionWriter writer(type);
  for (std::size_t i = 0; i < elements; ++i)
    writer.add(std::string(name_bytes, static_cast<char>('a' + i)), encode_score(static_cast<double>(i)));
  return {.is_done = true, .existed = true, .value = Value(std::move(writer).finish().value())};
}

TEST_CASE("any query, even a damaged one, gives the same excerpt at the primary and at the sender") {
  std::minstd_rand random(7);
  const auto number = [&random] { return static_cast<std::int64_t>(random() % 21) - 8; };
  int answered = 0;
  for (int round = 0; round < 3000; ++round) {
    const auto type = static_cast<ValueType>(1 + round % 3);
    const StepResult whole = read_of_collection(type, 1 + random() % 10);
    std::string bytes = encode_query({static_cast<CollectionQuery::Kind>(random() % 13),
                                      random() % 2 == 0,
                                      number(),
                                      number(),
                                      static_cast<std::uint64_t>(number()),
                                      {static_cast<double>(number()), static_cast<double>(number())},
                                      std::string(1, "abz*["[random() % 5])});
    if (const auto query = decode_query(bytes)) REQUIRE(encode_query(*query) == bytes);
    if (random() % 4 == 0) bytes[random() % bytes.size()] = static_cast<char>(random());
    if (random() % 8 == 0) bytes.resize(random() % bytes.size());
    StepResult read = whole;
    answer_query(bytes, whole.value->view(), read);
    const auto query = decode_query(bytes);
    REQUIRE((query ? excerpt_in(read, *query) == excerpt_in(whole, *query) : read == whole));
    REQUIRE(read.value->size() <= whole.value->size());
    answered += read.is_done ? 0 : 1;
  }
  CHECK(answered > 1000);
}

TEST_CASE("a string that has the bytes of an excerpt stays a string") {
  StepResult read{.is_done = true, .existed = true, .value = Value(encode_excerpt({ValueType::set, 5}))};
  answer_query(encode_query({}), encode_excerpt({ValueType::set, 5}), read);
  CHECK(excerpt_in(read, {}).type == ValueType::string);
}

TEST_CASE("the queries of a transaction have a limit of work, beyond which they return whole values") {
  const std::string query = encode_query({.kind = CollectionQuery::Kind::matching, .text = "x"});
  const std::vector steps(10, query_step("set", query));
  TransactionRun run(steps);
  run.set_entry(0, copy_of_entry(read_of_collection(ValueType::set, 1, 1'000'000)));
  REQUIRE_FALSE(run.run(kCopyTimeMs, kDefaultMaxValueBytes, [](bool) { return Version{1}; }));
  CHECK(run.result().steps[8].value->size() < 10);
  CHECK(run.result().steps[9].value->size() > 1'000'000);
}

}  // namespace
}  // namespace dht::base
