#include "base/accounting/pacer.h"

#include <chrono>
#include <cstdint>
#include <string>

#include <doctest/doctest.h>

#include <dht/scheduler.h>

namespace dht::base::pacer_test {
namespace {

using namespace std::chrono_literals;

TEST_CASE("a pacer moves its next time by the bytes, within its credit and its debt") {
  struct Row {
    std::string name;
    Pacer<Instant> pacer;
    std::uint64_t bytes;
    Duration wait;
  };
  constexpr Instant kNow{1h};
  for (Row row : {
           Row{"the first bytes", {}, 500, 500ms},
           Row{"no bytes", {}, 0, 0ms},
           Row{"debts add up", {.next_at = kNow + 1s}, 500, 1500ms},
           Row{"no limit of the debt", {}, 3'600'000, 1h},
           Row{"a short delay is made up for", {.credit = 50ms, .next_at = kNow - 20ms}, 500, 480ms},
           Row{"a long pause gives only the credit", {.credit = 50ms, .next_at = kNow - 9s}, 500, 450ms},
           Row{"credit is left", {.credit = 2s}, 500, -1500ms},
           Row{"the limit includes older debts", {.longest_debt = 1s, .next_at = kNow + 750ms}, 500, 1s},
       }) {
    CAPTURE(row.name);
    CHECK(row.pacer.charge(row.bytes, 1000, kNow) == kNow + row.wait);
    CHECK(row.pacer.next_at == kNow + row.wait);
  }
}

TEST_CASE("paced writes keep their rate, and a long write delays the next one only briefly") {
  Pacer<std::chrono::steady_clock::time_point> pacer{.credit = 50ms, .longest_debt = 250ms};
  std::chrono::steady_clock::time_point now{1h};
  int writes = 0;
  for (int ms = 0; ms < 10'000; ++ms, now += 1ms) {
    if (now < pacer.next_at) continue;
    pacer.charge(100, 1000, now);
    ++writes;
  }
  CHECK(writes == 101);
  CHECK(pacer.charge(1'000'000, 1000, now) == now + 250ms);
}

}  // namespace
}  // namespace dht::base::pacer_test
