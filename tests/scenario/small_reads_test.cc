// A read or a count costs as much as its answer needs, and expiries on disks are collected.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/watch.h>

#include "model/collection_query.h"
#include "support/accounts.h"

namespace scenario::transactions {
namespace {

TEST_CASE_FIXTURE(ThreeCopies, "a backup answers a read of a part, unless the value is large") {
  const std::string key = key_beside(b, "hash");
  const dht::Hash hash(cluster.table(2), key);
  const auto forwarded_reads = [&] {
    cluster.run_for(1s);
    CHECK(hash.get("name") == "value");
    cluster.run_for(200ms);
    const std::uint64_t before = cluster.node(2).metrics().forwarded;
    CHECK(hash.get("name") == "value");
    CHECK(run(2, {Step{.key = key}}).result.steps.at(0).existed);
    return cluster.node(2).metrics().forwarded - before;
  };
  hash.put("name", "value");
  CHECK(forwarded_reads() == 0);
  hash.put("ballast", std::string(100'000, 'x'));
  CHECK(forwarded_reads() == 2);
}

TEST_CASE_FIXTURE(OneCopy, "a primary sends only the range of a string that a query asks for") {
  cluster.table(1).put(b, std::string(1000, 'x') + "end");
  const dht::base::CollectionQuery query{.kind = dht::base::CollectionQuery::Kind::bytes, .first = -3, .last = -1};
  const std::string encoded = encode_query(query);
  const dht::StepResult read = run(0, {dht::base::query_step(b, encoded)}).result.steps.at(0);
  CHECK(read.value.value_or(dht::Value()).size() < 10);
  CHECK(excerpt_in(read, query) == dht::base::Excerpt{.number = 1003, .elements = "end"});
}

TEST_CASE_FIXTURE(ThreeCopies, "a count asks each node once, and only a busy partition by itself") {
  fill(cluster, 0, "k", 100);
  cluster.run_for(1s);
  std::size_t requests = 0;
  cluster.network().set_filter([&](const dht::Address&, const dht::Address&, dht::Lane, dht::Frame frame) {
    const MessageType type{frame.type};
    requests += type == MessageType::count || type == MessageType::list ? 1 : 0;
    return true;
  });
  CHECK(cluster.table(0).list(0, {.only_counts = true}).count == 103);
  CHECK(std::exchange(requests, 0) == 2);
  cluster.network().slow_one_way(cluster.address(1), cluster.address(2), 100ms);
  begin(1, {Step::put(key_beside(b, "new"), "v")});
  CHECK(cluster.table(0).list(0, {.only_counts = true}).count == 104);
  CHECK(requests == 3);
}

TEST_CASE_FIXTURE(ThreeCopies, "a durable primary erases expired entries together, unless they are watched") {
  std::size_t most_changes = 3;
  std::optional<dht::Watch> watch;
  SUBCASE("nobody waits") {}
  SUBCASE("a watch") {
    watch.emplace(cluster.table(0), dht::WatchOptions{.prefix = "{"});
    watch->next();
    most_changes = 40;
  }
  for (int i = 1; i <= 40; ++i)
    cluster.table(1).put("{" + b + "}" + std::to_string(i), "v", {.ttl = 1s + i * 100ms});
  std::size_t changes = 0;
  std::uint64_t expired = 0;
  cluster.run_until(
      [&] {
        const std::uint64_t before = std::exchange(expired, cluster.node(1).metrics().expired);
        changes += expired != before ? 1 : 0;
        return expired == 40;
      },
      5s + 2100ms);
  CHECK(expired == 40);
  CHECK(changes <= most_changes);
  CHECK(changes > most_changes / 2);
}

}  // namespace
}  // namespace scenario::transactions
