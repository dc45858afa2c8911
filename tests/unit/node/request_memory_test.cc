#include "base/accounting/request_memory.h"

#include <utility>

#include <doctest/doctest.h>

namespace dht::node {
namespace {

TEST_CASE("requests are accepted up to the limit, and free their memory when they end") {
  RequestMemory memory(100);
  RequestMemory::Reservation first = memory.take(60);
  CHECK(first);
  CHECK_FALSE(memory.take(41));
  CHECK(memory.used_bytes() == 60);
  {
    const RequestMemory::Reservation second = memory.take(40);
    CHECK(second);
    CHECK(memory.used_bytes() == 100);
  }
  RequestMemory::Reservation moved = std::move(first);
  CHECK(memory.used_bytes() == 60);
  moved = {};
  CHECK(memory.used_bytes() == 0);
}

TEST_CASE("a request larger than the limit is accepted if there is no other") {
  RequestMemory memory(100);
  const RequestMemory::Reservation large = memory.take(1000);
  CHECK(large);
  CHECK_FALSE(memory.take(1));
}

TEST_CASE("large requests leave an eighth of the limit to small ones") {
  constexpr std::uint64_t kBudget = 16 * kSmallRequestBytes;
  RequestMemory memory(kBudget);
  const RequestMemory::Reservation large = memory.take(kBudget);
  const RequestMemory::Reservation first = memory.take(kSmallRequestBytes);
  const RequestMemory::Reservation second = memory.take(kSmallRequestBytes);
  CHECK((large && first && second));
  CHECK_FALSE(memory.take(1));
  CHECK_FALSE(memory.take(kSmallRequestBytes + 1));
}

TEST_CASE("a request that a connection holds and the node forwards counts once") {
  RequestMemory memory(100);
  memory.update_charge(0, 80);
  const RequestMemory::Reservation forwarded = memory.take(70);
  CHECK(forwarded);
  CHECK(memory.used_bytes() == 80);
  memory.update_charge(80, 0);  // the client is gone, but the request still waits
  CHECK(memory.used_bytes() == 70);
}

}  // namespace
}  // namespace dht::node
