#include "base/fair_queue.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <random>
#include <string>

#include <doctest/doctest.h>

namespace dht::base {
namespace {

constexpr std::int64_t kLightCost = 10;
constexpr char kFirstTenant = 0;
constexpr char kSecondTenant = 1;

std::string pop_some(FairQueue<char>& queue, std::size_t count) {
  std::string order;
  while (order.size() < count)
    order += queue.pop();
  return order;
}

TEST_CASE("FairQueue: light items keep their order") {
  FairQueue<char> queue(kLightCost);
  queue.push('a', nullptr, 9);
  queue.push('b', nullptr, 1);
  queue.push('c', nullptr, 5);
  CHECK(pop_some(queue, 3) == "abc");
  CHECK(queue.empty());
}

TEST_CASE("FairQueue: a light item does not wait for a round of heavy ones") {
  FairQueue<char> queue(kLightCost);
  for (int i = 0; i < 100; ++i)
    queue.push('H', nullptr, 1000);
  CHECK(queue.pop() == 'H');
  queue.push('l', nullptr, 1);
  CHECK(queue.pop() == 'l');
}

TEST_CASE("FairQueue: light items get no more than half while a heavy one waits") {
  FairQueue<char> queue(kLightCost);
  for (int i = 0; i < 100; ++i) {
    queue.push('l', nullptr, 10);
    queue.push('H', nullptr, 30);
  }
  CHECK(pop_some(queue, 12) == "lHlllHlllHll");
}

TEST_CASE("FairQueue: a tenant gains nothing from many items") {
  std::mt19937 random(1);
  FairQueue<std::pair<Tenant, std::int64_t>> queue(kLightCost);
  const auto push = [&](Tenant tenant) {
    const auto cost = static_cast<std::int64_t>(1 + random() % 100);
    queue.push({tenant, cost}, tenant, cost);
  };
  for (int i = 0; i < 500; ++i)
    push(&kFirstTenant);
  push(&kSecondTenant);
  std::map<Tenant, std::int64_t> served;
  for (int i = 0; i < 2000; ++i) {
    const auto [tenant, cost] = queue.pop();
    served[tenant] += cost;
    push(tenant);
    REQUIRE(std::abs(served[&kFirstTenant] - served[&kSecondTenant]) <= 100);
  }
}

TEST_CASE("FairQueue: an idle tenant saves no credit") {
  FairQueue<char> queue(kLightCost);
  for (int i = 0; i < 100; ++i)
    queue.push('a', &kFirstTenant, 5);
  pop_some(queue, 50);
  for (int i = 0; i < 100; ++i)
    queue.push('b', &kSecondTenant, 5);
  CHECK(std::ranges::count(pop_some(queue, 20), 'a') == 10);
}

}  // namespace
}  // namespace dht::base
